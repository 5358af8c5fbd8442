// SPDX-License-Identifier: Apache-2.0
package io.monolock;

import io.monolock.internal.Text;
import java.util.Set;

/** Signals that an operation was rejected or cancelled because the locker is closing or closed. */
public final class LockerClosedException extends LockException {

  /**
   * Creates an exception, for tests and locker decorators.
   *
   * @param keys the keys of the affected lock
   */
  public LockerClosedException(Set<String> keys) {
    super(
        keys,
        "Cannot complete the operation on " + Text.shown(keys) + ": the locker is closed",
        null,
        true);
  }
}
