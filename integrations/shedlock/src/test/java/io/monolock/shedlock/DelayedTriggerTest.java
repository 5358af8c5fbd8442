// SPDX-License-Identifier: Apache-2.0
package io.monolock.shedlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import reactor.core.Disposable;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;
import reactor.test.scheduler.VirtualTimeScheduler;

/** One instance cannot reach the store at its trigger, while another can. */
@Tag("thorough")
class DelayedTriggerTest {

  private final VirtualTimeScheduler time = VirtualTimeScheduler.create();
  private final LockStore memory = InMemoryLockStore.create(time);
  private final LockProvider healthy = provider(memory);
  private volatile boolean down = true;
  private volatile Duration longestTtl = Duration.ofDays(365);

  private LockProvider provider(LockStore store) {
    return new MonolockLockProvider(
        ReactiveLocker.builder(store).timer(time).publishOn(Schedulers.immediate()).build(),
        "default",
        time);
  }

  private LockStore unreachableStore() {
    return new DelegatingLockStore(memory) {
      @Override
      public void check(LockKeys keys, Duration ttl, boolean fenced) {
        if (ttl.compareTo(longestTtl) > 0) {
          throw new IllegalArgumentException("too long");
        }
      }

      @Override
      public Mono<Grant> acquire(AcquireRequest request) {
        return down
            ? Mono.error(new StoreFailure(StoreProblem.Reason.UNAVAILABLE, true, "down", null))
            : super.acquire(request);
      }
    };
  }

  /** Grants the job's lock, and fails to write its record until the given time has passed. */
  private LockProvider failingToRecord(int seconds, boolean isTransient) {
    long end = time.now(TimeUnit.SECONDS) + seconds;
    return provider(
        new DelegatingLockStore(memory) {
          @Override
          public Mono<Grant> acquire(AcquireRequest request) {
            return request.keys().asList().get(0).endsWith("#last-run")
                    && time.now(TimeUnit.SECONDS) < end
                ? Mono.error(
                    new StoreFailure(StoreProblem.Reason.UNAVAILABLE, isTransient, "down", null))
                : super.acquire(request);
          }
        });
  }

  private static Optional<SimpleLock> trigger(LockProvider instance, int lockAtLeastFor) {
    return instance.lock(
        new LockConfiguration(
            ClockProvider.now(),
            "report",
            Duration.ofHours(1),
            Duration.ofSeconds(lockAtLeastFor)));
  }

  private static boolean runs(LockProvider instance, int lockAtLeastFor) {
    Optional<SimpleLock> lock = trigger(instance, lockAtLeastFor);
    lock.ifPresent(SimpleLock::unlock);
    return lock.isPresent();
  }

  private FutureTask<Boolean> triggerInOutage(int lockAtLeastFor) {
    return runsInBackground(provider(unreachableStore()), lockAtLeastFor);
  }

  private static FutureTask<Boolean> runsInBackground(LockProvider instance, int lockAtLeastFor) {
    FutureTask<Boolean> result = new FutureTask<>(() -> runs(instance, lockAtLeastFor));
    Thread thread = new Thread(result);
    thread.setDaemon(true);
    thread.start();
    await()
        .atMost(Duration.ofMinutes(1))
        .until(() -> result.isDone() || thread.getState() == Thread.State.WAITING);
    return result;
  }

  private void recoverAfter(int seconds) {
    time.advanceTimeBy(Duration.ofSeconds(seconds));
    down = false;
    time.advanceTimeBy(Duration.ofMillis(600));
  }

  @Test
  void delayedTriggerSkipsJobThatRanDuringOutage() throws Exception {
    FutureTask<Boolean> delayed = triggerInOutage(15);
    assertThat(runs(healthy, 15)).isTrue();

    recoverAfter(40);

    assertThat(delayed.get()).isFalse();
    assertThat(runs(healthy, 15)).as("the next trigger runs").isTrue();
  }

  @Test
  void delayedTriggerSkipsJobWhoseRecordWasDelayedByOutage() throws Exception {
    FutureTask<Boolean> delayed = triggerInOutage(15);
    FutureTask<Boolean> punctual = runsInBackground(failingToRecord(30, true), 15);

    recoverAfter(40);

    assertThat(punctual.get()).isTrue();
    assertThat(delayed.get()).isFalse();
  }

  @Test
  void jobStaysLockedWhileItsRecordIsMissing() throws Exception {
    FutureTask<Boolean> punctual = runsInBackground(failingToRecord(1000, true), 15);
    time.advanceTimeBy(Duration.ofSeconds(10));
    FutureTask<Boolean> delayed = triggerInOutage(15);

    // The job's thread now stops waiting for the record. The clock must not advance while it
    // unlocks.
    time.advanceTimeBy(Duration.ofSeconds(50));
    assertThat(punctual.get(1, TimeUnit.MINUTES)).isTrue();
    recoverAfter(5);

    assertThat(delayed.get()).isFalse();
    time.advanceTimeBy(Duration.ofSeconds(70));
    assertThat(runs(healthy, 15)).as("runs once a record would have expired").isTrue();
  }

  @Test
  void rejectedRecordDoesNotExtendMinimumHold() {
    assertThat(runs(failingToRecord(1000, false), 15)).isTrue();

    time.advanceTimeBy(Duration.ofSeconds(16));

    assertThat(runs(healthy, 15)).isTrue();
  }

  @Test
  void lateRecordKeepsTimeOfGrant() throws Exception {
    SimpleLock job = trigger(failingToRecord(10, true), 15).orElseThrow();
    time.advanceTimeBy(Duration.ofSeconds(17));
    job.unlock();
    FutureTask<Boolean> delayed = triggerInOutage(15);

    recoverAfter(40);

    assertThat(delayed.get()).isTrue();
  }

  @ParameterizedTest
  @CsvSource({"2, false", "17, true"})
  void earlierRunCountsOnlyIfItsMinimumHoldCoveredTrigger(int age, boolean expected)
      throws Exception {
    assertThat(runs(healthy, 15)).isTrue();
    time.advanceTimeBy(Duration.ofSeconds(age));
    FutureTask<Boolean> delayed = triggerInOutage(15);

    recoverAfter(40);

    assertThat(delayed.get()).isEqualTo(expected);
  }

  @Test
  void minimumHoldStartsAtDelayedGrant() throws Exception {
    FutureTask<Boolean> delayed = triggerInOutage(15);

    recoverAfter(40);

    assertThat(delayed.get()).isTrue();
    assertThat(runs(healthy, 15)).isFalse();
  }

  @ParameterizedTest
  @CsvSource({"2, true", "20, true", "40, false"})
  void withLimitedTtlJobRunsOnlyWhileRecordWouldExist(int outage, boolean expected)
      throws Exception {
    longestTtl = Duration.ofSeconds(30);
    FutureTask<Boolean> delayed = triggerInOutage(15);

    recoverAfter(outage);

    assertThat(delayed.get()).isEqualTo(expected);
  }

  @Test
  void triggerOutlastsAnOverloadedLocker() throws Exception {
    ReactiveLocker limited =
        ReactiveLocker.builder(unreachableStore())
            .timer(time)
            .publishOn(Schedulers.immediate())
            .maxWaiters(1)
            .build();
    LockOptions patient = limited.defaults().waitForStore(Duration.ofMinutes(1));
    Disposable pending = limited.tryAcquire("other", patient).subscribe();
    FutureTask<Boolean> runs =
        runsInBackground(new MonolockLockProvider(limited, "default", time), 0);

    down = false;
    pending.dispose();
    await()
        .until(
            () -> {
              time.advanceTimeBy(Duration.ofMillis(100));
              return runs.isDone();
            });

    assertThat(runs.get()).isTrue();
  }
}
