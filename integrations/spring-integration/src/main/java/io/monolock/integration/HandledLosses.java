// SPDX-License-Identifier: Apache-2.0
package io.monolock.integration;

import io.monolock.LockException;
import java.util.Collections;
import java.util.Map;
import java.util.WeakHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The lost locks that {@code tryLock} has unlocked, for enclosing blocks that still unlock them.
 * Only the latest is kept for each thread, because some callers never unlock after a loss.
 */
final class HandledLosses {

  private record Loss(String key, int unlocks, LockException cause) {}

  private final Map<Thread, Loss> byThread = Collections.synchronizedMap(new WeakHashMap<>());

  void record(String key, int unlocks, LockException cause) {
    byThread.put(Thread.currentThread(), new Loss(key, unlocks, cause));
  }

  /** Returns the loss that explains why the calling thread no longer owns the key, or null. */
  @Nullable LockException takeUnlock(String key) {
    Loss loss = byThread.get(Thread.currentThread());
    if (loss == null || loss.unlocks == 0 || !loss.key.equals(key)) {
      return null;
    }
    record(key, loss.unlocks - 1, loss.cause);
    return loss.cause;
  }
}
