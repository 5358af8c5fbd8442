// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import java.util.Locale;

/**
 * A violation of an invariant.
 *
 * @param signature the invariant and a short description, which are the same for the same defect
 * @param subject a key or token by which to filter the trace
 * @param detail the values involved
 * @param time the virtual time, in nanoseconds
 */
public record Violation(String signature, String subject, String detail, long time) {

  @Override
  public String toString() {
    return String.format(Locale.ROOT, "%s%n  at %.3f ms, %s", signature, time / 1e6, detail);
  }
}
