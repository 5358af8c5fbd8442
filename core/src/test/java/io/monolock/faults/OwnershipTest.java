// SPDX-License-Identifier: Apache-2.0
package io.monolock.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisClient;
import io.monolock.Lock;
import io.monolock.LockException;
import io.monolock.LockLostException;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.redis.RedisLockStore;
import io.monolock.store.Holder;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;
import reactor.util.retry.Retry;

/** The owner token in the handle is the only proof of ownership. */
class OwnershipTest extends LockerBehindProxy {

  private static final String FOREIGN = "token-of-another-cli-1";

  OwnershipTest(RedisServer server) {
    super(server);
  }

  @Test
  void callersOnOneThreadExcludeEachOther() {
    proxy.delayReplies(Duration.ofMillis(2));
    LockOptions eager = OPTIONS.retry(Retry.fixedDelay(Long.MAX_VALUE, Duration.ofMillis(3)));
    AtomicInteger inside = new AtomicInteger();
    AtomicInteger maxInside = new AtomicInteger();
    Scheduler singleThread = Schedulers.newSingle("flows");
    try {
      Flux.range(0, 10)
          .flatMap(
              i ->
                  locker
                      .withLock(
                          "key",
                          eager,
                          lock ->
                              Mono.fromRunnable(
                                      () ->
                                          maxInside.accumulateAndGet(
                                              inside.incrementAndGet(), Math::max))
                                  .then(Mono.delay(Duration.ofMillis(3), singleThread))
                                  .doOnNext(any -> inside.decrementAndGet()))
                      .subscribeOn(singleThread))
          .blockLast(LIMIT);
    } finally {
      singleThread.dispose();
    }
    assertThat(maxInside).hasValue(1);
  }

  @Test
  void deletedKeyIsNotRecreatedByExtendOrRefresh() {
    Lock lock = locker.acquire("key", OPTIONS).block(LIMIT);
    server.command("DEL", "key");
    assertThatThrownBy(() -> lock.extend(Duration.ofMinutes(2)).block(LIMIT))
        .isInstanceOfSatisfying(
            LockLostException.class,
            e -> assertThat(e.reason()).isEqualTo(LockLostException.Reason.TAKEN));
    assertThat(isFree("key")).isTrue();

    var scope = hold(OPTIONS, Mono.never());
    server.command("DEL", "key");
    skipToRefresh();
    assertLost(scope, LockLostException.Reason.TAKEN);
    assertThat(isFree("key")).isTrue();
  }

  @Test
  void validHandleAlwaysOwnsItsKeyUnderContention() {
    List<RedisClient> clients =
        List.of(
            RedisClient.create(proxy.uri()),
            RedisClient.create(server.uri()),
            RedisClient.create(server.uri()));
    List<ReactiveLocker> lockers =
        clients.stream().map(each -> ReactiveLocker.create(RedisLockStore.create(each))).toList();
    proxy.delayReplies(Duration.ofMillis(3));
    AtomicInteger handles = new AtomicInteger();
    try {
      Flux.fromIterable(lockers)
          .flatMap(
              each ->
                  Mono.defer(() -> holdForRandomTime(each, handles))
                      .repeat(() -> handles.get() <= 60),
              lockers.size())
          .blockLast(LIMIT);
    } finally {
      lockers.forEach(each -> each.close().block(LIMIT));
      clients.forEach(each -> each.shutdown(0, 0, TimeUnit.SECONDS));
    }
    assertThat(handles).hasValueGreaterThan(60);
    awaitFree("key", SOON);
  }

  /** Acquires a lock, holds it for a time that often exceeds its TTL, and releases it. */
  private Mono<Void> holdForRandomTime(ReactiveLocker from, AtomicInteger handles) {
    LockOptions brief =
        LockOptions.of(Duration.ofMillis(ThreadLocalRandom.current().nextInt(20, 40)))
            .retry(Retry.fixedDelay(Long.MAX_VALUE, Duration.ofMillis(2)));
    return from.acquire("key", brief)
        .delayElement(Duration.ofMillis(ThreadLocalRandom.current().nextInt(40)))
        .publishOn(Schedulers.boundedElastic())
        .flatMap(
            lock -> {
              handles.incrementAndGet();
              // read first: a handle that has expired no longer reveals the stored token
              String token = lock.token();
              String before = server.commandAsString("GET", "key");
              if (lock.isValid()) {
                assertThat(before).isEqualTo(token);
              }
              return lock.release().then();
            })
        .onErrorResume(LockException.class, e -> Mono.empty());
  }

  @Test
  void releaseOfExpiredLockLeavesNextHolderUnchanged() {

    Lock plain = locker.acquire("key", OPTIONS).block(LIMIT);
    expire("key");
    Lock atLeast = locker.acquire("key", OPTIONS.holdAtLeast(Duration.ofMinutes(5))).block(LIMIT);
    expire("key");
    Lock next = locker.acquire("key", OPTIONS).block(LIMIT);

    assertThat(releaseWithRetry(plain)).isFalse();
    assertThat(releaseWithRetry(atLeast)).isFalse();

    assertThat(server.commandAsString("GET", "key")).isEqualTo(next.token());
    assertThat(server.commandAsLong("PTTL", "key")).isBetween(40_000L, 60_000L);
  }

  @Test
  void retriedReleaseDoesNotRestartHoldAtLeast() {
    Lock lock = locker.acquire("key", OPTIONS.holdAtLeast(Duration.ofSeconds(30))).block(LIMIT);
    proxy.dropReplies(true);
    var first = lock.release().toFuture();
    await().until(() -> pttl("key") <= 30_000);
    clock.skip(Duration.ofSeconds(3));
    proxy.dropReplies(false);

    assertThat(releaseWithRetry(lock)).isTrue();
    await().until(first::isDone);
    assertThat(isFree("key")).isFalse();
    assertThat(pttl("key")).isLessThanOrEqualTo(27_500);
  }

  @Test
  void keyWithApplicationDataIsReportedAndLeftUntouched() {
    server.command("SET", "key", "data");
    LockOptions options = OPTIONS.retry(Retry.max(2));

    assertThatThrownBy(() -> locker.acquire("key", options).block(LIMIT))
        .isInstanceOfSatisfying(
            LockNotAcquiredException.class,
            e -> {
              assertThat(e.keys()).containsExactly("key");
              assertThat(e.retryAfter()).isEmpty();
              assertThat(e).hasMessageContaining("key");
            });
    Holder holder = locker.inspect("key").block(LIMIT);
    assertThat(holder.metadata()).isEmpty();
    assertThat(holder.remaining()).isEmpty();
    assertThat(server.commandAsString("GET", "key")).isEqualTo("data");
  }

  @Test
  void releaseOfOverwrittenKeyKeepsNewValue() {
    Lock lock = locker.acquire("key", OPTIONS).block(LIMIT);
    server.command("SET", "key", FOREIGN);

    assertThat(lock.ttl().block(LIMIT)).isZero();
    assertThat(releaseWithRetry(lock)).isFalse();
    assertThat(server.commandAsString("GET", "key")).isEqualTo(FOREIGN);
  }

  @Test
  void callsFailAndNoBodyRunsWhileServerIsDown() {
    AtomicInteger bodies = new AtomicInteger();
    LockOptions options = OPTIONS.waitAtMost(Duration.ofMillis(300));
    server.kill();
    try {
      for (Mono<?> call :
          List.of(
              locker.acquire("key", options),
              locker.tryAcquire("key", options),
              locker.withLock("key", options, lock -> Mono.fromCallable(bodies::incrementAndGet)),
              locker
                  .withLockMany("key", options, lock -> Mono.fromCallable(bodies::incrementAndGet))
                  .next())) {
        assertThatThrownBy(() -> call.block(LIMIT)).isInstanceOf(LockStoreException.class);
      }
    } finally {
      server.restart();
    }
    assertThat(bodies).hasValue(0);
    // An attempt that waited for its connection may have succeeded, and is then released.
    awaitFree("key", SOON);
  }
}
