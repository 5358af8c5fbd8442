// SPDX-License-Identifier: Apache-2.0
package io.monolock.blocking;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.monolock.LockLostException;
import io.monolock.LockObserver;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReadWriteLock;
import org.junit.jupiter.api.Test;
import reactor.core.Disposable;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;
import reactor.test.publisher.PublisherProbe;
import reactor.test.scheduler.VirtualTimeScheduler;
import reactor.util.retry.Retry;

// These tests check unbalanced and failing calls, which a try-finally block would hide.
@SuppressWarnings("LockNotBeforeTry")
class StandardLockTest {

  private static final Duration TTL = Duration.ofSeconds(30);
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  private final VirtualTimeScheduler time = VirtualTimeScheduler.create();
  private final LockStore store = InMemoryLockStore.create(time);
  private final ReactiveLocker locker =
      ReactiveLocker.builder(store).timer(time).publishOn(Schedulers.immediate()).build();
  private final BlockingLocker blocking = BlockingLocker.of(locker);
  private final Lock lock = blocking.asLock("a");
  private final ReadWriteLock readWrite = blocking.asReadWriteLock("a");
  private Thread otherThread;

  private boolean isHeld() {
    return store.inspect("a").blockOptional().isPresent();
  }

  private <T> FutureTask<T> runInOtherThread(Callable<T> call) {
    FutureTask<T> result = new FutureTask<>(call);
    otherThread = new Thread(result);
    otherThread.setDaemon(true);
    otherThread.start();
    return result;
  }

  private <T> FutureTask<T> startWaiter(Callable<T> call) {
    FutureTask<T> result = runInOtherThread(call);
    awaitWaiting();
    return result;
  }

  private void awaitWaiting() {
    await()
        .atMost(TIMEOUT)
        .until(
            () -> !otherThread.isInterrupted() && otherThread.getState() == Thread.State.WAITING);
  }

  @Test
  void lockIsReentrantAcrossViewsAndRefreshedUntilLastUnlock() {
    lock.lock();
    assertThat(BlockingLocker.of(locker).asLock("a").tryLock()).isTrue();
    time.advanceTimeBy(TTL.multipliedBy(10));

    lock.unlock();
    assertThat(isHeld()).isTrue();
    blocking.asLock("a").unlock();

    assertThat(isHeld()).isFalse();
    assertThat(ThreadHolds.find(new ThreadHolds.Key(locker, "a"))).isNull();
    assertThatThrownBy(lock::unlock).isInstanceOf(IllegalMonitorStateException.class);
  }

  @Test
  void otherThreadCanNeitherLockNorUnlock() throws Exception {
    lock.lock();
    assertThat(runInOtherThread(lock::tryLock).get()).isFalse();
    assertThatThrownBy(runInOtherThread(Executors.callable(lock::unlock))::get)
        .hasCauseInstanceOf(IllegalMonitorStateException.class);
    assertThat(isHeld()).isTrue();
  }

  @Test
  void lostLockCannotBeReenteredUntilUnlocked() throws Exception {
    lock.lock();
    store.forceRelease("a").block();
    time.advanceTimeBy(TTL);

    assertThat(lock.tryLock()).isFalse();
    assertThat(lock.tryLock(1, TimeUnit.HOURS)).isFalse();
    assertThatThrownBy(lock::lock).isInstanceOf(LockLostException.class);
    assertThatThrownBy(lock::unlock).isInstanceOf(LockLostException.class);
    assertThat(lock.tryLock()).isTrue();
  }

  @Test
  void reentrantTryLockDetectsLossBeforeNextRefresh() {
    lock.lock();
    store.forceRelease("a").block();

    assertThat(lock.tryLock()).isFalse();
    assertThatThrownBy(lock::unlock).isInstanceOf(LockLostException.class);
  }

  @Test
  void reentrantTryLockDoesNotExtendLock() {
    Lock fixed = blocking.asLock("a", LockOptions.of(TTL).autoRefresh(false));
    for (int i = 0; i < 29; i++) {
      assertThat(fixed.tryLock()).isTrue();
      time.advanceTimeBy(Duration.ofSeconds(1));
    }

    time.advanceTimeBy(Duration.ofMillis(1_001));

    assertThat(isHeld()).isFalse();
  }

  private Lock lockWhoseExtensionsReturn(Mono<Boolean> reply) {
    return lockerWhoseExtensionsReturn(reply).asLock("a");
  }

  private BlockingLocker lockerWhoseExtensionsReturn(Mono<Boolean> reply) {
    return BlockingLocker.of(
        ReactiveLocker.builder(withExtendReply(store, reply))
            .timer(time)
            .publishOn(Schedulers.immediate())
            .build());
  }

  private static LockStore withExtendReply(LockStore delegate, Mono<Boolean> reply) {
    return new DelegatingLockStore(delegate) {
      @Override
      public LockStore in(Mode mode) {
        return withExtendReply(delegate.in(mode), reply);
      }

      @Override
      public Mono<Boolean> extend(ExtendRequest request) {
        return reply;
      }
    };
  }

  @Test
  void validLockIsReenteredDuringOutage() {
    Lock held =
        lockWhoseExtensionsReturn(
            Mono.error(new StoreFailure(StoreProblem.Reason.UNAVAILABLE, true, "down", null)));
    held.lock();

    assertThat(held.tryLock()).isTrue();
  }

  /** The locker's clock is stopped, so only the call's timeout can end the wait. */
  @Test
  void timedReentryReturnsWhenStoreDoesNotReply() {
    Lock held = lockWhoseExtensionsReturn(Mono.never());

    FutureTask<Boolean> result =
        runInOtherThread(() -> held.tryLock() && held.tryLock(10, TimeUnit.MILLISECONDS));

    assertThat(result).succeedsWithin(Duration.ofSeconds(20)).isEqualTo(true);
  }

  @Test
  void timedReentryCanBeInterrupted() {
    Lock held = lockWhoseExtensionsReturn(Mono.never());
    FutureTask<Boolean> result =
        startWaiter(() -> held.tryLock() && held.tryLock(1, TimeUnit.HOURS));

    otherThread.interrupt();

    assertThat(result)
        .failsWithin(Duration.ofSeconds(20))
        .withThrowableThat()
        .withCauseInstanceOf(InterruptedException.class);
  }

  @Test
  void lockIgnoresWaitLimitsAndInterrupts() throws Exception {
    Lock limitedWait =
        blocking.asLock("a", LockOptions.of(TTL).retry(Retry.max(0)).waitAtMost(TTL));
    lock.lock();
    FutureTask<Boolean> waiter =
        startWaiter(
            () -> {
              limitedWait.lock();
              return Thread.interrupted();
            });

    otherThread.interrupt();
    awaitWaiting();
    time.advanceTimeBy(TTL.multipliedBy(3));
    assertThat(waiter).isNotDone();
    lock.unlock();
    time.advanceTimeBy(Duration.ofSeconds(1)); // The locker first yields to other processes.

    assertThat(waiter.get()).as("interrupt status").isTrue();
    assertThat(isHeld()).isTrue();
  }

  @Test
  void timedTryLockWaitsForItsOwnTimeout() throws Exception {
    lock.lock();
    FutureTask<Boolean> waiter = startWaiter(() -> lock.tryLock(60, TimeUnit.SECONDS));

    time.advanceTimeBy(Duration.ofSeconds(59));
    assertThat(locker.activity()).hasSize(2);
    time.advanceTimeBy(Duration.ofSeconds(2));

    assertThat(waiter.get()).isFalse();
  }

  @Test
  void interruptEndsInterruptibleWaitAndLeavesNoKey() {
    lock.lock();
    FutureTask<Boolean> waiter =
        startWaiter(
            () -> {
              assertThatThrownBy(lock::lockInterruptibly).isInstanceOf(InterruptedException.class);
              return Thread.interrupted();
            });

    otherThread.interrupt();

    assertThat(waiter).succeedsWithin(TIMEOUT).isEqualTo(false);
    lock.unlock();
    assertThat(isHeld()).isFalse();
  }

  @Test
  void untimedTryLockIgnoresAndKeepsInterruptStatus() {
    Thread.currentThread().interrupt();
    boolean locked = lock.tryLock();
    assertThat(Thread.interrupted()).isTrue();
    assertThat(locked).isTrue();
  }

  @Test
  void readersShareKeyAndCannotUpgrade() throws Exception {
    readWrite.readLock().lock();

    assertThat(runInOtherThread(readWrite.readLock()::tryLock).get()).isTrue();
    assertThat(runInOtherThread(readWrite.writeLock()::tryLock).get()).isFalse();
    assertThat(readWrite.writeLock().tryLock()).isFalse();
    assertThatThrownBy(readWrite.writeLock()::lock).isInstanceOf(IllegalStateException.class);
    assertThatThrownBy(readWrite.writeLock()::unlock)
        .isInstanceOf(IllegalMonitorStateException.class);
  }

  @Test
  void upgradeAttemptIsRefusedWithoutOwnershipCheck() throws Exception {
    PublisherProbe<Boolean> extension = PublisherProbe.of(Mono.just(true));
    ReadWriteLock locks = lockerWhoseExtensionsReturn(extension.mono()).asReadWriteLock("a");
    locks.readLock().lock();

    assertThat(locks.writeLock().tryLock()).isFalse();
    assertThat(locks.writeLock().tryLock(1, TimeUnit.SECONDS)).isFalse();

    extension.assertWasNotSubscribed();
  }

  @Test
  void writerThatAlsoReadsKeepsKeyUntilBothAreUnlocked() {
    readWrite.writeLock().lock();
    readWrite.readLock().lock();

    readWrite.writeLock().unlock();
    assertThat(isHeld()).isTrue();
    readWrite.readLock().unlock();
    assertThat(isHeld()).isFalse();
  }

  @Test
  void invalidArgumentsAreRejectedEagerly() {
    LockOptions withToken = LockOptions.of(TTL).token("t".repeat(22));
    assertThatThrownBy(() -> blocking.asLock("a", withToken))
        .hasMessageContaining("Remove the token");
    assertThatThrownBy(() -> blocking.asLock("")).isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(lock::newCondition).isInstanceOf(UnsupportedOperationException.class);
  }

  @Test
  void permitsAreReenteredOnlyUpToTheirWeight() {
    LockOptions two = LockOptions.of(TTL).permits(5).weight(2);
    blocking.asLock("a", two).lock();

    assertThat(blocking.asLock("a", two.weight(1)).tryLock()).isTrue();
    assertThat(blocking.asLock("a", two.weight(3)).tryLock()).isFalse();
    assertThat(blocking.asReadWriteLock("b", two).writeLock().tryLock()).isTrue();
  }

  @Test
  void lossIsReportedByLastUnlock() {
    lock.lock();
    lock.lock();
    store.forceRelease("a").block();
    time.advanceTimeBy(TTL);

    lock.unlock();
    assertThat(lock.tryLock()).isFalse();
    assertThatThrownBy(lock::unlock).isInstanceOf(LockLostException.class);
    assertThat(lock.tryLock()).isTrue();
  }

  @Test
  void tryLockFailsDuringOutageWhileLockRetries() throws Exception {
    AtomicBoolean down = new AtomicBoolean(true);
    LockStore flaky =
        new DelegatingLockStore(store) {
          @Override
          public Mono<Grant> acquire(AcquireRequest request) {
            return down.get()
                ? Mono.error(new StoreFailure(StoreProblem.Reason.UNAVAILABLE, true, "down", null))
                : super.acquire(request);
          }
        };
    Lock onFlaky =
        BlockingLocker.of(
                ReactiveLocker.builder(flaky).timer(time).publishOn(Schedulers.immediate()).build())
            .asLock("a");
    assertThatThrownBy(onFlaky::tryLock).isInstanceOf(LockStoreException.class);

    FutureTask<Object> waiter = startWaiter(Executors.callable(onFlaky::lock));
    time.advanceTimeBy(Duration.ofMinutes(1));
    down.set(false);
    time.advanceTimeBy(Duration.ofSeconds(2));

    waiter.get();
    assertThat(isHeld()).isTrue();
  }

  @Test
  void freeKeyIsAcquiredEvenIfTimeoutIsShorterThanRoundTrip() throws Exception {
    LockStore slow =
        new DelegatingLockStore(InMemoryLockStore.create()) {
          @Override
          public Mono<Grant> acquire(AcquireRequest request) {
            return super.acquire(request).delayElement(Duration.ofMillis(100));
          }
        };
    ReactiveLocker distant = ReactiveLocker.builder(slow).commandTimeout(TIMEOUT).build();
    try {
      assertThat(BlockingLocker.of(distant).asLock("a").tryLock(1, TimeUnit.MILLISECONDS)).isTrue();
    } finally {
      distant.close().block(TIMEOUT);
    }
  }

  @Test
  void lockOutlastsAnOverloadedLocker() throws Exception {
    AtomicInteger refusals = new AtomicInteger();
    LockObserver counting =
        new LockObserver() {
          @Override
          public void notAcquired(
              long id, Set<String> keys, Duration waited, int attempts, Throwable reason) {
            refusals.incrementAndGet();
          }
        };
    ReactiveLocker limited =
        ReactiveLocker.builder(store).timer(time).maxWaiters(1).observer(counting).build();
    assertThat(locker.acquire("hot").block(TIMEOUT)).isNotNull();
    Disposable waiter = limited.acquire("hot").subscribe();
    Lock view = BlockingLocker.of(limited).asLock("a");
    FutureTask<Boolean> caller =
        runInOtherThread(
            () -> {
              view.lock();
              boolean wasHeld = isHeld();
              view.unlock();
              return wasHeld;
            });
    await().until(() -> refusals.get() > 1 || caller.isDone());

    waiter.dispose();

    assertThat(caller.get()).isTrue();
  }
}
