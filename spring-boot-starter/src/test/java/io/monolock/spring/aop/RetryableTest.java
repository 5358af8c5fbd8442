// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.LockNotAcquiredException;
import io.monolock.blocking.BlockingLock;
import io.monolock.spring.Locked;
import io.monolock.spring.Locked.OnBusy;
import io.monolock.spring.MonolockAutoConfiguration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.resilience.annotation.EnableResilientMethods;
import org.springframework.resilience.annotation.Retryable;
import reactor.core.publisher.Mono;

/** A retry is never blocked by the lock of its own failed attempt. */
class RetryableTest {

  private final AtomicInteger attempts = new AtomicInteger();

  @EnableResilientMethods
  static class Jobs {
    @Retryable(delay = 1)
    @Locked(key = "a", onBusy = OnBusy.SKIP, holdAtLeast = "1h")
    void hourly(Runnable work) {
      work.run();
    }

    @Retryable(delay = 1)
    @Locked(key = "a", onBusy = OnBusy.SKIP, holdAtLeast = "1h")
    Mono<Void> hourlyReactive(Runnable work) {
      return Mono.fromRunnable(work);
    }

    @Retryable(delay = 1)
    @Locked(key = "a", waitAtMost = "0s")
    void withDefaults(Runnable work) {
      work.run();
    }

    @Retryable(includes = LockNotAcquiredException.class, delay = 20, maxRetries = 1_000)
    @Locked(key = "a", waitAtMost = "0s", holdAtLeast = "200ms")
    void throttled(Runnable work) {
      work.run();
    }

    @Retryable(delay = 1)
    @Locked(key = "a")
    CompletableFuture<String> future(Runnable work) {
      work.run();
      return CompletableFuture.completedFuture("done");
    }

    @Retryable(delay = 1)
    void unlocked(Runnable work) {
      work.run();
    }
  }

  private void withJobs(Consumer<Jobs> steps, String... properties) {
    new ApplicationContextRunner()
        .withConfiguration(
            AutoConfigurations.of(LockedAutoConfiguration.class, MonolockAutoConfiguration.class))
        .withPropertyValues("monolock.store=memory")
        .withPropertyValues(properties)
        .withUserConfiguration(Jobs.class)
        .run(context -> steps.accept(context.getBean(Jobs.class)));
  }

  private void failTwice() {
    if (attempts.incrementAndGet() % 3 != 0) {
      throw new ArithmeticException();
    }
  }

  @Test
  void jobWithMinimumHoldIsRetriedUnderItsLock() {
    withJobs(jobs -> jobs.hourly(this::failTwice));
    withJobs(jobs -> jobs.hourlyReactive(this::failTwice).block());
    withJobs(jobs -> jobs.withDefaults(this::failTwice), "monolock.hold-at-least=1h");

    assertThat(attempts).hasValue(9);
  }

  @Test
  void methodThatThrowsBeforeReturningFutureIsRetried() {
    withJobs(jobs -> assertThat(jobs.future(this::failTwice).join()).isEqualTo("done"));
  }

  @Test
  void lastErrorReachesCallerAndNextTriggerIsSkipped() {
    withJobs(
        jobs -> {
          Runnable fails = () -> Integer.parseInt("x" + attempts.incrementAndGet());
          assertThatThrownBy(() -> jobs.hourly(fails)).isInstanceOf(NumberFormatException.class);
          jobs.hourly(fails);
        });

    assertThat(attempts).hasValue(4);
  }

  @Test
  void methodsWithoutMinimumHoldRetryOutsideLock() {
    List<BlockingLock> locks = new ArrayList<>();

    withJobs(
        jobs -> {
          jobs.unlocked(this::failTwice);
          jobs.withDefaults(
              () -> {
                locks.add(BlockingLock.current().orElseThrow());
                failTwice();
              });
        });

    assertThat(locks).hasSize(3).doesNotHaveDuplicates();
  }

  @Test
  void retryOnLockExceptionRepeatsAcquisition() {
    withJobs(
        jobs -> {
          jobs.throttled(attempts::incrementAndGet);
          jobs.throttled(attempts::incrementAndGet);
        });

    assertThat(attempts).hasValue(2);
  }
}
