// SPDX-License-Identifier: Apache-2.0
package io.monolock.internal;

import java.util.stream.Stream;

/**
 * Marks a failure that the store warns about itself, so that the locker does not repeat the
 * warning. It is a suppressed exception, and therefore passes through store decorators.
 */
public final class LoggedByStore extends Exception {

  private static final long serialVersionUID = 1L;

  private LoggedByStore() {
    super("The store logs the start of this failure", null, false, false);
  }

  /** Marks the failure, which several calls may share, and returns it. */
  public static <T extends Throwable> T mark(T failure) {
    if (!isMarked(failure)) {
      failure.addSuppressed(new LoggedByStore());
    }
    return failure;
  }

  public static boolean isMarked(Throwable failure) {
    return Stream.of(failure.getSuppressed()).anyMatch(LoggedByStore.class::isInstance);
  }
}
