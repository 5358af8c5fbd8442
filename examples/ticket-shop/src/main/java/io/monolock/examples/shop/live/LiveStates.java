// SPDX-License-Identifier: Apache-2.0
package io.monolock.examples.shop.live;

import io.monolock.examples.shop.Seats;
import io.monolock.examples.shop.Shop;
import io.monolock.examples.shop.Ticket;
import io.monolock.examples.shop.live.LiveState.Show;
import io.monolock.examples.shop.live.LiveState.Theatre;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.springframework.context.annotation.Profile;
import org.springframework.stereotype.Component;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * Polls the state of this instance while clients are connected, and shares it among them. A slow
 * client skips to the latest snapshot, so no buffer grows.
 */
@Component
@Profile("live")
class LiveStates {

  private static final Duration LONGEST_LOOK = Duration.ofSeconds(1);

  private final LiveSettings settings;
  private final Shop shop;
  private final Audience audience;
  private final House house;
  private final Seats seats;
  private final Flux<LiveState> states;

  LiveStates(LiveSettings settings, Shop shop, Audience audience, House house, Seats seats) {
    this.settings = settings;
    this.shop = shop;
    this.audience = audience;
    this.house = house;
    this.seats = seats;
    this.states =
        Flux.interval(Duration.ZERO, settings.every())
            .onBackpressureDrop()
            .concatMap(tick -> state(), 0)
            .replay(1)
            .refCount();
  }

  Flux<LiveState> latest() {
    return states.onBackpressureLatest();
  }

  private Mono<LiveState> state() {
    return theatre()
        .timeout(LONGEST_LOOK)
        .map(theatre -> state(theatre, audience.problem()))
        .onErrorResume(e -> Mono.just(state(null, "Redis is not responding: " + e.getMessage())));
  }

  private LiveState state(@Nullable Theatre theatre, @Nullable String problem) {
    long now = System.currentTimeMillis();
    return new LiveState(settings.name(), now, audience.buyers(), theatre, problem);
  }

  private Mono<Theatre> theatre() {
    return house
        .evening()
        .flatMap(
            evening ->
                Mono.zip(
                    Flux.fromIterable(settings.shows())
                        .flatMapSequential(show -> show(evening.of(show)))
                        .collectList(),
                    house.totals(),
                    (shows, totals) ->
                        new Theatre(evening.number(), evening.locked(), shows, totals)));
  }

  private Mono<Show> show(String name) {
    return Mono.zip(
        seats.tickets(name).collectList(),
        audience.holder(name).map(Optional::of).defaultIfEmpty(Optional.empty()),
        (tickets, holder) -> new Show(name, sellers(tickets), holder.orElse(null)));
  }

  /** Which instances have sold each seat: the first letter of each buyer's name. */
  private List<String> sellers(List<Ticket> tickets) {
    String[] sellers = new String[shop.seats()];
    Arrays.fill(sellers, "");
    tickets.forEach(ticket -> sellers[(int) ticket.seat() - 1] += ticket.buyer().charAt(0));
    return List.of(sellers);
  }
}
