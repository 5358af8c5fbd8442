// SPDX-License-Identifier: Apache-2.0
package io.monolock.micrometer;

import static java.time.Duration.ofMillis;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.micrometer.context.ContextRegistry;
import io.monolock.LockObserver;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import reactor.core.Disposable;
import reactor.core.publisher.Hooks;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;
import reactor.test.scheduler.VirtualTimeScheduler;
import reactor.util.context.Context;
import reactor.util.retry.Retry;

/** With automatic context propagation, work for many callers has the thread-locals of none. */
class SharedTasksTest {

  private static final ThreadLocal<String> REQUEST = new ThreadLocal<>();
  private static final Duration LIMIT = Duration.ofSeconds(30);
  private static final Context FIRST = Context.of("request", "first");

  private final List<String> seen = new CopyOnWriteArrayList<>();
  private ReactiveLocker locker;

  @BeforeEach
  void enablePropagation() {
    ContextRegistry.getInstance().registerThreadLocalAccessor("request", REQUEST);
    Hooks.enableAutomaticContextPropagation();
  }

  @AfterEach
  void reset() {
    locker.close().block(LIMIT);
    Hooks.disableAutomaticContextPropagation();
    ContextRegistry.getInstance().removeThreadLocalAccessor("request");
  }

  private void record() {
    seen.add(Objects.requireNonNullElse(REQUEST.get(), "none"));
  }

  /** Records what the tasks of a scheduler see, inside the hook that restores thread-locals. */
  private Scheduler recording(VirtualTimeScheduler scheduler) {
    return new Scheduler() {
      private Runnable recorded(Runnable task) {
        return Schedulers.onSchedule(
            () -> {
              record();
              task.run();
            });
      }

      @Override
      public long now(TimeUnit unit) {
        return scheduler.now(unit);
      }

      @Override
      public Disposable schedule(Runnable task) {
        return scheduler.schedule(recorded(task));
      }

      @Override
      public Disposable schedule(Runnable task, long delay, TimeUnit unit) {
        return scheduler.schedule(recorded(task), delay, unit);
      }

      @Override
      public Worker createWorker() {
        Worker worker = scheduler.createWorker();
        return new Worker() {
          @Override
          public Disposable schedule(Runnable task) {
            return worker.schedule(recorded(task));
          }

          @Override
          public Disposable schedulePeriodically(
              Runnable task, long initialDelay, long period, TimeUnit unit) {
            return worker.schedulePeriodically(recorded(task), initialDelay, period, unit);
          }

          @Override
          public void dispose() {
            worker.dispose();
          }
        };
      }
    };
  }

  private void awaitRecords(int count) {
    await().atMost(LIMIT).until(() -> seen.size() >= count);
  }

  /** The short wait passes a task to the scheduler directly, and the TTL starts both intervals. */
  @Test
  void timerTasksHaveNoThreadLocals() {
    VirtualTimeScheduler time = VirtualTimeScheduler.create();
    locker =
        ReactiveLocker.builder(InMemoryLockStore.create(time))
            .timer(recording(time))
            .publishOn(Schedulers.immediate())
            .build();
    // A retry delay serves one caller and has its thread-locals, so none may elapse here.
    LockOptions options =
        LockOptions.of(ofMillis(900)).waitAtMost(ofMillis(50)).retry(Retry.fixedDelay(1, LIMIT));

    CompletableFuture<Void> calls =
        Mono.when(
                locker.withLock("a", options, Mono.delay(ofMillis(800), time)),
                locker.acquire("a", options).onErrorComplete())
            .contextWrite(FIRST)
            .toFuture();
    time.advanceTimeBy(ofMillis(800));

    assertThat(calls).isCompleted();
    assertThat(seen).containsOnly("none");
  }

  @Test
  void observerHasNoThreadLocals() {
    LockObserver observer =
        new LockObserver() {
          @Override
          public void acquired(long id, Set<String> keys, Duration waited, int attempts) {
            record();
          }
        };
    locker = ReactiveLocker.builder(InMemoryLockStore.create()).observer(observer).build();

    locker.withLock("a", Mono.empty()).contextWrite(FIRST).block(LIMIT);

    awaitRecords(1);
    assertThat(seen).containsOnly("none");
  }

  @Test
  void bodyKeepsItsThreadLocals() {
    locker = ReactiveLocker.create(InMemoryLockStore.create());

    locker.withLock("a", Mono.fromRunnable(this::record)).contextWrite(FIRST).block(LIMIT);

    assertThat(seen).containsExactly("first");
  }
}
