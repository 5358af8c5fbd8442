// SPDX-License-Identifier: Apache-2.0
package io.monolock.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisURI;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.DefaultClientResources;
import io.lettuce.core.resource.NettyCustomizer;
import io.monolock.Lock;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.redis.RedisLockStore;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.test.RedisServer;
import io.netty.channel.Channel;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.Disposable;
import reactor.core.Disposables;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Sinks;
import reactor.util.retry.Retry;

/** Redis is down for a limited time. */
@Tag("thorough")
class OutageTest extends LockerUnderFault {

  private static final Duration OUTAGE = Duration.ofSeconds(2);

  private final RedisServer server = RedisServer.builder().persistent().start();
  private final AtomicInteger connects = new AtomicInteger();
  private final ClientResources resources =
      DefaultClientResources.builder()
          .nettyCustomizer(
              new NettyCustomizer() {
                @Override
                public void afterChannelInitialized(Channel channel) {
                  connects.incrementAndGet();
                }
              })
          .build();
  private final ReactiveLocker locker =
      buildLocker(
          ReactiveLocker.builder(
              RedisLockStore.create(
                  client(resources, ClientOptions.create()), RedisURI.create(server.uri()))));

  @AfterEach
  void closeServer() {
    closeAll();
    server.close();
    resources.shutdown(0, 2, TimeUnit.SECONDS);
  }

  private List<Lock> acquireTen(String prefix) {
    return IntStream.range(0, 10)
        .mapToObj(i -> locker.acquire(prefix + i, OPTIONS).block(LIMIT))
        .toList();
  }

  @Test
  void manyWaitersDoNotStarveHoldersAfterOutage() {
    List<Lock> toRelease = acquireTen("release");
    List<Lock> toExtend = acquireTen("extend");
    Sinks.One<String> work = Sinks.one();
    CompletableFuture<Long> refreshed =
        Flux.range(0, 10)
            .flatMap(i -> locker.withLock("refreshed" + i, OPTIONS, lock -> work.asMono()))
            .count()
            .toFuture();
    server.command("SET", "busy", "another client", "PX", "60000");
    Disposable.Composite waiters = Disposables.composite();
    LockOptions options = OPTIONS.waitAtMost(Duration.ofMinutes(1));
    AtomicInteger failed = new AtomicInteger();
    for (int i = 0; i < 500; i++) {
      waiters.add(
          locker.acquire("busy", options).subscribe(lock -> {}, e -> failed.incrementAndGet()));
    }
    await().until(() -> events.attempts().size() == 30);

    connects.set(0);
    server.kill();
    List<CompletableFuture<Boolean>> releases =
        toRelease.stream().map(lock -> lock.release().toFuture()).toList();
    clock.skip(OPTIONS.ttl().dividedBy(3));
    sleep(OUTAGE);
    server.restart();

    // The first call can join a connection attempt that was refused just before the restart.
    Retry afterRefusal =
        Retry.max(1)
            .filter(
                e -> e instanceof LockStoreException down && down.reason() == Reason.UNAVAILABLE);
    Flux<Void> extensions =
        Flux.fromIterable(toExtend).concatMap(lock -> lock.extend(Duration.ofSeconds(40)));
    Duration extended = timed(() -> extensions.retryWhen(afterRefusal).blockLast(LIMIT));
    assertThat(extended).isLessThan(Duration.ofSeconds(5));
    await()
        .atMost(LIMIT)
        .until(
            () ->
                toRelease.stream()
                    .noneMatch(lock -> exists(server, lock.keys().iterator().next())));
    await().until(() -> releases.stream().allMatch(CompletableFuture::isDone));
    await().until(() -> events.count("refreshed") >= 10);
    assertThat(connects.get()).isBetween(2, 60);

    work.tryEmitValue("done");
    assertThat(refreshed).succeedsWithin(LIMIT).isEqualTo(10L);
    assertThat(failed).hasValue(0);
    waiters.dispose();
  }

  @ParameterizedTest(name = "connected before: {0}")
  @ValueSource(booleans = {false, true})
  void waitAtMostIsRespectedWhileServerIsDown(boolean connected) {
    if (connected) {
      warmUp(locker);
    }
    server.kill();

    Duration taken =
        timed(
            () -> {
              LockStoreException failure =
                  storeError(locker.acquire("key", OPTIONS.waitAtMost(Duration.ofSeconds(1))));
              assertThat(failure.reason()).isEqualTo(Reason.UNAVAILABLE);
              assertThat(failure.isTransient()).isTrue();
            });
    assertThat(taken).isBetween(Duration.ofMillis(950), Duration.ofSeconds(5));
    Duration once =
        timed(
            () ->
                assertThat(storeError(locker.tryAcquire("key", OPTIONS)).reason())
                    .isEqualTo(Reason.UNAVAILABLE));
    assertThat(once).isLessThan(Duration.ofSeconds(5));

    CompletableFuture<Lock> waiting = locker.acquire("key", OPTIONS.waitAtMost(LIMIT)).toFuture();
    server.restart();
    assertThat(waiting)
        .succeedsWithin(Duration.ofSeconds(5))
        .satisfies(lock -> assertThat(releaseWithRetry(lock)).isTrue());
  }

  @Test
  void outageAfterRefusalTimesOutAsNotAcquired() {
    server.command("SET", "key", "another client", "PX", "60000");
    warmUp(locker);
    CompletableFuture<Lock> waiting;
    try (RecordedScripts sent = new RecordedScripts(server)) {
      waiting = locker.acquire("key", OPTIONS.waitAtMost(LIMIT)).toFuture();
      await().until(() -> sent.scripts() > 1);
    }

    server.kill();
    connects.set(0);
    await().until(() -> connects.get() > 1);
    clock.skip(LIMIT);

    assertThat(failure(waiting)).isInstanceOf(LockNotAcquiredException.class);
  }
}
