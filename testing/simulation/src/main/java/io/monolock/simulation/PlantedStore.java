// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import io.monolock.store.DelegatingLockStore;
import io.monolock.store.Grant;
import io.monolock.store.Incarnation;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.Transfer;
import io.monolock.store.Turn;
import java.time.Duration;
import java.util.Optional;
import java.util.OptionalLong;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;

/** A store with a fault in it. */
final class PlantedStore extends DelegatingLockStore {

  private static final Duration SLOW = Duration.ofMillis(500);

  private final Plant plant;
  private final Scheduler timer;
  private final Chance chance;

  PlantedStore(LockStore store, Plant plant, Chance chance, Scheduler timer) {
    super(store);
    this.timer = timer;
    this.plant = plant;
    this.chance = chance;
  }

  @Override
  public LockStore in(Mode mode) {
    boolean isCounted = mode.permits() > 1 && mode.permits() < Mode.UNLIMITED;
    int more = plant == Plant.ONE_TOO_MANY && isCounted ? 1 : 0;
    return new PlantedStore(
        store.in(new Mode(mode.permits() + more, mode.fair())), plant, chance, timer);
  }

  @Override
  public LockStore weighted(int weight) {
    return plant == Plant.WEIGHT_IS_IGNORED
        ? this
        : new PlantedStore(store.weighted(weight), plant, chance, timer);
  }

  @Override
  public Mono<Grant> acquire(
      LockKeys keys, String token, String metadata, Duration ttl, boolean fenced) {
    return planted(store.acquire(keys, token, metadata, ttl, fenced), keys, fenced);
  }

  @Override
  public Mono<Grant> acquire(
      LockKeys keys, String token, String metadata, Duration ttl, boolean fenced, Turn turn) {
    return ignoresQueue()
        ? store.acquire(keys, token, metadata, ttl, fenced)
        : planted(store.acquire(keys, token, metadata, ttl, fenced, turn), keys, fenced);
  }

  private boolean ignoresQueue() {
    return plant == Plant.DOOR_LEFT_OPEN || plant == Plant.NEAREST_WINS;
  }

  @Override
  public Flux<LockKeys> wakeUps(LockKeys keys) {
    return switch (plant) {
      case WAKE_UPS_ARE_LOST -> Flux.never();
      case WAKE_UPS_NEVER_STOP ->
          store.wakeUps(keys).mergeWith(Flux.interval(Plant.SHORT, timer).map(tick -> keys));
      default -> store.wakeUps(keys);
    };
  }

  @Override
  public Mono<Void> leave(LockKeys keys, String token) {
    return plant == Plant.FORGOTTEN_PLACE ? Mono.empty() : store.leave(keys, token);
  }

  private Mono<Grant> planted(Mono<Grant> grant, LockKeys keys, boolean fenced) {
    return switch (plant) {
      case BUSY_IS_GRANTED -> grant.map(one -> one instanceof Grant.Busy && !fenced ? FRESH : one);
      case SHARERS_LET_IN ->
          grant.map(
              one -> one instanceof Grant.Busy busy && busy.shared() && !fenced ? FRESH : one);
      case SHARERS_ARE_NUMBERED -> grant.map(one -> chance.oneIn(5) ? numbered(one, 1) : one);
      case HOLDER_IS_ROBBED ->
          chance.oneIn(20) ? store.forceRelease(keys.asList().get(0)).then(grant) : grant;
      // Refusing is harmless by itself, and leaves many locks with a bare majority.
      case MEMBERS_ALWAYS_VOTE -> chance.oneIn(3) ? Mono.just(BUSY) : grant.map(PlantedStore::old);
      case NUMBERS_FALL -> grant.map(one -> chance.oneIn(5) ? numbered(one, -10_000_000) : one);
      case ATTEMPTS_ARE_MULTIPLIED -> Flux.range(0, 5).concatMap(i -> grant).last();
      case ATTEMPTS_ARE_SLOW, RECOVERY_IS_SLOW -> grant.delaySubscription(SLOW, timer);
      case SLOT_STAYS_BUSY -> keys.asSet().contains("key1") ? Mono.just(BUSY) : grant;
      default -> grant;
    };
  }

  private static final Grant BUSY = new Grant.Busy(Optional.of(Plant.SHORT));
  private static final Grant FRESH = new Grant.Granted(true, OptionalLong.empty());

  private static Grant old(Grant grant) {
    return grant instanceof Grant.Granted granted
        ? new Grant.Granted(
            granted.fresh(),
            granted.fencingToken(),
            granted
                .incarnation()
                .map(now -> new Incarnation(now.server(), Duration.ofDays(10_000))))
        : grant;
  }

  private static Grant numbered(Grant grant, long more) {
    return grant instanceof Grant.Granted granted && granted.fencingToken().isPresent()
        ? new Grant.Granted(
            granted.fresh(),
            OptionalLong.of(granted.fencingToken().getAsLong() + more),
            granted.incarnation())
        : grant;
  }

  @Override
  public Mono<Boolean> extend(LockKeys keys, String token, Duration ttl) {
    Mono<Boolean> extended = store.extend(keys, token, ttl);
    return plant == Plant.EXTENDED_IS_FREED
        ? extended.flatMap(ours -> store.release(keys, token, Duration.ZERO).thenReturn(ours))
        : extended;
  }

  @Override
  public Mono<Boolean> release(LockKeys keys, String token, Duration keepFor) {
    Mono<Boolean> released = store.release(keys, token, keepFor);
    return switch (plant) {
      case EXTENDED_AFTER_RELEASE ->
          released.flatMap(ours -> store.extend(keys, token, Plant.SHORT).thenReturn(ours));
      case KEPT_IS_FREED -> store.release(keys, token, Duration.ZERO);
      case RELEASED_IS_DENIED -> released.thenReturn(false);
      case RELEASES_ARE_SWALLOWED -> chance.oneIn(5) ? Mono.just(true) : released;
      default -> released;
    };
  }

  @Override
  public Mono<Transfer> transfer(
      LockKeys keys, String from, String to, String metadata, Duration ttl, boolean fenced) {
    return store.transfer(keys, from, to, metadata, ttl, fenced);
  }

  @Override
  public Mono<Transfer> transfer(
      LockKeys keys,
      String from,
      String to,
      String metadata,
      Duration ttl,
      boolean fenced,
      Turn next) {
    return ignoresQueue()
        ? store.transfer(keys, from, to, metadata, ttl, fenced)
        : store.transfer(keys, from, to, metadata, ttl, fenced, next);
  }

  @Override
  public Duration overdue(Duration timeout) {
    if (plant == Plant.OVERDUE_THROWS) {
      throw new IllegalStateException("planted");
    }
    return store.overdue(timeout);
  }
}
