// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import io.lettuce.core.RedisClient;
import io.lettuce.core.api.reactive.RedisReactiveCommands;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.ForwardingLockStore;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.Transfer;
import java.time.Duration;
import java.util.stream.Collectors;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** A deliberately broken store that injects bugs into shared locks, semaphores and queues. */
final class BrokenSharingStore extends ForwardingLockStore {

  private final Mono<RedisReactiveCommands<String, String>> commands;
  private final InjectedBug bug;

  private BrokenSharingStore(
      LockStore store, Mono<RedisReactiveCommands<String, String>> commands, InjectedBug bug) {
    super(store);
    this.commands = commands;
    this.bug = bug;
  }

  @SuppressWarnings("deprecation") // Lettuce 6.6 has no replacement
  static LockStore of(ClientStore client, InjectedBug bug) {
    Mono<RedisReactiveCommands<String, String>> commands =
        Mono.fromCallable(() -> ((RedisClient) client.client()).connect().reactive())
            .retry()
            .subscribeOn(Schedulers.boundedElastic())
            .cache();
    return new BrokenSharingStore(client.store(), commands, bug);
  }

  @Override
  protected LockStore wrap(LockStore view) {
    return new BrokenView(view);
  }

  @Override
  public LockStore in(Mode mode) {
    boolean breaksQueue = bug == InjectedBug.DOOR || bug == InjectedBug.PLACE;
    if (mode.permits() == 1 && !(breaksQueue && mode.fair())) {
      return store.in(mode);
    }
    boolean isSemaphore = mode.permits() < Mode.UNLIMITED;
    int extraPermits = bug == InjectedBug.LIMIT && isSemaphore ? 1 : 0;
    return wrap(store.in(new Mode(mode.permits() + extraPermits, mode.fair())));
  }

  private final class BrokenView extends ForwardingLockStore {

    BrokenView(LockStore view) {
      super(view);
    }

    @Override
    protected LockStore wrap(LockStore view) {
      return new BrokenView(view);
    }

    private AcquireRequest broken(AcquireRequest request) {
      return new AcquireRequest(
          redirected(request.keys()),
          request.token(),
          request.metadata(),
          request.ttl(),
          request.fenced(),
          bug == InjectedBug.DOOR ? null : request.turn(),
          request.waits());
    }

    @Override
    public Mono<Grant> acquire(AcquireRequest request) {
      Mono<Grant> grant = store.acquire(broken(request));
      return bug == InjectedBug.EXPIRY
          ? overwriteTtlAfterGrant(grant, request.keys(), request.ttl())
          : grant;
    }

    @Override
    public Mono<Grant> park(AcquireRequest request) {
      return store.park(broken(request));
    }

    @Override
    public Mono<Transfer> transfer(String from, AcquireRequest next) {
      return store.transfer(from, broken(next));
    }

    @Override
    public Mono<Boolean> extend(ExtendRequest request) {
      return store.extend(
          new ExtendRequest(redirected(request.keys()), request.token(), request.ttl()));
    }

    @Override
    public Mono<Boolean> release(ReleaseRequest request) {
      Mono<Boolean> release =
          store.release(
              new ReleaseRequest(redirected(request.keys()), request.token(), request.keepFor()));
      return bug == InjectedBug.EXPIRY ? keepTtlAfterRelease(release, request.keys()) : release;
    }

    @Override
    public Mono<Duration> remaining(LockKeys keys, String token) {
      return store.remaining(redirected(keys), token);
    }

    @Override
    public Mono<Void> leave(LockKeys keys, String token) {
      return bug == InjectedBug.PLACE ? keepQueueEntry(keys) : store.leave(redirected(keys), token);
    }
  }

  private Mono<Void> keepQueueEntry(LockKeys keys) {
    return commands.flatMap(
        redis ->
            Flux.fromIterable(keys.asList())
                .concatMap(key -> redis.expire(key + ":queue", Duration.ofHours(1)))
                .then());
  }

  private LockKeys redirected(LockKeys keys) {
    return bug != InjectedBug.MARK
        ? keys
        : LockKeys.of(
            keys.asList().stream().map(key -> key + ":elsewhere").collect(Collectors.toSet()));
  }

  private Mono<Grant> overwriteTtlAfterGrant(Mono<Grant> grant, LockKeys keys, Duration ttl) {
    return grant.delayUntil(
        reply ->
            reply instanceof Grant.Granted
                ? Flux.fromIterable(keys.asList()).concatMap(key -> expire(key, ttl.toMillis()))
                : Mono.empty());
  }

  /** Keeps the wrong TTL, which the release would otherwise correct. */
  private Mono<Boolean> keepTtlAfterRelease(Mono<Boolean> release, LockKeys keys) {
    String key = keys.asList().get(0);
    return commands
        .flatMap(redis -> redis.pttl(key))
        .flatMap(
            ttlMillis ->
                release.delayUntil(done -> ttlMillis > 0 ? expire(key, ttlMillis) : Mono.empty()));
  }

  private Mono<Boolean> expire(String key, long millis) {
    return commands.flatMap(redis -> redis.pexpire(key, millis));
  }
}
