// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import io.monolock.LockOptions;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import java.time.Duration;

/**
 * Decides which waiters may leave an attempt with the store; see {@link
 * io.monolock.store.LockStore#park}.
 *
 * <p>Default locks do not park, because a key that is never free would starve the clients that
 * ignore the queue. A caller-supplied token does not, because another caller could queue it again
 * and so revive an attempt that was given up. Readers do not, because one grant leads all the
 * readers of a locker in, and they need another round trip in any case. Weighted waiters do not,
 * because the store signals one waiter for each free permit.
 */
final class ParkingPolicy {

  // The time spent parked counts toward both limits, and must be a small part of them.
  private static final Duration MIN_TTL = Duration.ofSeconds(2);
  private static final Duration MIN_COMMAND_TIMEOUT = Duration.ofSeconds(2);

  /** A permit waiter further back has time to be notified before its turn. */
  private static final int MAX_AHEAD = 8;

  private ParkingPolicy() {}

  /** Returns whether a refused waiter is next after one of the holders, which are of its kind. */
  static boolean allows(
      LockKeys keys, LockOptions options, Grant.Busy refusal, Duration commandTimeout) {
    return QueueingPolicy.isOrdered(options)
        && !options.shared()
        && options.weight() == 1
        && refusal.ahead() < Math.min(options.permits(), MAX_AHEAD)
        && refusal.shared() == (options.permits() > 1)
        && keys.size() == 1
        && options.token().isEmpty()
        && options.ttl().compareTo(MIN_TTL) >= 0
        && commandTimeout.compareTo(MIN_COMMAND_TIMEOUT) >= 0;
  }
}
