// SPDX-License-Identifier: Apache-2.0
package io.monolock.examples.shop;

import java.time.Duration;
import org.springframework.data.redis.core.ReactiveStringRedisTemplate;
import org.springframework.stereotype.Repository;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * The seat inventory in Redis. A sale finds the next free seat, waits for payment and then records
 * the ticket. Concurrent sales would pick the same seat, so callers of {@link #sell} must hold a
 * lock. Duplicates are recorded for the demo.
 */
@Repository
public class Seats {

  private final Shop shop;
  private final ReactiveStringRedisTemplate redis;

  Seats(Shop shop, ReactiveStringRedisTemplate redis) {
    this.shop = shop;
    this.redis = redis;
  }

  /**
   * Sells the next free seat.
   *
   * @param show the show
   * @param buyer the buyer's name
   * @return the ticket, or {@link SoldOut}
   */
  public Mono<Ticket> sell(String show, String buyer) {
    return redis
        .opsForHash()
        .size(seats(show))
        .map(sold -> new Ticket(show, sold + 1, buyer))
        .filter(ticket -> ticket.seat() <= shop.seats())
        .switchIfEmpty(Mono.error(() -> new SoldOut(show)))
        .delayElement(shop.payment())
        .delayUntil(this::recordSale);
  }

  private Mono<?> recordSale(Ticket ticket) {
    return redis
        .opsForHash()
        .putIfAbsent(seats(ticket.show()), "" + ticket.seat(), ticket.buyer())
        .flatMap(
            wasFree ->
                wasFree
                    ? Mono.just(0L)
                    : redis
                        .opsForList()
                        .rightPush(soldTwice(ticket.show()), ticket.seat() + " " + ticket.buyer()));
  }

  /**
   * Checks whether the ticket's seat was already sold to another buyer.
   *
   * @param ticket the ticket
   * @return true if the seat was sold twice
   */
  public Mono<Boolean> isTaken(Ticket ticket) {
    return redis
        .<String, String>opsForHash()
        .get(seats(ticket.show()), "" + ticket.seat())
        .map(buyer -> !buyer.equals(ticket.buyer()));
  }

  /**
   * Lists the tickets of a show.
   *
   * @param show the show
   * @return the tickets, with duplicates last
   */
  public Flux<Ticket> tickets(String show) {
    return redis
        .<String, String>opsForHash()
        .entries(seats(show))
        .map(sold -> new Ticket(show, Long.parseLong(sold.getKey()), sold.getValue()))
        .concatWith(
            redis
                .opsForList()
                .range(soldTwice(show), 0, -1)
                .map(sold -> sold.split(" ", 2))
                .map(sold -> new Ticket(show, Long.parseLong(sold[0]), sold[1])));
  }

  /**
   * Schedules a reset of the show's seats, unless one is already scheduled.
   *
   * @param show the show
   * @param time the delay until the reset
   * @return a {@code Mono} that completes once the reset is scheduled
   */
  public Mono<Void> clear(String show, Duration time) {
    return redis
        .getExpire(seats(show))
        .filter(Duration::isZero)
        .flatMap(noTtl -> redis.expire(seats(show), time).then(redis.expire(soldTwice(show), time)))
        .then();
  }

  /**
   * Counts the sales of a show.
   *
   * @param show the show
   * @return the totals
   */
  public Mono<Sales> sales(String show) {
    return Mono.zip(
        redis.opsForHash().size(seats(show)),
        redis.opsForList().size(soldTwice(show)),
        (sold, soldTwice) -> new Sales(show, shop.seats(), sold, soldTwice));
  }

  private static String seats(String show) {
    return "seats:" + show;
  }

  private static String soldTwice(String show) {
    return "sold-twice:" + show;
  }

  /**
   * The sales totals of a show.
   *
   * @param show the show
   * @param seats the capacity
   * @param sold the number of sold seats
   * @param soldTwice the number of duplicate tickets
   */
  public record Sales(String show, int seats, long sold, long soldTwice) {}
}
