// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks.refusal;

import static java.util.stream.Collectors.joining;

import java.util.Collection;
import java.util.List;

/** Stops an application whose locks would not protect it, and names every reason. */
public final class StartupRefusedException extends IllegalStateException {

  private static final long serialVersionUID = 1L;

  private final transient List<Refusal> refusals;

  private StartupRefusedException(List<Refusal> refusals) {
    super(refusals.stream().map(Refusal::toString).collect(joining(System.lineSeparator())));
    this.refusals = refusals;
  }

  /** Throws one exception for all the refusals, unless there are none. */
  public static void throwIfAny(Collection<Refusal> refusals) {
    if (!refusals.isEmpty()) {
      throw new StartupRefusedException(refusals.stream().distinct().toList());
    }
  }

  List<Refusal> refusals() {
    return refusals;
  }
}
