// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import io.monolock.LockOptions;
import io.monolock.store.LockKeys;
import java.time.Duration;

/**
 * The conditions, whatever the lock type, under which a waiter may leave an attempt with the store;
 * see {@link io.monolock.store.LockStore#park}.
 *
 * <p>A caller-supplied token does not park, because another caller could queue it again and so
 * revive an attempt that was given up.
 */
final class ParkingPolicy {

  // The time spent parked counts toward both limits, and must be a small part of them.
  private static final Duration MIN_TTL = Duration.ofSeconds(2);
  private static final Duration MIN_COMMAND_TIMEOUT = Duration.ofSeconds(2);

  private ParkingPolicy() {}

  static boolean allows(LockKeys keys, LockOptions options, Duration commandTimeout) {
    return keys.size() == 1
        && options.token().isEmpty()
        && options.ttl().compareTo(MIN_TTL) >= 0
        && commandTimeout.compareTo(MIN_COMMAND_TIMEOUT) >= 0;
  }
}
