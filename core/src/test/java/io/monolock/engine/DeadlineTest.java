// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.Lock;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.engine.ScriptedStore.StoreOperation;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import reactor.core.Disposable;
import reactor.core.Disposables;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;

class DeadlineTest {

  private static final Duration TTL = Duration.ofSeconds(10);
  private static final Duration VALIDITY = Duration.ofMillis(10_000 - 100 - 2);

  private final VirtualLocker env = new VirtualLocker();

  @Test
  void newLockIsValidForTtlMinusSafetyMargin() {
    Lock lock = env.get(env.locker.acquire("a", TTL));

    assertThat(lock.remaining()).isEqualTo(VALIDITY);
  }

  @Test
  void deadlineCountsFromBeforeCommandIsSent() {
    ScriptedStore.HeldBack held = ScriptedStore.HeldBack.reply();
    env.store.next(StoreOperation.ACQUIRE, held);
    SignalProbe<Lock> probe = env.run(env.locker.acquire("a", TTL));

    env.advanceTime(Duration.ofSeconds(1));
    held.letThrough();
    env.time.advanceTime();

    assertThat(probe.value().remaining()).isEqualTo(VALIDITY.minusSeconds(1));
  }

  @Test
  void lockIsValidUntilExactlyItsDeadline() {
    Lock lock = env.get(env.locker.acquire("a", TTL));

    env.advanceTime(VALIDITY.minusNanos(1));
    assertThat(lock.isValid()).isTrue();
    assertThat(lock.remaining()).isEqualTo(Duration.ofNanos(1));

    env.advanceTime(Duration.ofNanos(1));
    assertThat(lock.isValid()).isFalse();
    assertThat(lock.remaining()).isZero();
  }

  @Test
  void validityDependsOnClockAndNotOnTimerTasks() {
    FrozenTimer timer = new FrozenTimer();
    ReactiveLocker locker =
        ReactiveLocker.builder(InMemoryLockStore.create(timer))
            .timer(timer)
            .publishOn(Schedulers.immediate())
            .build();
    Lock lock = locker.acquire("a", TTL).block();

    timer.now += VALIDITY.toNanos();

    assertThat(lock.isValid()).isFalse();
    assertThat(lock.remaining()).isZero();
  }

  @Test
  void lockIsInvalidAsSoonAsReleaseIsSubscribed() {
    env.store.always(StoreOperation.RELEASE, ScriptedStore.neverReplies());
    Lock lock = env.get(env.locker.acquire("a", TTL));

    var release = lock.release();
    assertThat(lock.isValid()).isTrue();
    env.run(release);

    assertThat(lock.isValid()).isFalse();
    assertThat(lock.remaining()).isZero();
  }

  @Test
  void lostLockHasNoRemainingTime() {
    Lock lock = env.get(env.locker.acquire("a", TTL));
    env.get(env.locker.forceRelease("a"));

    env.run(lock.extend(TTL));

    assertThat(lock.isValid()).isFalse();
    assertThat(lock.remaining()).isZero();
  }

  @Test
  void ttlOfLostLockIsZeroWithoutCommand() {
    Lock lock = env.get(env.locker.acquire("a", TTL));
    env.advanceTime(TTL);

    assertThat(env.get(lock.ttl())).isZero();
    assertThat(env.store.count(StoreOperation.REMAINING)).isZero();
  }

  @Test
  void ttlIsReadFromStore() {
    Lock lock = env.get(env.locker.acquire("a", TTL));
    env.advanceTime(Duration.ofSeconds(3));

    assertThat(env.get(lock.ttl())).isEqualTo(Duration.ofSeconds(7));
  }

  @Test
  void ttlTimesOutIfStoreDoesNotReply() {
    Lock lock = env.get(env.locker.acquire("a", TTL));
    env.store.next(StoreOperation.REMAINING, ScriptedStore.neverReplies());

    SignalProbe<Duration> probe = env.run(lock.ttl());
    env.advanceTime(Duration.ofSeconds(2));

    assertThat(probe.error(LockStoreException.class).reason())
        .isEqualTo(StoreProblem.Reason.TIMEOUT);
  }

  @Test
  void expiredLockIsNotRevivedByConcurrentExtendReply() throws InterruptedException {
    FrozenTimer timer = new FrozenTimer();
    ScriptedStore store = new ScriptedStore(InMemoryLockStore.create(timer));
    ReactiveLocker locker =
        ReactiveLocker.builder(store).timer(timer).publishOn(Schedulers.immediate()).build();
    Lock lock = locker.acquire("a", TTL).block();
    ScriptedStore.HeldBack held = ScriptedStore.HeldBack.reply();
    store.next(StoreOperation.EXTEND, held);
    lock.extend(TTL.multipliedBy(2)).subscribe(nothing -> {}, loss -> {});
    List<Boolean> valid = new ArrayList<>();

    Thread reader = new Thread(() -> valid.add(lock.isValid()));
    timer.afterNextClockRead =
        () -> {
          timer.now += VALIDITY.toNanos();
          reader.start();
          await().until(() -> !reader.isAlive() || reader.getState() == Thread.State.BLOCKED);
        };
    held.letThrough();
    reader.join();
    valid.add(lock.isValid());

    assertThat(valid).hasSize(2).isNotEqualTo(List.of(false, true));
  }

  /** A timer that reports the time but never runs a task. */
  private static final class FrozenTimer implements Scheduler {
    private long now;

    /** Runs between the next clock read and the use of its result. */
    private Runnable afterNextClockRead = () -> {};

    @Override
    public Disposable schedule(Runnable task) {
      return Disposables.single();
    }

    @Override
    public long now(TimeUnit unit) {
      long seen = now;
      Runnable after = afterNextClockRead;
      afterNextClockRead = () -> {};
      after.run();
      return unit.convert(seen, TimeUnit.NANOSECONDS);
    }

    @Override
    public Disposable schedule(Runnable task, long delay, TimeUnit unit) {
      return schedule(task);
    }

    @Override
    public Worker createWorker() {
      return new Worker() {
        @Override
        public Disposable schedule(Runnable task) {
          return FrozenTimer.this.schedule(task);
        }

        @Override
        public Disposable schedulePeriodically(
            Runnable task, long initialDelay, long period, TimeUnit unit) {
          return FrozenTimer.this.schedule(task);
        }

        @Override
        public void dispose() {}
      };
    }
  }
}
