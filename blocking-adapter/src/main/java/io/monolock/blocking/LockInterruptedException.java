// SPDX-License-Identifier: Apache-2.0
package io.monolock.blocking;

import io.monolock.internal.Text;
import io.monolock.store.LockKeys;
import java.util.Collection;

/**
 * Thrown when a thread is interrupted before or while it waits for a lock. The body has not run,
 * and the thread's interrupt status remains set.
 */
public final class LockInterruptedException extends RuntimeException {

  LockInterruptedException(Collection<String> keys) {
    super(
        "Interrupted while waiting for the lock on " + Text.shown(LockKeys.of(keys).asSet()),
        new InterruptedException());
  }
}
