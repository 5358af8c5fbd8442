// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.monolock.LockActivity;
import io.monolock.ReactiveLocker;
import io.monolock.blocking.BlockingLock;
import io.monolock.spring.Instances;
import io.monolock.spring.Locked;
import io.monolock.spring.Locked.OnBusy;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.springframework.context.ApplicationContext;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.EnableAsync;
import reactor.core.scheduler.Schedulers;

/** A method that returns a future may block, and may be {@code @Async}. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class BlockingFutureTest {

  private final Instances instances = new Instances();
  private final ApplicationContext application =
      instances.start(context -> context.register(Reports.class, AsyncReports.class));
  private final Reports reports = application.getBean(Reports.class);
  private final AsyncReports async = application.getBean(AsyncReports.class);
  private final ReactiveLocker locker = application.getBean(ReactiveLocker.class);

  static class Reports {
    @Locked(key = "a", finishOnCancel = false)
    <T> CompletableFuture<T> write(Supplier<CompletableFuture<T>> work) {
      return work.get();
    }
  }

  @Async
  @EnableAsync
  static class AsyncReports {
    @Locked(key = "a")
    <T> CompletableFuture<T> write(Supplier<CompletableFuture<T>> work) {
      return work.get();
    }

    @Locked(key = "a", onBusy = OnBusy.SKIP)
    Future<Boolean> writeUnlessBusy() {
      return CompletableFuture.completedFuture(BlockingLock.current().isPresent());
    }
  }

  @AfterEach
  void lockIsReleased() {
    await().until(() -> !instances.isLocked("a"));
  }

  @AfterAll
  void stop() {
    instances.close();
  }

  @Test
  void methodAndCallerStagesRunOnThreadsThatMayBlock() throws Exception {
    CompletableFuture<Void> proceed = new CompletableFuture<>();
    CompletableFuture<Boolean> inMethod =
        reports.write(
            () -> {
              boolean nonBlocking = Schedulers.isInNonBlockingThread();
              return proceed.thenApply(none -> nonBlocking);
            });
    CompletableFuture<Boolean> inStage =
        inMethod.thenApply(any -> Schedulers.isInNonBlockingThread());

    proceed.complete(null);

    assertThat(inStage.get()).isFalse();
    assertThat(inMethod.get()).isFalse();
  }

  @Test
  void cancelledCallKeepsLockUntilMethodReturns() throws Exception {
    CompletableFuture<Void> entered = new CompletableFuture<>();
    CompletableFuture<Void> proceed = new CompletableFuture<>();
    CompletableFuture<String> result = new CompletableFuture<>();
    CompletableFuture<String> call =
        reports.write(
            () -> {
              entered.complete(null);
              proceed.join();
              return result;
            });
    entered.get();

    call.cancel(true);

    assertThat(locker.tryAcquire("a").blockOptional()).isEmpty();
    assertThat(locker.activity()).extracting(LockActivity::state).contains(LockActivity.State.HELD);
    proceed.complete(null);
    await().until(result::isCancelled);
  }

  @Test
  void cancellationAtAnyMomentLeavesNoLock() {
    for (int i = 0; i < 300; i++) {
      CompletableFuture<Object> call = reports.write(CompletableFuture::new);
      for (int spins = 0; spins < i * 100; spins++) {
        Thread.onSpinWait();
      }
      call.cancel(true);
    }

    await().until(() -> locker.activity().isEmpty());
  }

  @Test
  void asyncMethodRunsOnExecutorAndHoldsLockUntilFutureCompletes() throws Exception {
    CompletableFuture<String> thread = new CompletableFuture<>();
    CompletableFuture<String> result = new CompletableFuture<>();
    CompletableFuture<String> call =
        async.write(
            () -> {
              thread.complete(Thread.currentThread().getName());
              return result;
            });

    assertThat(thread.get()).startsWith("SimpleAsyncTaskExecutor");
    assertThat(async.writeUnlessBusy().get()).isNull();
    result.complete("written");

    assertThat(call.get()).isEqualTo("written");
    assertThat(async.writeUnlessBusy().get()).isTrue();
  }

  @Test
  void asyncMethodPropagatesFutureError() {
    var call = async.write(() -> CompletableFuture.failedFuture(new ArithmeticException()));

    assertThatThrownBy(call::get).hasCauseInstanceOf(ArithmeticException.class);
  }
}
