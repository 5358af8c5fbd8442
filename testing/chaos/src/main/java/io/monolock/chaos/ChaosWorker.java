// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import io.monolock.Lock;
import io.monolock.ReactiveLocker;
import java.time.Duration;
import java.util.Random;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** Acquires and releases locks, one after the other, until the run is over. */
final class ChaosWorker implements Runnable {

  /** Longer than any call may take. */
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private final String name;
  private final Random random;
  private final ReactiveLocker locker;
  private final Function<Random, CallPlan> plans;
  private final InjectedBug bug;
  private final Journal journal;
  private final HandleWatcher watcher;
  private final BooleanSupplier isOver;

  ChaosWorker(
      String name,
      Random random,
      ReactiveLocker locker,
      Function<Random, CallPlan> plans,
      InjectedBug bug,
      Journal journal,
      HandleWatcher watcher,
      BooleanSupplier isOver) {
    this.name = name;
    this.random = random;
    this.locker = locker;
    this.plans = plans;
    this.bug = bug;
    this.journal = journal;
    this.watcher = watcher;
    this.isOver = isOver;
  }

  @Override
  public void run() {
    try {
      for (int number = 1; !isOver.getAsBoolean(); number++) {
        CallPlan plan = plans.apply(random);
        String call = name + "-" + number;
        if (plan.style().isScope()) {
          runInScope(call, plan);
        } else {
          runWithHandle(call, plan);
        }
        Thread.sleep(random.nextInt(10));
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void runInScope(String call, CallPlan plan) throws InterruptedException {
    boolean isMany = plan.style() == CallPlan.Style.FLUX_SCOPE;
    RecordingSubscriber<Long> caller = recorder(call, plan, isMany);
    if (isMany) {
      locker
          .withLockMany(plan.keys(), plan.options(), lock -> fluxBody(lock, call, plan))
          .subscribe(caller);
    } else {
      locker
          .withLock(plan.keys(), plan.options(), lock -> monoBody(lock, call, plan))
          .subscribe(caller);
    }
    awaitOrCancel(caller, plan);
  }

  private Mono<Long> monoBody(Lock lock, String call, CallPlan plan) {
    HandleWatch watch = watcher.watch(call, lock, plan.options(), true);
    return Mono.delay(plan.hold()).doOnTerminate(watch::end).doOnCancel(watch::end);
  }

  private Flux<Long> fluxBody(Lock lock, String call, CallPlan plan) {
    HandleWatch watch = watcher.watch(call, lock, plan.options(), true);
    return Flux.interval(plan.hold().dividedBy(3).plusMillis(1))
        .take(3)
        .doOnTerminate(watch::end)
        .doOnCancel(watch::end);
  }

  private void runWithHandle(String call, CallPlan plan) throws InterruptedException {
    RecordingSubscriber<Lock> caller = recorder(call, plan, false);
    acquire(plan).subscribe(caller);
    awaitOrCancel(caller, plan);
    Lock lock = caller.take();
    if (lock == null) {
      return;
    }
    hold(lock, call, plan);
    RecordingSubscriber<Boolean> releaser =
        new RecordingSubscriber<>(journal, call + "-release", "release", false);
    lock.release().subscribe(releaser);
    var unused = releaser.await(TIMEOUT);
  }

  private Mono<Lock> acquire(CallPlan plan) {
    Mono<Lock> acquire =
        plan.style() == CallPlan.Style.SINGLE_ATTEMPT_HANDLE
            ? locker.tryAcquire(plan.keys(), plan.options())
            : locker.acquire(plan.keys(), plan.options());
    return bug == InjectedBug.DEADLINE
        ? acquire.map(lock -> LateDeadline.of(lock, plan.options().ttl()))
        : acquire;
  }

  private void hold(Lock lock, String call, CallPlan plan) throws InterruptedException {
    boolean isKeptAlive = plan.style() == CallPlan.Style.KEPT_ALIVE_HANDLE;
    HandleWatch watch = watcher.watch(call, lock, plan.options(), isKeptAlive);
    if (isKeptAlive) {
      var unused =
          Mono.delay(plan.hold())
              .or(lock.keepAlive())
              .doOnTerminate(watch::end)
              .onErrorComplete()
              .block(TIMEOUT);
    } else if (plan.style() == CallPlan.Style.LATE_RELEASED_HANDLE) {
      Thread.sleep(plan.hold().toMillis());
    } else {
      long end = System.nanoTime() + plan.hold().toNanos();
      while (watch.isValid() && System.nanoTime() - end < 0) {
        Thread.sleep(1);
      }
    }
    watch.end();
  }

  private <T> RecordingSubscriber<T> recorder(String call, CallPlan plan, boolean isMany) {
    return new RecordingSubscriber<>(
        journal,
        call,
        "%s of %s, permits %s, for %s, held for %s, %srefreshed%s"
            .formatted(
                plan.style(),
                plan.keys(),
                plan.options().shared() ? "unlimited" : plan.options().permits(),
                plan.options().ttl(),
                plan.hold(),
                plan.options().autoRefresh() ? "" : "not ",
                plan.options().finishOnCancel() ? ", finishOnCancel" : ""),
        isMany);
  }

  private static void awaitOrCancel(RecordingSubscriber<?> caller, CallPlan plan)
      throws InterruptedException {
    @Nullable Duration cancelAfter = plan.cancelAfter().orElse(null);
    if (cancelAfter == null) {
      var unused = caller.await(TIMEOUT);
    } else if (!caller.await(cancelAfter)) {
      caller.cancel();
    }
  }
}
