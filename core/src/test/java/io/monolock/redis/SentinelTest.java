// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.monolock.Lock;
import io.monolock.LockActivity;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.test.DroppedSignals;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisSentinels;
import io.monolock.test.ServerNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;
import reactor.util.retry.Retry;

/** Locks on a primary discovered through Sentinel, across failovers. */
@ExtendWith({RedisExtension.class, DroppedSignals.class})
class SentinelTest {

  private static final Duration LIMIT = Duration.ofSeconds(60);
  private static final String KEY = "order:42";

  /** Longer than {@code waitAtMost}, so a waiter is served only if a release wakes it. */
  private static final Duration TTL = Duration.ofMinutes(5);

  private static final LockOptions OPTIONS = LockOptions.of(TTL).waitAtMost(Duration.ofSeconds(50));

  private final RedisSentinels sentinels;
  private final List<ReactiveLocker> lockers = new ArrayList<>();
  private RedisClient client;
  private ReactiveLocker locker;
  private ReactiveLocker other;

  SentinelTest(RedisSentinels sentinels) {
    this.sentinels = sentinels;
  }

  @BeforeEach
  void openLockers() {
    FailureDetection.FAST.applyTo(sentinels);
    client = RedisClient.create();
    locker = locker();
    other = locker();
  }

  @AfterEach
  void closeAll() {
    lockers.forEach(each -> each.close().block(LIMIT));
    client.shutdown(Duration.ZERO, Duration.ofSeconds(2));
  }

  private ReactiveLocker locker() {
    ReactiveLocker created = ReactiveLocker.create(store());
    lockers.add(created);
    return created;
  }

  private RedisLockStore store() {
    return RedisLockStore.create(client, RedisURI.create(sentinels.uri()));
  }

  private static <T> T get(Mono<T> mono) {
    return mono.block(LIMIT);
  }

  private static Lock awaitGrant(CompletableFuture<Lock> waiter) throws Exception {
    return waiter.get(LIMIT.toSeconds(), TimeUnit.SECONDS);
  }

  private Lock replicatedLock() {
    Lock lock = get(locker.acquire(KEY, OPTIONS));
    awaitReplicated();
    return lock;
  }

  /** Starts a waiter that never polls, so only a wake-up can serve it. */
  private CompletableFuture<Lock> startWaiterWithoutPolling() {
    CompletableFuture<Lock> waiter =
        startWaiter(OPTIONS.retry(Retry.fixedDelay(Long.MAX_VALUE, Duration.ofHours(1))));
    Lockers.awaitTrackingClient(sentinels.master().server());
    return waiter;
  }

  private CompletableFuture<Lock> startWaiter(LockOptions options) {
    CompletableFuture<Lock> waiter = other.acquire(KEY, options).toFuture();
    await()
        .atMost(LIMIT)
        .until(
            () ->
                other.activity().stream()
                    .anyMatch(one -> one.state() == LockActivity.State.WAITING));
    return waiter;
  }

  private void assertStillHeldThenHandOff(Lock lock, CompletableFuture<Lock> waiter)
      throws Exception {
    await()
        .ignoreExceptions()
        .atMost(LIMIT)
        .untilAsserted(() -> assertThat(get(lock.extend(TTL).thenReturn(true))).isTrue());
    assertThat(waiter).isNotDone();
    assertThat(lock.isValid()).isTrue();
    assertThat(get(other.tryAcquire(KEY, OPTIONS).onErrorComplete())).isNull();
    assertThat(get(lock.release())).isTrue();
    assertThat(awaitGrant(waiter).isValid()).isTrue();
    // The first reply may be lost on a connection that died silently.
    get(awaitGrant(waiter).release().onErrorComplete());
    await()
        .atMost(LIMIT)
        .until(() -> sentinels.master().server().commandAsLong("EXISTS", KEY) == 0);
  }

  @Test
  @Tag("thorough")
  void lockSurvivesKilledPrimaryAndWaiterIsWoken() throws Exception {
    Lock lock = replicatedLock();
    CompletableFuture<Lock> waiter = startWaiterWithoutPolling();

    ServerNode former = sentinels.killMaster();
    sentinels.awaitNewMaster(former);

    assertStillHeldThenHandOff(lock, waiter);
    sentinels.restart(former);
  }

  @Test
  @Tag("thorough")
  void lockSurvivesManualFailoverAndWaiterIsWoken() throws Exception {
    Lock lock = replicatedLock();
    CompletableFuture<Lock> waiter = startWaiterWithoutPolling();

    sentinels.failOver();

    assertStillHeldThenHandOff(lock, waiter);
  }

  @Test
  @Tag("thorough")
  void lockSurvivesHangingPrimaryThatLaterResumes() throws Exception {
    Lock lock = replicatedLock();
    CompletableFuture<Lock> waiter = startWaiter(OPTIONS);

    ServerNode former = sentinels.master();
    former.server().pause();
    sentinels.awaitNewMaster(former);

    assertStillHeldThenHandOff(lock, waiter);
    former.server().resume();
    sentinels.awaitSettled();
    assertThat(get(get(locker.acquire(KEY, OPTIONS)).release())).isTrue();
  }

  @Test
  @Tag("thorough")
  void callsDuringFailoverAreServedByNewPrimary() {
    get(get(locker.acquire(KEY, OPTIONS)).release());
    ServerNode former = sentinels.killMaster();

    List<Boolean> released =
        Flux.range(0, 50)
            .flatMap(i -> locker.acquire("key:" + i, OPTIONS).flatMap(Lock::release))
            .collectList()
            .block(LIMIT);

    assertThat(released).hasSize(50).doesNotContain(false);
    // Commands in doubt cause repeated releases.
    await().atMost(LIMIT).until(() -> locker.activity().isEmpty());
    sentinels.restart(former);
  }

  @Test
  @Tag("thorough")
  void bodyResultIsEmittedDespiteFailover() {
    Mono<String> work =
        locker.withLock(
            KEY,
            OPTIONS,
            lock ->
                Mono.fromRunnable(
                        () -> {
                          awaitReplicated();
                          sentinels.failOver();
                        })
                    .subscribeOn(Schedulers.boundedElastic())
                    .thenReturn("done"));

    assertThat(get(work)).isEqualTo("done");
    assertThat(get(get(other.acquire(KEY, OPTIONS)).release())).isTrue();
  }

  private void awaitReplicated() {
    await()
        .atMost(LIMIT)
        .until(
            () ->
                sentinels.replicas().stream()
                    .allMatch(node -> node.server().commandAsLong("EXISTS", KEY) == 1));
  }

  @Test
  void hangingSentinelIsSkipped() {
    FailureDetection.SLOW.applyTo(sentinels);
    ServerNode hung = sentinels.sentinels().get(0);
    hung.server().pause();

    Lock lock = get(locker().acquire(KEY, OPTIONS));

    assertThat(lock.isValid()).isTrue();
    hung.server().resume();
    sentinels.awaitSettled();
    assertThat(get(lock.release())).isTrue();
  }

  @Test
  void healthNamesTheTopology() {
    FailureDetection.SLOW.applyTo(sentinels);
    RedisLockStore store = store();

    get(store.warmUp());
    assertThat(get(store.health()).topology()).isEqualTo("sentinel");

    get(store.close());
  }
}
