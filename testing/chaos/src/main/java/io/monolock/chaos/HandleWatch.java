// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.chaos.CallEvent.HandleHeld;
import java.time.Duration;
import java.util.List;

/** Polls one handle from when it was received until its body ends. */
final class HandleWatch {

  private final HandleWatcher watcher;
  private final String call;
  private final Lock lock;
  private final LockOptions options;
  private final boolean expectsNotification;
  private final long receivedAt = System.nanoTime();
  private final long sentAt;
  private final long firstDeadline;
  private long validUntil = HandleHeld.NEVER;
  private long invalidSince = HandleHeld.NEVER;
  private List<Long> delaysBefore = List.of();
  private boolean revived;
  private boolean hasEnded;

  HandleWatch(
      HandleWatcher watcher,
      String call,
      Lock lock,
      LockOptions options,
      boolean expectsNotification) {
    this.watcher = watcher;
    this.call = call;
    this.lock = lock;
    this.options = options;
    this.expectsNotification = expectsNotification;
    this.sentAt = receivedAt - sinceSent(lock, options.ttl());
    this.firstDeadline = receivedAt + lock.remaining().toNanos();
  }

  /** The deadline is the send time plus the TTL, minus a safety margin of 1% and 2 ms. */
  private static long sinceSent(Lock lock, Duration ttl) {
    long lease = ttl.toNanos() - ttl.toNanos() / 100 - 2_000_000;
    return Math.max(0, lease - lock.remaining().toNanos());
  }

  synchronized void poll() {
    if (hasEnded) {
      return;
    }
    long before = System.nanoTime();
    if (lock.isValid()) {
      validUntil = before;
      revived |= invalidSince != HandleHeld.NEVER;
    } else if (invalidSince == HandleHeld.NEVER) {
      delaysBefore = watcher.delays(); // first, because the JVM may be paused in between
      invalidSince = System.nanoTime();
    }
  }

  boolean isValid() {
    poll();
    return lock.isValid();
  }

  /** Ends the watch: the body was cancelled, was notified of the loss, or has ended. */
  synchronized void end() {
    if (hasEnded) {
      return;
    }
    long now = System.nanoTime();
    hasEnded = true;
    watcher.onWatchEnded(
        this,
        new HandleHeld(
            receivedAt,
            sentAt,
            call,
            List.copyOf(lock.keys()),
            options.permits(),
            options.fair() || options.permits() > 1,
            lock.fencingToken().orElse(0),
            validUntil,
            invalidSince,
            now,
            watcher.delaySince(delaysBefore),
            expectsNotification,
            revived,
            firstDeadline));
  }
}
