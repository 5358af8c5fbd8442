// SPDX-License-Identifier: Apache-2.0
package io.monolock.examples.shop.live;

import io.monolock.LockActivity;
import io.monolock.LockMode;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.examples.shop.Seats;
import io.monolock.examples.shop.SoldOut;
import io.monolock.examples.shop.Ticket;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.boot.context.event.ApplicationReadyEvent;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.annotation.Profile;
import org.springframework.context.event.EventListener;
import org.springframework.stereotype.Component;
import reactor.core.Disposable;
import reactor.core.Disposables;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** The simulated buyers of this instance, who repeatedly buy a ticket or view the seat map. */
@Component
@Profile("live")
@EnableConfigurationProperties(LiveSettings.class)
class Audience implements DisposableBean {

  private static final Logger LOG = LoggerFactory.getLogger(Audience.class);
  private static final String KEY = "show:";
  private static final Duration NEWS = Duration.ofSeconds(5);
  private static final Duration LOOK = Duration.ofMillis(300);

  private final House house;
  private final Seats seats;
  private final ReactiveLocker locker;
  private final LiveSettings settings;
  private final AtomicLong names = new AtomicLong(System.currentTimeMillis());
  private final Map<String, Unlocked> unlocked = new ConcurrentHashMap<>();
  private final Disposable.Swap buyers = Disposables.swap();
  private volatile @Nullable Problem last;

  Audience(House house, Seats seats, ReactiveLocker locker, LiveSettings settings) {
    this.house = house;
    this.seats = seats;
    this.locker = locker;
    this.settings = settings;
  }

  @EventListener(ApplicationReadyEvent.class)
  void comeIn() {
    buyers.update(
        Flux.fromIterable(settings.shows())
            .repeat(settings.buyers() - 1L)
            .flatMap(this::buyer, Integer.MAX_VALUE)
            .subscribe());
  }

  @Override
  public void destroy() {
    buyers.dispose();
  }

  private Flux<Void> buyer(String show) {
    return Mono.defer(() -> visit(show).delaySubscription(pause()))
        .onErrorResume(this::report)
        .repeat();
  }

  private Duration pause() {
    long longest = settings.pause().toMillis();
    return Duration.ofMillis(ThreadLocalRandom.current().nextLong(1, longest + 1));
  }

  private Mono<Void> visit(String show) {
    return house.evening().flatMap(evening -> visit(evening, evening.of(show)));
  }

  private Mono<Void> visit(Evening evening, String show) {
    return evening.locked() && ThreadLocalRandom.current().nextInt(4) == 0
        ? look(show)
        : buy(evening, show);
  }

  /** Views the seat map under a read lock, which excludes sales but not other readers. */
  private Mono<Void> look(String show) {
    LockOptions shared = locker.defaults().shared(true);
    return locker.withLock(KEY + show, shared, lock -> seats.sales(show).delayElement(LOOK)).then();
  }

  private Mono<Void> buy(Evening evening, String show) {
    String name = settings.name() + names.incrementAndGet();
    Mono<Ticket> sale = seats.sell(show, name);
    return (evening.locked() ? locker.withLock(KEY + show, sale) : noted(name, show, sale))
        .flatMap(ticket -> house.count(evening, ticket))
        .onErrorResume(SoldOut.class, nothingLeft -> intermission(show));
  }

  /** Tracks an unlocked sale for the page, since it does not appear in the locker's activity. */
  private Mono<Ticket> noted(String name, String show, Mono<Ticket> sale) {
    return Mono.defer(
        () -> {
          unlocked.put(name, new Unlocked(show, System.nanoTime()));
          return sale.doFinally(end -> unlocked.remove(name));
        });
  }

  private Mono<Void> intermission(String show) {
    Duration time = settings.intermission();
    return seats.clear(show, time).then(Mono.delay(time)).then();
  }

  private Mono<Void> report(Throwable e) {
    LOG.warn("Purchase failed", e);
    last = new Problem("Purchase failed: " + e.getMessage(), System.nanoTime());
    return Mono.empty();
  }

  /** Returns the most recent error, or null if there was none in the last few seconds. */
  @Nullable String problem() {
    Problem problem = last;
    return problem == null || since(problem.at).compareTo(NEWS) > 0 ? null : problem.text;
  }

  /** Returns the buyers that are being served or are waiting. */
  List<LiveState.Buyer> buyers() {
    return Stream.concat(
            locker.activity().stream().filter(Audience::isBuyer).map(Audience::buyer),
            unlocked.values().stream().map(Audience::buyer))
        .toList();
  }

  /** Reads the lock holder from Redis, which also reveals a holder that has crashed. */
  Mono<LiveState.LockHolder> holder(String show) {
    return locker
        .inspect(KEY + show)
        .map(
            holder ->
                new LiveState.LockHolder(
                    holder.metadata().orElse(""),
                    holder.remaining().orElse(Duration.ZERO).toMillis()));
  }

  private static boolean isBuyer(LockActivity lock) {
    return key(lock).startsWith(KEY) && lock.state() != LockActivity.State.RELEASING;
  }

  private static LiveState.Buyer buyer(LockActivity lock) {
    return new LiveState.Buyer(
        key(lock).substring(KEY.length()),
        lock.state() == LockActivity.State.HELD,
        lock.mode() == LockMode.SHARED,
        lock.age().toMillis());
  }

  private static LiveState.Buyer buyer(Unlocked sale) {
    return new LiveState.Buyer(sale.show, true, false, since(sale.at).toMillis());
  }

  private static String key(LockActivity lock) {
    return lock.keys().iterator().next();
  }

  private static Duration since(long nanoTime) {
    return Duration.ofNanos(System.nanoTime() - nanoTime);
  }

  private record Unlocked(String show, long at) {}

  private record Problem(String text, long at) {}
}
