// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import io.monolock.engine.lease.Hold;
import io.monolock.engine.runtime.EngineContext;
import io.monolock.engine.runtime.Nanos;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.function.BooleanSupplier;
import reactor.core.publisher.Mono;

/**
 * Waits for the work that is running when a shutdown begins, while the locker stays open. Later
 * work does not count, because a steady stream of it would never end. Polling keeps the cost off
 * the path of ordinary releases.
 */
final class Drain {

  private static final Duration POLL_INTERVAL = Duration.ofMillis(20);

  /** The body of a hold, or a request. */
  private record Work(Set<String> keys, BooleanSupplier isRunning) {}

  private final EngineContext engine;
  private final Queue<Work> running = new ArrayDeque<>();
  private final Thread caller = Thread.currentThread();
  private final Duration timeout;
  private final long deadline;

  Drain(EngineContext engine, List<Hold> holds, Duration timeout) {
    this.engine = engine;
    this.timeout = timeout;
    this.deadline = Nanos.after(engine.now(), timeout);
    holds.forEach(hold -> running.add(new Work(hold.keys().asSet(), () -> isWorking(hold))));
    engine.requests().forEach(each -> running.add(new Work(each.keys(), each::isProtected)));
  }

  /** Completes when the work has ended or the time is up. Subscribe once. */
  Mono<Void> await() {
    Mono<Void> end =
        isOver()
            ? Mono.empty()
            : engine.timers().delay(POLL_INTERVAL).repeat(() -> !isOver()).then();
    return end.doOnSuccess(none -> warnAboutRemainingWork());
  }

  /** The work's own error would blame the client that is closed under it. */
  private void warnAboutRemainingWork() {
    List<String> keys =
        running.stream()
            .filter(work -> work.isRunning().getAsBoolean())
            .flatMap(work -> work.keys().stream())
            .distinct()
            .sorted()
            .toList();
    if (!keys.isEmpty()) {
      engine.lock().run(() -> engine.warnings().drainTimedOut(keys, timeout));
    }
  }

  private boolean isOver() {
    while (!running.isEmpty() && !running.element().isRunning().getAsBoolean()) {
      running.remove();
    }
    return running.isEmpty() || engine.now() >= deadline;
  }

  private boolean isWorking(Hold hold) {
    return engine.lock().call(hold::hasFinishingWork) && !isKeptForLater(hold);
  }

  /** A handle whose thread has moved on is being kept for later, as a leader keeps its lock. */
  private boolean isKeptForLater(Hold hold) {
    Thread worker = hold.context().getOrDefault(Thread.class, null);
    return worker != null && (worker.equals(caller) || IdleThreads.isIdleOrEnded(worker));
  }
}
