// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.RedisStoreTestBase.LONG;
import static io.monolock.redis.RedisStoreTestBase.result;

import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.Turn;
import java.time.Duration;

/** The lock types, for tests that run against each. */
enum LockType {
  PLAIN(1),
  FAIR(1),
  PERMIT(2),
  READER(Mode.UNLIMITED);

  final int permits;

  LockType(int permits) {
    this.permits = permits;
  }

  LockStore of(LockStore store) {
    return store.in(new Mode(permits, this == FAIR));
  }

  Grant acquire(LockStore store, LockKeys keys, String token) {
    return result(of(store).acquire(new AcquireRequest(keys, token, "", LONG, false)));
  }

  /** Makes the attempt of a waiter; waiters with lower numbers arrived earlier. */
  Grant enqueue(LockStore store, LockKeys keys, int number) {
    return result(
        of(store)
            .acquire(
                new AcquireRequest(keys, token(number), "", LONG, false).withTurn(turn(number))));
  }

  boolean release(LockStore store, LockKeys keys, String token) {
    return result(of(store).release(new ReleaseRequest(keys, token, Duration.ZERO)));
  }

  static String token(int number) {
    return "waiter-%015d".formatted(number);
  }

  /** Arrivals are so far apart that the duration of a test cannot reorder them. */
  static Turn turn(int number) {
    return new Turn(Duration.ofHours(10_000 - number), true);
  }
}
