// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.multikey;

import static java.util.concurrent.TimeUnit.DAYS;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.monolock.engine.runtime.Nanos;
import java.util.random.RandomGenerator;

/**
 * Decides how long a caller keeps some parts of a lock while it waits for another. All arguments
 * and results are in nanoseconds.
 *
 * <p>The limit counts from the last time that the queue for the missing part moved. Ordinary
 * contention therefore rarely reaches it, and callers that join a stalled queue give way at once.
 *
 * <p>The limit grows only when the missing part is granted after all, which shows how long a turn
 * on it takes. A holder that never leaves, or a node that is down, does not increase it.
 */
final class Patience {

  /** Bounds a wait in a queue that keeps moving, as a multiple of the limit. */
  private static final int MAX_LIMITS_PER_WAIT = 3;

  /** Added until the part is known to be busy, so that a slow reply causes no restart. */
  private static final long FOR_FIRST_REPLY = MILLISECONDS.toNanos(500);

  /** An observed wait covers half of a hold on average, and jitter can halve the limit. */
  private static final int GROWTH_PER_WAIT = 4;

  private static final int MAX_GROWTH = 8;
  private static final long LONGEST = DAYS.toNanos(365);

  private long limit;
  private boolean waitsAtAll;
  private long jitteredLimit;
  private long waitingSince;
  private long endWithoutReply;

  private Patience(long limit, boolean waitsAtAll) {
    this.limit = limit;
    this.waitsAtAll = waitsAtAll;
  }

  /** Returns the patience for a part that comes after those held, in the store's order. */
  static Patience inOrder() {
    return new Patience(SECONDS.toNanos(1), true);
  }

  /**
   * Returns the patience for an earlier part. The first time there is none, because that part's
   * holder may be a caller that keeps the order and waits for this one. A backlog of callers would
   * otherwise stall the later part one after the other.
   */
  static Patience againstOrder() {
    return new Patience(MILLISECONDS.toNanos(200), false);
  }

  /**
   * Starts a wait. Jitter keeps two callers from giving way to each other.
   *
   * @param forReply the least time to wait for the store's first reply
   */
  void start(long now, long roundTrip, long forReply, RandomGenerator random) {
    waitingSince = now;
    jitteredLimit = roundTrip + random.nextLong(limit / 2, limit);
    endWithoutReply = Nanos.sum(now, Math.max(forReply, FOR_FIRST_REPLY + jitteredLimit));
  }

  /** Returns when the wait ends if the store does not respond. */
  long endWithoutReply() {
    return endWithoutReply;
  }

  /** Returns when the wait for a busy part ends unless its queue moves again. */
  long end(long queueMovedAt) {
    long latest = waitingSince + (waitsAtAll ? MAX_LIMITS_PER_WAIT * jitteredLimit : 0);
    return Math.min(queueMovedAt + jitteredLimit, latest);
  }

  /** Records how much longer the missing part took after the others had been given back. */
  void onGrantedAfter(long waited) {
    waitsAtAll = true;
    limit = Math.min(2 * limit + GROWTH_PER_WAIT * waited, Math.min(MAX_GROWTH * limit, LONGEST));
  }
}
