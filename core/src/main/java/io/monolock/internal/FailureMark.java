// SPDX-License-Identifier: Apache-2.0
package io.monolock.internal;

import org.jspecify.annotations.Nullable;

/**
 * Tells the locker's log how a store reports one of its failures. It is a suppressed exception, and
 * therefore passes through store decorators.
 */
public final class FailureMark extends Exception {

  private static final long serialVersionUID = 1L;

  /** A warning of the store, which replaces that of the locker. */
  public interface Warning {

    /** Logs the warning, unless it has been logged. */
    void log();

    boolean isLogged();
  }

  /** A warning that the store has logged by itself, or that a shutdown makes unnecessary. */
  public static final Warning LOGGED =
      new Warning() {
        @Override
        public void log() {}

        @Override
        public boolean isLogged() {
          return true;
        }
      };

  private transient volatile @Nullable Warning warning;
  private transient volatile @Nullable FailedAcquisitions list;

  private FailureMark() {
    super("The store reports this failure too", null, false, false);
  }

  /** Returns the mark of a failure, which several calls may share, and adds it if necessary. */
  public static FailureMark on(Throwable failure) {
    synchronized (failure) {
      FailureMark mark = find(failure);
      if (mark == null) {
        mark = new FailureMark();
        failure.addSuppressed(mark);
      }
      return mark;
    }
  }

  public void setWarning(Warning warning) {
    this.warning = warning;
  }

  /** Names the list that has the failure. */
  public void setList(FailedAcquisitions list) {
    this.list = list;
  }

  public static @Nullable Warning warningOf(Throwable failure) {
    FailureMark mark = find(failure);
    return mark == null ? null : mark.warning;
  }

  public static @Nullable FailedAcquisitions listOf(Throwable failure) {
    FailureMark mark = find(failure);
    return mark == null ? null : mark.list;
  }

  private static @Nullable FailureMark find(Throwable failure) {
    for (Throwable suppressed : failure.getSuppressed()) {
      if (suppressed instanceof FailureMark mark) {
        return mark;
      }
    }
    return null;
  }
}
