// SPDX-License-Identifier: Apache-2.0
package io.monolock.integration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.store.LockStore;
import java.time.Duration;
import java.util.ArrayList;
import java.util.ConcurrentModificationException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.springframework.dao.CannotAcquireLockException;
import org.springframework.integration.aggregator.AggregatingMessageHandler;
import org.springframework.integration.aggregator.DefaultAggregatingMessageGroupProcessor;
import org.springframework.integration.channel.QueueChannel;
import org.springframework.integration.leader.Context;
import org.springframework.integration.leader.DefaultCandidate;
import org.springframework.integration.store.SimpleMessageStore;
import org.springframework.integration.support.MessageBuilder;
import org.springframework.integration.support.leader.LockRegistryLeaderInitiator;
import org.springframework.integration.support.locks.DistributedLock;
import reactor.core.scheduler.Schedulers;
import reactor.test.scheduler.VirtualTimeScheduler;

// These tests check unbalanced and failing calls, which a try-finally block would hide.
@SuppressWarnings("LockNotBeforeTry")
class MonolockLockRegistryTest {

  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final Duration TTL = Duration.ofHours(1);

  private final VirtualTimeScheduler time = VirtualTimeScheduler.create();
  private final LockStore store = InMemoryLockStore.create(time);
  private final ReactiveLocker locker = locker();
  private final MonolockLockRegistry registry = new MonolockLockRegistry(locker, "orders");

  private ReactiveLocker locker() {
    return ReactiveLocker.builder(store)
        .defaults(LockOptions.of(TTL))
        .timer(time)
        .publishOn(Schedulers.immediate())
        .build();
  }

  private void loseLock(String key) {
    assertThat(store.forceRelease(key).block()).isTrue();
    time.advanceTimeBy(TTL);
  }

  @Test
  void lockOutlastsDefaultMaxHoldAndCanBeObtainedAgainToUnlock() {
    registry.obtain("42").lock();
    time.advanceTimeBy(Duration.ofDays(3));
    assertThat(store.inspect("orders:42").blockOptional()).isPresent();

    registry.obtain("42").unlock();
    assertThat(store.inspect("orders:42").blockOptional()).isEmpty();
  }

  @Test
  void exceptionTypesMatchRedisLockRegistry() {
    Lock lock = registry.obtain("42");
    assertThatThrownBy(lock::unlock).isExactlyInstanceOf(IllegalStateException.class);
    assertThatThrownBy(() -> registry.obtain(42)).hasMessageContaining("java.lang.Integer");

    lock.lock();
    loseLock("orders:42");
    assertThatThrownBy(lock::unlock).isInstanceOf(ConcurrentModificationException.class);

    lock.lock();
    loseLock("orders:42");
    assertThat(lock.tryLock()).isFalse();
    assertThatThrownBy(lock::unlock).isInstanceOf(ConcurrentModificationException.class);

    locker.close().block();
    assertThatThrownBy(lock::tryLock).isInstanceOf(CannotAcquireLockException.class);
  }

  @Test
  void lossIsReportedOncePerHoldThroughAnyLockObject() {
    registry.obtain("42").lock();
    registry.obtain("42").lock();
    loseLock("orders:42");
    assertThat(registry.obtain("42").tryLock()).isFalse();

    assertThatThrownBy(registry.obtain("43")::unlock)
        .isExactlyInstanceOf(IllegalStateException.class);
    assertThatThrownBy(registry.obtain("42")::unlock)
        .isInstanceOf(ConcurrentModificationException.class);
    assertThatThrownBy(registry.obtain("42")::unlock)
        .isInstanceOf(ConcurrentModificationException.class);
    assertThatThrownBy(registry.obtain("42")::unlock)
        .isExactlyInstanceOf(IllegalStateException.class);
  }

  @Test
  void locksForSameKeyAreEqual() {
    assertThat(registry.obtain("42"))
        .isEqualTo(registry.obtain("42"))
        .hasSameHashCodeAs(registry.obtain("42"))
        .isNotEqualTo(registry.obtain("43"))
        .isNotEqualTo(new MonolockLockRegistry(locker(), "orders").obtain("42"));
  }

  @Test
  void onlyBuiltInTtlIsRaisedToOneMinute() {
    ReactiveLocker unconfigured =
        ReactiveLocker.builder(store).timer(time).publishOn(Schedulers.immediate()).build();
    new MonolockLockRegistry(unconfigured, "default").obtain("42").lock();
    new MonolockLockRegistry(unconfigured, "own", Duration.ofSeconds(30)).obtain("42").lock();
    registry.obtain("42").lock();

    assertThat(store.inspect("default:42").block().remaining()).contains(Duration.ofMinutes(1));
    assertThat(store.inspect("own:42").block().remaining()).contains(Duration.ofSeconds(30));
    assertThat(store.inspect("orders:42").block().remaining()).contains(TTL);
  }

  @Test
  void expiredPerCallTtlFreesKeyButBlocksLocalThreadsUntilUnlock() {
    DistributedLock lock = (DistributedLock) registry.obtain("42");
    lock.lock(Duration.ofSeconds(5));
    time.advanceTimeBy(Duration.ofSeconds(6));

    assertThat(CompletableFuture.supplyAsync(lock::tryLock).join()).isFalse();
    assertThat(store.inspect("orders:42").blockOptional()).isEmpty();
    assertThatThrownBy(lock::unlock).isInstanceOf(ConcurrentModificationException.class);
    assertThat(CompletableFuture.supplyAsync(lock::tryLock).join()).isTrue();
  }

  @Test
  void terminatedHolderThreadDoesNotBlockLocalThreads() throws Exception {
    DistributedLock lock = (DistributedLock) registry.obtain("42");
    Thread holder = new Thread(() -> lock.lock(Duration.ofSeconds(5)));
    holder.start();
    holder.join();
    time.advanceTimeBy(Duration.ofSeconds(6));

    assertThat(lock.tryLock()).isTrue();
  }

  @Test
  void oldestExpiredLockIsEvictedAtCapacity() {
    DistributedLock lock = (DistributedLock) registry.obtain("42");
    lock.lock(Duration.ofSeconds(5));
    time.advanceTimeBy(Duration.ofSeconds(6));
    List<Lock> others =
        Stream.<Lock>generate(ReentrantLock::new).limit(LocalOwner.CAPACITY).toList();

    others.subList(1, others.size()).forEach(LocalOwner::tryEnter);
    assertThat(CompletableFuture.supplyAsync(lock::tryLock).join()).isFalse();
    assertThat(LocalOwner.tryEnter(others.get(0))).isNull();
    assertThat(CompletableFuture.supplyAsync(lock::tryLock).join()).isTrue();
    others.forEach(LocalOwner::exit);
  }

  @Test
  void leaderIsRevokedAfterLossAndElectedAgain() {
    List<String> events = new CopyOnWriteArrayList<>();
    LockRegistryLeaderInitiator initiator =
        new LockRegistryLeaderInitiator(
            registry,
            new DefaultCandidate("node", "leader") {
              @Override
              public void onGranted(Context context) {
                events.add("granted");
              }

              @Override
              public void onRevoked(Context context) {
                events.add("revoked");
              }
            });
    initiator.setHeartBeatMillis(5);
    initiator.start();
    try {
      await().atMost(TIMEOUT).until(() -> !events.isEmpty());
      loseLock("orders:leader");
      await().atMost(TIMEOUT).until(() -> events.size() >= 3);
      assertThat(events).containsExactly("granted", "revoked", "granted");
    } finally {
      initiator.stop();
    }
    await().atMost(TIMEOUT).until(() -> store.inspect("orders:leader").blockOptional().isEmpty());
  }

  @Test
  void aggregatorsOfTwoInstancesReleaseEachGroupOnce() {
    SimpleMessageStore messages = new SimpleMessageStore();
    QueueChannel output = new QueueChannel();
    List<AggregatingMessageHandler> instances = new ArrayList<>();
    for (ReactiveLocker each : List.of(locker, locker())) {
      var handler =
          new AggregatingMessageHandler(new DefaultAggregatingMessageGroupProcessor(), messages);
      handler.setLockRegistry(new MonolockLockRegistry(each, "orders"));
      handler.setOutputChannel(output);
      handler.setReleaseStrategy(
          group -> {
            assertThat(each.list("orders:").collectList().block()).isNotEmpty();
            return group.size() == 20;
          });
      instances.add(handler);
    }

    CompletableFuture<?>[] senders =
        instances.stream()
            .map(handler -> CompletableFuture.runAsync(() -> send(handler)))
            .toArray(CompletableFuture<?>[]::new);
    await()
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofMillis(5))
        .until(
            () -> {
              time.advanceTimeBy(Duration.ofSeconds(1));
              return CompletableFuture.allOf(senders).isDone();
            });

    assertThat(CompletableFuture.allOf(senders)).isCompleted();
    assertThat(output.clear())
        .hasSize(3)
        .allSatisfy(group -> assertThat((List<?>) group.getPayload()).hasSize(20));
  }

  private static void send(AggregatingMessageHandler handler) {
    for (int i = 0; i < 30; i++) {
      handler.handleMessage(
          MessageBuilder.withPayload(i).setCorrelationId("group" + i % 3).build());
    }
  }
}
