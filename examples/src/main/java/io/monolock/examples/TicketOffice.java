// SPDX-License-Identifier: Apache-2.0
package io.monolock.examples;

import io.lettuce.core.api.reactive.RedisReactiveCommands;
import io.monolock.LockLostException;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import java.time.Duration;
import reactor.core.publisher.Mono;

/**
 * Sells seats by decrementing a counter in Redis that all instances share.
 *
 * <p>The read-modify-write is deliberately not atomic, so it is correct only under mutual
 * exclusion.
 */
final class TicketOffice {

  private static final String SHOW = "show:42";
  private static final String SEATS_LEFT = SHOW + ":seats-left";

  private final RedisReactiveCommands<String, String> redis;
  private final ReactiveLocker locker;
  private final LockOptions options;
  private final Duration hold;

  TicketOffice(RedisReactiveCommands<String, String> redis, ReactiveLocker locker, SalePlan plan) {
    this.redis = redis;
    this.locker = locker;
    this.options = plan.lockOptions();
    this.hold = plan.hold();
  }

  /** Sells a seat without coordination. Emits false if the show is sold out. */
  Mono<Boolean> sellWithoutLock(Ledger ledger) {
    return sellOneSeat().doOnNext(ledger::sold).hasElement();
  }

  /** Sells a seat under the distributed lock. Emits false if the show is sold out. */
  Mono<Boolean> sellUnderLock(Ledger ledger) {
    return locker
        .withLock(
            SHOW,
            options,
            lock ->
                sellOneSeat()
                    .doOnNext(seat -> ledger.sold(seat, lock.fencingToken().orElseThrow()))
                    .hasElement())
        .onErrorReturn(TicketOffice::wasKeyTaken, true);
  }

  /** The sale goes on after such a loss, so that the ledger shows its damage. */
  private static boolean wasKeyTaken(Throwable error) {
    return error instanceof LockLostException loss
        && loss.reason() == LockLostException.Reason.TAKEN;
  }

  /** Sells the seat with the highest number left; empty when there is none. */
  private Mono<Integer> sellOneSeat() {
    return redis
        .get(SEATS_LEFT)
        .map(Integer::valueOf)
        .filter(left -> left > 0)
        .delayElement(hold)
        .flatMap(left -> redis.set(SEATS_LEFT, String.valueOf(left - 1)).thenReturn(left));
  }

  /** Puts seats on sale, numbered from 1. */
  Mono<Void> open(int seats) {
    return redis.set(SEATS_LEFT, String.valueOf(seats)).then();
  }

  /** Deletes the seat counter. */
  Mono<Void> close() {
    return redis.del(SEATS_LEFT).then();
  }

  /** Counts the lock keys left in Redis, which should be zero after the sale. */
  Mono<Long> locksLeft() {
    return redis.exists(SHOW);
  }
}
