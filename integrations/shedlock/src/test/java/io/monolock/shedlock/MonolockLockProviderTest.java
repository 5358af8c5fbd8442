// SPDX-License-Identifier: Apache-2.0
package io.monolock.shedlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.store.ExtendRequest;
import io.monolock.store.LockStore;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.DefaultLockingTaskExecutor;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockExtender;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;
import reactor.test.scheduler.VirtualTimeScheduler;

class MonolockLockProviderTest {

  private static final String KEY = "job-lock:default:report";
  private static final Duration TTL = Duration.ofSeconds(30);

  private final VirtualTimeScheduler time = VirtualTimeScheduler.create();
  private final LockStore store = InMemoryLockStore.create(time);
  private final AtomicInteger failingExtensions = new AtomicInteger();
  private MonolockLockProvider provider =
      new MonolockLockProvider(
          ReactiveLocker.builder(failing(store))
              .defaults(LockOptions.of(TTL))
              .timer(time)
              .publishOn(time)
              .build(),
          "default",
          time);

  private LockStore failing(LockStore healthy) {
    return new DelegatingLockStore(healthy) {
      @Override
      public Mono<Boolean> extend(ExtendRequest request) {
        return failingExtensions.getAndDecrement() > 0
            ? Mono.error(new StoreFailure(StoreProblem.Reason.UNAVAILABLE, true, "test", null))
            : super.extend(request);
      }
    };
  }

  @BeforeEach
  void freezeClock() {
    ClockProvider.setClock(Clock.fixed(Instant.EPOCH, ZoneOffset.UTC));
  }

  @AfterEach
  void restoreClock() {
    ClockProvider.setClock(Clock.systemUTC());
  }

  private static LockConfiguration job(Duration atMost, Duration atLeast) {
    return new LockConfiguration(ClockProvider.now(), "report", atMost, atLeast);
  }

  private static Duration minutes(int count) {
    return Duration.ofMinutes(count);
  }

  /** Returns the key's TTL, which is how long it would outlive a crash. */
  private Duration remaining() {
    return store
        .inspect(KEY)
        .map(holder -> holder.remaining().orElseThrow())
        .defaultIfEmpty(Duration.ZERO)
        .block();
  }

  private void run(LockConfiguration job, Runnable body) {
    AtomicInteger runs = new AtomicInteger();
    Runnable counted =
        () -> {
          runs.incrementAndGet();
          body.run();
        };
    new DefaultLockingTaskExecutor(provider).executeWithLock(counted, job);
    assertThat(runs).hasValue(1);
  }

  @Test
  void leaseCoversLockAtMostForAndSurvivesOutage() {
    run(
        job(minutes(60), Duration.ZERO),
        () -> {
          failingExtensions.set(Integer.MAX_VALUE);
          time.advanceTimeBy(minutes(50));
          assertThat(remaining()).isEqualTo(minutes(10));
        });
    assertThat(remaining()).isZero();
  }

  @Test
  void nonBlockingThreadIsRejectedButLockIsReleased() {
    SimpleLock lock = provider.lock(job(minutes(60), Duration.ZERO)).orElseThrow();

    for (Runnable call :
        List.<Runnable>of(() -> lock.extend(minutes(90), Duration.ZERO), lock::unlock)) {
      assertThatThrownBy(() -> Mono.fromRunnable(call).subscribeOn(Schedulers.single()).block())
          .isInstanceOf(IllegalStateException.class)
          .hasMessageContaining("non-blocking thread");
    }
    assertThat(remaining()).isZero();
  }

  @Test
  void lockAtLeastForAppliesToJobEndingJustBeforeMaximum() {
    run(job(minutes(60), minutes(60)), () -> time.advanceTimeBy(minutes(60).minusSeconds(1)));
    assertThat(remaining()).isEqualTo(Duration.ofSeconds(1));
  }

  @Test
  void shortLeaseSurvivesFailedRefreshesAndIsNotReentrant() {
    provider = provider.shortLease(true);
    LockConfiguration job = job(minutes(60), Duration.ZERO);
    run(
        job,
        () -> {
          failingExtensions.set(5);
          time.advanceTimeBy(minutes(50));
          assertThat(remaining()).isPositive().isLessThanOrEqualTo(TTL);
          assertThat(provider.lock(job)).isEmpty();
        });
    assertThat(remaining()).isZero();
  }

  @Test
  void lockAtLeastForSurvivesCrashAndUnlock() {
    provider = provider.shortLease(true);
    run(
        job(minutes(60), minutes(5)),
        () -> {
          assertThat(remaining()).isEqualTo(minutes(5));
          time.advanceTimeBy(minutes(1));
        });
    assertThat(remaining()).isEqualTo(minutes(4));
  }

  @Test
  void overrunningJobLosesLockAndDoesNotReleaseNextHolder() {
    run(
        job(minutes(2), Duration.ZERO),
        () -> {
          time.advanceTimeBy(Duration.ofSeconds(115));
          assertThat(remaining()).isEqualTo(Duration.ofSeconds(5));
          time.advanceTimeBy(Duration.ofSeconds(5));
          assertThat(provider.lock(job(minutes(2), Duration.ZERO))).isPresent();
        });
    assertThat(remaining()).isEqualTo(minutes(2));
  }

  @Test
  void lockAtMostForCanBeShorterThanMinimumTtl() {
    run(
        job(Duration.ofMillis(2), Duration.ZERO),
        () -> {
          time.advanceTimeBy(Duration.ofMillis(2));
          assertThat(remaining()).isZero();
        });
  }

  @Test
  void extensionRaisesBothLimits() {
    run(
        job(minutes(1), Duration.ZERO),
        () -> {
          LockExtender.extendActiveLock(minutes(20), minutes(15));
          time.advanceTimeBy(minutes(10));
        });
    assertThat(remaining()).isEqualTo(minutes(5));
  }

  @Test
  void extensionLowersBothLimitsAndInvalidatesOldHandle() {
    SimpleLock first = provider.lock(job(minutes(60), minutes(30))).orElseThrow();
    first.extend(minutes(1), Duration.ZERO).orElseThrow().unlock();
    assertThat(remaining()).isZero();
    assertThatThrownBy(first::unlock).isInstanceOf(IllegalStateException.class);

    SimpleLock second = provider.lock(job(minutes(60), minutes(30))).orElseThrow();
    assertThat(second.extend(minutes(1), Duration.ZERO)).isPresent();
    time.advanceTimeBy(minutes(1));
    assertThat(remaining()).isZero();
  }

  @Test
  void lostLockCannotBeExtended() {
    SimpleLock lock = provider.lock(job(minutes(60), Duration.ZERO)).orElseThrow();
    store.forceRelease(KEY).block();
    assertThat(lock.extend(minutes(60), minutes(5))).isEmpty();
    assertThat(remaining()).isZero();
  }

  @Test
  void tinyLockAtMostForGetsLongerLeaseButEndsOnTime() {
    assertThat(provider.lock(job(Duration.ofMillis(5), Duration.ZERO))).isPresent();
    assertThat(store.inspect(KEY).block().remaining()).contains(Duration.ofSeconds(1));

    time.advanceTimeBy(Duration.ofMillis(5));

    assertThat(store.inspect(KEY).blockOptional()).isEmpty();
  }
}
