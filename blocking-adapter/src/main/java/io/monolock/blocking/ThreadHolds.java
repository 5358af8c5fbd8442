// SPDX-License-Identifier: Apache-2.0
package io.monolock.blocking;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElseGet;

import io.monolock.LockException;
import io.monolock.ReactiveLocker;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The holds of the calling thread. They are kept here rather than in a view, because callers may
 * unlock through another view of the same key.
 *
 * <p>Callers need not unlock a hold that they know to be lost, or a fixed lease that they leave to
 * expire. Such a hold is given up, so that the thread can lock again, and its loss is remembered
 * for enclosing blocks that do unlock.
 */
final class ThreadHolds {

  /** Bounds the memory of a thread that never unlocks. It far exceeds any usual nesting depth. */
  private static final int REMEMBERED_LOSSES = 32;

  private static final ThreadLocal<@Nullable ThreadHolds> CURRENT = new ThreadLocal<>();

  /** A key of a locker. */
  record Key(ReactiveLocker locker, String name) {}

  private record Loss(LockException cause, long pendingUnlocks) {}

  private final Map<Key, ThreadHold> holds = new HashMap<>();
  private final Map<Key, Loss> losses = new LinkedHashMap<>();
  private int sweepAtSize = REMEMBERED_LOSSES;

  private ThreadHolds() {}

  /** Returns the hold on a key, or null. */
  static @Nullable ThreadHold find(Key key) {
    ThreadHolds thread = CURRENT.get();
    return thread == null ? null : thread.holds.get(key);
  }

  static void add(Key key, ThreadHold hold) {
    ThreadHolds thread = requireNonNullElseGet(CURRENT.get(), ThreadHolds::new);
    CURRENT.set(thread);
    thread.sweepEndedLeases();
    thread.holds.put(key, hold);
  }

  static void remove(Key key) {
    ThreadHolds thread = requireNonNull(CURRENT.get());
    thread.holds.remove(key);
    thread.detachIfEmpty();
  }

  /** Closes a lost hold, and returns the loss, which its remaining unlocks will throw. */
  static LockException giveUp(Key key) {
    ThreadHolds thread = requireNonNull(CURRENT.get());
    ThreadHold hold = requireNonNull(thread.holds.remove(key));
    LockException loss = hold.closeAfterLoss();
    thread.remember(key, loss, hold.count());
    return loss;
  }

  /** Counts an unlock of a hold that was given up, and returns its loss. Otherwise returns null. */
  static @Nullable LockException takeLoss(Key key) {
    ThreadHolds thread = CURRENT.get();
    Loss loss = thread == null ? null : thread.losses.remove(key);
    if (thread == null || loss == null) {
      return null;
    }
    if (loss.pendingUnlocks > 1) {
      thread.remember(key, loss.cause, loss.pendingUnlocks - 1);
    }
    thread.detachIfEmpty();
    return loss.cause;
  }

  private void remember(Key key, LockException cause, long unlocks) {
    Loss earlier = losses.remove(key);
    losses.put(key, new Loss(cause, unlocks + (earlier == null ? 0 : earlier.pendingUnlocks)));
    if (losses.size() > REMEMBERED_LOSSES) {
      losses.remove(losses.keySet().iterator().next());
    }
  }

  /** Sweeps only when the holds have doubled, which takes amortized constant time per lock. */
  private void sweepEndedLeases() {
    if (holds.size() < sweepAtSize) {
      return;
    }
    for (var entry : new HashMap<>(holds).entrySet()) {
      ThreadHold hold = entry.getValue();
      if (hold.isEndedFixedLease()) {
        holds.remove(entry.getKey());
        remember(entry.getKey(), hold.discard(), hold.count());
      }
    }
    sweepAtSize = Math.max(REMEMBERED_LOSSES, 2 * holds.size());
  }

  private void detachIfEmpty() {
    if (holds.isEmpty() && losses.isEmpty()) {
      CURRENT.remove();
    }
  }
}
