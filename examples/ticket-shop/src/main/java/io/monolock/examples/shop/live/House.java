// SPDX-License-Identifier: Apache-2.0
package io.monolock.examples.shop.live;

import io.monolock.ReactiveLocker;
import io.monolock.examples.shop.Seats;
import io.monolock.examples.shop.Ticket;
import java.util.Map;
import org.springframework.context.annotation.Profile;
import org.springframework.data.redis.core.ReactiveStringRedisTemplate;
import org.springframework.stereotype.Repository;
import reactor.core.publisher.Mono;

/** The current evening and the sales totals, shared by all instances through Redis. */
@Repository
@Profile("live")
class House {

  private static final String EVENING = "evening";
  private static final String TOTALS = "totals";

  private final ReactiveStringRedisTemplate redis;
  private final ReactiveLocker locker;
  private final Seats seats;

  House(ReactiveStringRedisTemplate redis, ReactiveLocker locker, Seats seats) {
    this.redis = redis;
    this.locker = locker;
    this.seats = seats;
  }

  Mono<Evening> evening() {
    return redis.opsForValue().get(EVENING).map(Evening::parse).defaultIfEmpty(Evening.FIRST);
  }

  /** Starts a new evening if the locking mode changes. */
  Mono<Evening> begin(boolean locked) {
    return locker.withLock(
        "house",
        evening().flatMap(now -> now.locked() == locked ? Mono.just(now) : set(now.next(locked))));
  }

  private Mono<Evening> set(Evening evening) {
    return redis.opsForValue().set(EVENING, evening.asText()).thenReturn(evening);
  }

  /** Adds a ticket to the totals, checking whether it is a duplicate. */
  Mono<Void> count(Evening evening, Ticket ticket) {
    return seats
        .isTaken(ticket)
        .filter(taken -> taken)
        .flatMap(twice -> add(evening, "twice"))
        .then(add(evening, "sold"))
        .then();
  }

  private Mono<Long> add(Evening evening, String what) {
    return redis.opsForHash().increment(TOTALS, evening.mode() + "-" + what, 1);
  }

  Mono<Totals> totals() {
    return redis
        .<String, String>opsForHash()
        .entries(TOTALS)
        .collectMap(Map.Entry::getKey, total -> Long.parseLong(total.getValue()))
        .map(Totals::of);
  }

  /**
   * The totals of all evenings.
   *
   * @param locked the sales with locking
   * @param unlocked the sales without locking
   */
  record Totals(Total locked, Total unlocked) {

    private static Totals of(Map<String, Long> counts) {
      return new Totals(total("locked", counts), total("unlocked", counts));
    }

    private static Total total(String mode, Map<String, Long> counts) {
      return new Total(
          counts.getOrDefault(mode + "-sold", 0L), counts.getOrDefault(mode + "-twice", 0L));
    }
  }

  /**
   * The totals of one locking mode.
   *
   * @param sold the number of tickets
   * @param twice the number of duplicate tickets
   */
  record Total(long sold, long twice) {}
}
