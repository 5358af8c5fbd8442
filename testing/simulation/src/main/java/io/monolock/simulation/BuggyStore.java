// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.Incarnation;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.Transfer;
import java.time.Duration;
import java.util.Optional;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;

/** A store with an {@link InjectedBug}. */
final class BuggyStore extends DelegatingLockStore {

  private static final Duration SLOW = Duration.ofMillis(500);

  private final InjectedBug bug;
  private final Scheduler timer;
  private final SeededRandom random;

  BuggyStore(LockStore store, InjectedBug bug, SeededRandom random, Scheduler timer) {
    super(store);
    this.timer = timer;
    this.bug = bug;
    this.random = random;
  }

  @Override
  public LockStore in(Mode mode) {
    boolean isSemaphore = mode.permits() > 1 && mode.permits() < Mode.UNLIMITED;
    int extra = bug == InjectedBug.EXTRA_PERMIT && isSemaphore ? 1 : 0;
    return new BuggyStore(
        store.in(new Mode(mode.permits() + extra, mode.fair())), bug, random, timer);
  }

  @Override
  public LockStore weighted(int weight) {
    return bug == InjectedBug.WEIGHT_IS_IGNORED
        ? this
        : new BuggyStore(store.weighted(weight), bug, random, timer);
  }

  @Override
  public Mono<Grant> acquire(AcquireRequest request) {
    return ignoresQueue() && request.turn() != null
        ? store.acquire(request.withTurn(null))
        : withBug(store.acquire(request), request.keys(), request.fenced());
  }

  private boolean ignoresQueue() {
    return bug == InjectedBug.QUEUE_IS_IGNORED
        || bug == InjectedBug.NEAREST_WINS
        || bug == InjectedBug.PROCESSES_SHARE_EQUALLY;
  }

  @Override
  public Flux<LockKeys> wakeUps(LockKeys keys, @Nullable String token) {
    return switch (bug) {
      case WAKE_UPS_ARE_LOST -> Flux.never();
      case WAKE_UPS_NEVER_STOP ->
          store
              .wakeUps(keys, token)
              .mergeWith(Flux.interval(InjectedBug.SHORT, timer).map(tick -> keys));
      default -> store.wakeUps(keys, token);
    };
  }

  @Override
  public Mono<Void> leave(LockKeys keys, String token) {
    return bug == InjectedBug.QUEUE_ENTRY_LEAKS ? Mono.empty() : store.leave(keys, token);
  }

  private Mono<Grant> withBug(Mono<Grant> grant, LockKeys keys, boolean fenced) {
    return switch (bug) {
      case BUSY_IS_GRANTED ->
          grant.map(result -> result instanceof Grant.Busy && !fenced ? FRESH : result);
      case WRITER_JOINS_READERS ->
          grant.map(
              result ->
                  result instanceof Grant.Busy busy && busy.shared() && !fenced ? FRESH : result);
      case READER_TOKENS_DIFFER ->
          grant.map(result -> random.oneIn(5) ? shiftFencingToken(result, 1) : result);
      case HOLDER_IS_FORCE_RELEASED ->
          random.oneIn(20) ? store.forceRelease(keys.asList().get(0)).then(grant) : grant;
      // Refusing is harmless by itself, and leaves many locks with a bare majority.
      case MEMBERS_ALWAYS_VOTE ->
          random.oneIn(3) ? Mono.just(BUSY) : grant.map(BuggyStore::withOldIncarnation);
      case FENCING_TOKEN_DECREASES ->
          grant.map(result -> random.oneIn(5) ? shiftFencingToken(result, -10_000_000) : result);
      case ATTEMPTS_ARE_MULTIPLIED -> Flux.range(0, 5).concatMap(i -> grant).last();
      case ATTEMPTS_ARE_SLOW, RECOVERY_IS_SLOW -> grant.delaySubscription(SLOW, timer);
      case SLOT_STAYS_BUSY -> keys.asSet().contains("key1") ? Mono.just(BUSY) : grant;
      default -> grant;
    };
  }

  private static final Grant BUSY = new Grant.Busy(Optional.of(InjectedBug.SHORT));
  private static final Grant FRESH = new Grant.Granted(true, OptionalLong.empty());

  private static Grant withOldIncarnation(Grant grant) {
    return grant instanceof Grant.Granted granted
        ? new Grant.Granted(
            granted.fresh(),
            granted.fencingToken(),
            granted
                .incarnation()
                .map(now -> new Incarnation(now.server(), Duration.ofDays(10_000))))
        : grant;
  }

  private static Grant shiftFencingToken(Grant grant, long extra) {
    return grant instanceof Grant.Granted granted && granted.fencingToken().isPresent()
        ? new Grant.Granted(
            granted.fresh(),
            OptionalLong.of(granted.fencingToken().getAsLong() + extra),
            granted.incarnation())
        : grant;
  }

  @Override
  public Mono<Boolean> extend(ExtendRequest request) {
    Mono<Boolean> extended = store.extend(request);
    if (bug == InjectedBug.REFRESHES_ARE_CROWDED_OUT) {
      return extended.delaySubscription(request.ttl(), timer);
    }
    return bug == InjectedBug.EXTENDED_IS_FREED
        ? extended.flatMap(
            owned ->
                store
                    .release(new ReleaseRequest(request.keys(), request.token(), Duration.ZERO))
                    .thenReturn(owned))
        : extended;
  }

  @Override
  public Mono<Boolean> release(ReleaseRequest request) {
    Mono<Boolean> released = store.release(request);
    return switch (bug) {
      case EXTENDED_AFTER_RELEASE ->
          released.flatMap(
              owned ->
                  store
                      .extend(new ExtendRequest(request.keys(), request.token(), InjectedBug.SHORT))
                      .thenReturn(owned));
      case RELEASE_IS_DENIED -> Mono.just(false);
      case KEEPING_IS_REPEATED, RECEIVED_LEASE_IS_SHORTENED ->
          request.keepFor().isZero()
              ? released
              : released.doOnNext(
                  owned ->
                      released
                          .delaySubscription(InjectedBug.SHORT, timer)
                          .subscribe(null, e -> {}));
      case HOLD_AT_LEAST_IS_IGNORED, KEPT_KEYS_ARE_FREED ->
          store.release(new ReleaseRequest(request.keys(), request.token(), Duration.ZERO));
      case RELEASE_REPORTS_FALSE -> released.thenReturn(false);
      case RELEASES_ARE_SWALLOWED -> random.oneIn(5) ? Mono.just(true) : released;
      default -> released;
    };
  }

  @Override
  public Mono<Transfer> transfer(String from, AcquireRequest next) {
    return store.transfer(from, ignoresQueue() ? next.withTurn(null) : next);
  }

  @Override
  public Duration overdue(Duration timeout) {
    if (bug == InjectedBug.OVERDUE_THROWS) {
      throw new IllegalStateException("injected");
    }
    return store.overdue(timeout);
  }
}
