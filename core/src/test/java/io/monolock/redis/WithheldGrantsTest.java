// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.Lockers.LIMIT;
import static io.monolock.redis.Lockers.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisURI;
import io.monolock.Lock;
import io.monolock.LockActivity;
import io.monolock.LockLostException;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;
import reactor.util.retry.Retry;

/** With default settings, nothing is granted while a lock that Redis has lost may still be held. */
class WithheldGrantsTest {

  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofHours(1)).waitAtMost(LIMIT);

  @RegisterExtension final Lockers lockers = new Lockers();

  private final RedisServer server = lockers.closing(RedisServer.start());

  private static void assertWithheld(Mono<?> call, String message) {
    assertThatExceptionOfType(LockStoreException.class)
        .isThrownBy(() -> get(call))
        .withMessageContaining(message)
        .matches(e -> e.reason() == Reason.NOT_DURABLE && e.isTransient());
  }

  private void allowEvictions() {
    server.configure("maxmemory-policy", "volatile-ttl");
    server.configure("maxmemory", "100mb");
  }

  /** Evicts all keys with a TTL, and leaves room for new ones. */
  private void evict() {
    server.configure("maxmemory", "1");
    await().atMost(LIMIT).until(() -> server.commandAsLong("DBSIZE") == 0);
    server.configure("maxmemory", "100mb");
  }

  @Test
  void evictedLockIsNotGrantedAgainAndNoKeyIsLeft() {
    allowEvictions();
    ReactiveLocker other = lockers.on(server.uri());
    get(lockers.on(server.uri()).acquire("key", OPTIONS));
    assertThat(get(other.tryAcquire("key", OPTIONS))).isNull();

    evict();

    for (LockOptions options : List.of(OPTIONS.token("Alice-Alice-Alice-Alic"), OPTIONS)) {
      assertWithheld(other.tryAcquire("key", options), "monolock.allow-eviction=true");
      await().atMost(LIMIT).until(() -> server.commandAsLong("EXISTS", "key") == 0);
    }
  }

  @Test
  void concurrentReadersAreWithheldAndLeaveNoKey() {
    allowEvictions();
    ReactiveLocker locker = lockers.on(server.uri());
    get(locker.acquire("key", OPTIONS.shared(true)));
    evict();

    Flux<Lock> readers =
        Flux.range(0, 50)
            .map(i -> OPTIONS.shared(true).token("%022d".formatted(i)))
            .flatMap(options -> locker.tryAcquire("other", options).onErrorComplete());

    assertThat(get(readers.count())).isZero();
    await().atMost(LIMIT).until(() -> server.commandAsLong("EXISTS", "other") == 0);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void holderLearnsOfEvictionAndItsWaiterIsServedOnceThePolicyIsCorrected(boolean isKnown) {
    allowEvictions();
    ReactiveLocker locker = lockers.on(server.uri());
    LockOptions fenced = OPTIONS.fenced(true);
    Sinks.One<String> work = Sinks.one();
    CompletableFuture<String> holder = locker.withLock("key", fenced, work.asMono()).toFuture();
    await().atMost(LIMIT).until(() -> work.currentSubscriberCount() == 1);
    CompletableFuture<Lock> waiter =
        locker
            .acquire("key", fenced.retry(Retry.fixedDelay(Long.MAX_VALUE, Duration.ofMillis(50))))
            .toFuture();
    await()
        .atMost(LIMIT)
        .until(
            () ->
                locker.activity().stream()
                    .anyMatch(any -> any.state() == LockActivity.State.WAITING));
    evict();
    if (isKnown) {
      assertWithheld(locker.tryAcquire("other", OPTIONS), "evicting");
    }

    work.tryEmitValue("done");

    assertThat(holder)
        .failsWithin(LIMIT)
        .withThrowableThat()
        .withCauseInstanceOf(LockLostException.class);
    assertThat(waiter).isNotDone();
    server.configure("maxmemory-policy", "noeviction");
    assertThat(waiter).succeedsWithin(LIMIT);
  }

  @Test
  void evictionCanBeAllowed() {
    allowEvictions();
    ReactiveLocker locker =
        lockers.over(
            RedisLockStore.builder(lockers.client(), RedisURI.create(server.uri()))
                .allowEviction(true)
                .build());
    get(locker.acquire("key", OPTIONS));

    evict();

    assertThat(get(locker.tryAcquire("other", OPTIONS))).isNotNull();
  }

  @Test
  @Tag("thorough")
  void waiterGetsLockAfterRestartOnlyOnceItsHolderHasNoticed() {
    Lock held = get(lockers.on(server.uri()).acquire("key", OPTIONS));
    ReactiveLocker other = lockers.on(server.uri());
    assertThat(get(other.tryAcquire("key", OPTIONS))).isNull();
    server.kill();
    CompletableFuture<Boolean> overlaps =
        other.withLock("key", OPTIONS, Mono.fromSupplier(held::isValid)).toFuture();
    // The holder's checks back off during an outage.
    get(Mono.delay(Duration.ofMillis(2_200)));

    server.restartEmpty();

    assertThat(overlaps).succeedsWithin(LIMIT).isEqualTo(false);
  }

  @Test
  @Tag("thorough")
  void singleAttemptAfterRestartFailsUnlessItWaitsForTheStore() {
    ReactiveLocker locker = lockers.on(server.uri());
    get(locker.withLock("key", OPTIONS, Mono.empty()));
    server.kill();
    server.restartEmpty();

    assertWithheld(locker.tryAcquire("key", OPTIONS), "has just restarted");

    assertThat(server.commandAsLong("DBSIZE")).isZero();
    assertThat(get(locker.tryAcquire("key", OPTIONS.waitForStore(LIMIT)))).isNotNull();
  }

  @Test
  void resetConnectionToYoungServerIsNoRestart() {
    ReactiveLocker locker = lockers.on(server.uri());
    get(locker.withLock("key", OPTIONS, Mono.empty()));

    server.command("CLIENT", "KILL", "TYPE", "normal");

    assertThat(get(locker.tryAcquire("key", OPTIONS))).isNotNull();
  }
}
