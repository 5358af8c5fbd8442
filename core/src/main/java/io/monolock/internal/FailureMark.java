// SPDX-License-Identifier: Apache-2.0
package io.monolock.internal;

import org.jspecify.annotations.Nullable;

/**
 * Tells the locker's log how a store reports one of its failures. It is a suppressed exception, and
 * therefore passes through store decorators.
 */
public final class FailureMark extends Exception {

  private static final long serialVersionUID = 1L;

  private transient volatile @Nullable Runnable warning;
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

  /** Replaces the locker's warning with an action that logs the store's, unless it is logged. */
  public void setWarning(Runnable warning) {
    this.warning = warning;
  }

  /** Names the list that has the failure. */
  public void setList(FailedAcquisitions list) {
    this.list = list;
  }

  public static @Nullable Runnable warningOf(Throwable failure) {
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
