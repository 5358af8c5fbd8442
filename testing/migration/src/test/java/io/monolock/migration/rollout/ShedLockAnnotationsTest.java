// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.rollout;

import static io.monolock.migration.rollout.Instances.eventually;
import static io.monolock.migration.rollout.Jobs.runs;
import static io.monolock.migration.rollout.Jobs.trigger;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.LockLostException;
import io.monolock.spring.Locked;
import io.monolock.spring.Locked.OnBusy;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import net.javacrumbs.shedlock.core.LockAssert;
import net.javacrumbs.shedlock.core.LockExtender;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.provider.redis.spring.RedisLockProvider;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Runs an application that has converted only some of its jobs to {@code @Locked}. */
@Tag("thorough")
@ExtendWith(RedisExtension.class)
class ShedLockAnnotationsTest {

  @AutoClose private final Instances instances;
  private final LockProvider old;

  ShedLockAnnotationsTest(RedisServer server) {
    this.instances = new Instances(server);
    this.old = new RedisLockProvider(instances.connectionFactory());
  }

  @EnableSchedulerLock(defaultLockAtMostFor = "1h")
  static class ShedLockEnabled {}

  static class Reports {
    @SchedulerLock(name = "report")
    public void unconverted(Runnable work) {
      work.run();
    }

    @Locked(key = Jobs.REPORT_KEY, onBusy = OnBusy.SKIP, ttl = "1h", maxHold = "1h")
    public void converted(Runnable work) {
      work.run();
    }

    @Locked(key = "report", onBusy = OnBusy.SKIP)
    public void withBareName(Runnable work) {
      work.run();
    }

    @Locked(key = Jobs.REPORT_KEY, onBusy = OnBusy.SKIP, maxHold = "1h")
    public void withoutTtl(Runnable work) {
      work.run();
    }

    @Locked(key = Jobs.REPORT_KEY, onBusy = OnBusy.SKIP, ttl = "1s", maxHold = "1s")
    public void withShortLimit(Runnable work) {
      work.run();
    }

    @Locked(
        key = Jobs.REPORT_KEY,
        onBusy = OnBusy.SKIP,
        ttl = "1s",
        maxHold = "1s",
        interruptOnLoss = false)
    public void withoutInterrupt(Runnable work) {
      work.run();
    }

    @SchedulerLock(name = "report")
    @Locked(key = Jobs.REPORT_KEY, onBusy = OnBusy.SKIP)
    public void withBothOnOneKey(Runnable work) {
      work.run();
    }

    @SchedulerLock(name = "report")
    @Locked(key = "report", onBusy = OnBusy.SKIP)
    public void withBothOnTwoKeys(Runnable work) {
      work.run();
    }
  }

  private void deploy(Consumer<Reports> test) {
    instances
        .application()
        .withUserConfiguration(ShedLockEnabled.class, Reports.class)
        .run(context -> test.accept(context.getBean(Reports.class)));
  }

  private void assertOldInstanceSkips() {
    assertThat(trigger(old, "report")).isEmpty();
  }

  @Test
  void convertedJobNeedsTheFullKeyToSkipAnOldRun() {
    assertThat(trigger(old, "report")).isPresent();

    deploy(
        reports -> {
          assertThat(runs(reports::unconverted)).isFalse();
          assertThat(runs(reports::converted)).isFalse();
          assertThat(runs(reports::withBareName)).isTrue();
        });
  }

  @Test
  void lockExtenderExtendsAnUnconvertedJob() {
    Runnable work =
        () -> {
          LockExtender.extendActiveLock(Duration.ofHours(3), Duration.ZERO);
          assertThat(instances.ttl(Jobs.REPORT_KEY)).isGreaterThan(Duration.ofHours(2));
          assertOldInstanceSkips();
        };

    deploy(reports -> assertThat(runs(reports::unconverted, work)).isTrue());
  }

  @Test
  void lockAssertAndLockExtenderThrowInAConvertedJob() {
    Runnable work =
        () -> {
          assertThatThrownBy(LockAssert::assertLocked).isInstanceOf(IllegalStateException.class);
          assertThatThrownBy(() -> LockExtender.extendActiveLock(Instances.LEASE, Duration.ZERO))
              .isInstanceOf(LockExtender.NoActiveLockException.class);
        };

    deploy(reports -> assertThat(runs(reports::converted, work)).isTrue());
  }

  @Test
  void leaseCoversLockAtMostForOnlyIfTheTtlDoes() {
    deploy(
        reports -> {
          assertLease(reports::withoutTtl, Duration.ZERO, Duration.ofSeconds(30));
          instances.awaitFree(Jobs.REPORT_KEY);
          assertLease(reports::converted, Duration.ofMinutes(50), Duration.ofHours(1));
        });
  }

  private void assertLease(Consumer<Runnable> method, Duration min, Duration max) {
    Runnable work = () -> assertThat(instances.ttl(Jobs.REPORT_KEY)).isBetween(min, max);
    assertThat(runs(method, work)).isTrue();
  }

  @Test
  void blockingJobIsInterruptedAfterMaxHold() {
    AtomicBoolean interrupted = new AtomicBoolean();
    Runnable overrun =
        () -> {
          try {
            new CountDownLatch(1).await(1, TimeUnit.MINUTES);
          } catch (InterruptedException e) {
            interrupted.set(true);
          }
        };

    // On a slow machine, a lease this short can expire before it is granted.
    deploy(
        reports ->
            eventually()
                .untilAsserted(
                    () -> {
                      assertThatThrownBy(() -> reports.withShortLimit(overrun))
                          .isInstanceOf(LockLostException.class);
                      assertThat(interrupted).isTrue();
                    }));
  }

  @Test
  void jobThatIsNotInterruptedKeepsRunningWithoutItsLockAfterMaxHold() {
    AtomicBoolean interrupted = new AtomicBoolean();
    Runnable overrun =
        () -> {
          while (!Thread.currentThread().isInterrupted() && trigger(old, "report").isEmpty()) {
            LockSupport.parkNanos(Duration.ofMillis(20).toNanos());
          }
          interrupted.compareAndSet(false, Thread.currentThread().isInterrupted());
        };

    // On a slow machine, a lease this short can expire before it is granted.
    deploy(
        reports ->
            eventually()
                .untilAsserted(
                    () -> {
                      assertThatThrownBy(() -> reports.withoutInterrupt(overrun))
                          .isInstanceOf(LockLostException.class);
                      assertThat(instances.ttl(Jobs.REPORT_KEY))
                          .isGreaterThan(Duration.ofMinutes(1));
                    }));

    assertThat(interrupted).isFalse();
  }

  @Test
  void nestedCallIsSkippedOnceItIsConverted() {
    deploy(
        reports -> {
          Runnable work =
              () -> {
                assertThat(runs(reports::unconverted)).isTrue();
                assertThat(runs(reports::converted)).isFalse();
              };
          assertThat(runs(reports::unconverted, work)).isTrue();
        });
  }

  @Test
  void jobWithBothAnnotationsOnOneKeyNeverRuns() {
    deploy(reports -> assertThat(runs(reports::withBothOnOneKey)).isFalse());
  }

  @Test
  void jobWithBothAnnotationsOnTwoKeysExcludesOldAndNewInstances() {
    Runnable work =
        () -> {
          assertOldInstanceSkips();
          assertThat(instances.monolock().tryAcquire("report")).isEmpty();
        };

    deploy(reports -> assertThat(runs(reports::withBothOnTwoKeys, work)).isTrue());
  }
}
