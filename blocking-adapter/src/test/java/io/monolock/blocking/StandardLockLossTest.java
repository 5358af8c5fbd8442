// SPDX-License-Identifier: Apache-2.0
package io.monolock.blocking;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.LockLostException;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;
import reactor.test.scheduler.VirtualTimeScheduler;

// These tests check unbalanced and failing calls, which a try-finally block would hide.
@SuppressWarnings("LockNotBeforeTry")
class StandardLockLossTest {

  private static final Duration TTL = Duration.ofSeconds(30);
  private static final LockOptions FIXED = LockOptions.of(TTL).autoRefresh(false);

  private final VirtualTimeScheduler time = VirtualTimeScheduler.create();
  private final LockStore memory = InMemoryLockStore.create(time);
  private final AtomicInteger failingChecks = new AtomicInteger();
  private volatile boolean failureIsTransient = true;
  private final ReactiveLocker locker =
      ReactiveLocker.builder(withFailingChecks(memory))
          .timer(time)
          .publishOn(Schedulers.immediate())
          .build();
  private final BlockingLocker blocking = BlockingLocker.of(locker);
  private final Lock lock = blocking.asLock("a");
  private final Lock fixed = blocking.asLock("a", FIXED);

  private LockStore withFailingChecks(LockStore healthy) {
    return new DelegatingLockStore(healthy) {
      @Override
      public Mono<Duration> remaining(LockKeys keys, String token) {
        return failingChecks.getAndDecrement() > 0
            ? Mono.error(
                new StoreFailure(StoreProblem.Reason.UNAVAILABLE, failureIsTransient, "down", null))
            : super.remaining(keys, token);
      }
    };
  }

  private boolean isInStore() {
    return memory.inspect("a").blockOptional().isPresent();
  }

  private void lockAndLose() {
    lock.lock();
    memory.forceRelease("a").block();
  }

  @Test
  void unlockReportsLossWithoutLocalHandoff() {
    lock.lock();
    var queued = locker.acquire("a", locker.defaults().finishOnCancel(true)).toFuture();
    memory.forceRelease("a").block();
    assertThatThrownBy(lock::unlock).isInstanceOf(LockLostException.class);
    time.advanceTimeBy(Duration.ofSeconds(2));

    assertThat(queued).isCompleted();
    assertThat(isInStore()).isTrue();
  }

  @Test
  void unlockRetriesThroughOutageToReportLoss() {
    lockAndLose();
    failingChecks.set(3);
    assertThatThrownBy(lock::unlock).isInstanceOf(LockLostException.class);
  }

  @Test
  void unlockFailsAfterWaitForStoreAndStillReleases() {
    Lock shortWait = blocking.asLock("a", locker.defaults().waitForStore(Duration.ofMillis(1)));
    shortWait.lock();
    failingChecks.set(Integer.MAX_VALUE);

    assertThat(blocking.isHeldByCurrentThread(shortWait)).isTrue();
    assertThatThrownBy(shortWait::unlock).isInstanceOf(LockStoreException.class);
    assertThat(isInStore()).isFalse();
  }

  @Test
  void lockAndUnlockWorkIfStoreRejectsOwnershipCheck() {
    failureIsTransient = false;
    failingChecks.set(Integer.MAX_VALUE);
    lock.lock();
    lock.lock();
    lock.unlock();
    lock.unlock();
    assertThat(isInStore()).isFalse();
  }

  @Test
  void reentrantLockDetectsLossBeforeNextRefresh() {
    lockAndLose();
    assertThatThrownBy(lock::lock).isInstanceOf(LockLostException.class);
  }

  @Test
  void lockIsHeldOnlyByOwningThreadAndInItsMode() {
    assertThat(blocking.isHeldByCurrentThread(lock)).isFalse();
    lock.lock();

    assertThat(blocking.isHeldByCurrentThread(blocking.asLock("a"))).isTrue();
    assertThat(blocking.isHeldByCurrentThread(blocking.asReadWriteLock("a").readLock())).isFalse();
    assertThat(CompletableFuture.supplyAsync(() -> blocking.isHeldByCurrentThread(lock)).join())
        .isFalse();
    assertThatThrownBy(() -> blocking.isHeldByCurrentThread(new ReentrantLock()))
        .hasMessageContaining("ReentrantLock");
  }

  @Test
  void observedLossAllowsRelockingAndIsThrownByOuterUnlock() {
    lockAndLose();
    assertThat(blocking.isHeldByCurrentThread(lock)).isFalse();

    lock.lock();
    assertThat(isInStore()).isTrue();
    lock.unlock();

    assertThatThrownBy(lock::unlock).isInstanceOf(LockLostException.class);
    assertThatThrownBy(lock::unlock).isInstanceOf(IllegalMonitorStateException.class);
  }

  @Test
  void fixedLeaseCanBeLeftToExpire() {
    fixed.lock();
    time.advanceTimeBy(TTL);

    assertThat(fixed.tryLock()).isTrue();
    fixed.unlock();
    assertThat(isInStore()).isFalse();
  }

  @Test
  void expiredLeasesDoNotAccumulate() {
    for (int i = 0; i < 500; i++) {
      blocking.asLock("k" + i, FIXED).lock();
      time.advanceTimeBy(TTL);
    }

    assertThatThrownBy(blocking.asLock("k0")::unlock)
        .isInstanceOf(IllegalMonitorStateException.class);
    assertThatThrownBy(blocking.asLock("k490")::unlock).isInstanceOf(LockLostException.class);
  }

  @Test
  void reentryRestartsFixedLease() throws InterruptedException {
    fixed.lock();
    time.advanceTimeBy(TTL.minusSeconds(5));
    fixed.lock();
    assertThat(memory.inspect("a").block().remaining()).contains(TTL);

    time.advanceTimeBy(TTL.minusSeconds(5));
    assertThat(fixed.tryLock(0, TimeUnit.SECONDS)).isTrue();
    assertThat(memory.inspect("a").block().remaining()).contains(TTL);
  }

  @Test
  void reentryOfFixedLeaseReportsDeletedKeyOnce() {
    fixed.lock();
    memory.forceRelease("a").block();

    assertThat(fixed.tryLock()).isFalse();
    assertThat(fixed.tryLock()).isTrue();
  }

  @Test
  void fixedLeaseIsRefreshedOnlyWhileAutoRefreshViewIsHeld() {
    fixed.lock();
    lock.lock();
    time.advanceTimeBy(TTL.multipliedBy(3));
    assertThat(isInStore()).isTrue();

    lock.unlock();
    time.advanceTimeBy(TTL.plusSeconds(1));
    assertThat(isInStore()).isFalse();
  }
}
