// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.primary;

import io.monolock.redis.primary.policy.Observation;
import io.monolock.redis.support.SharedTimer;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.publisher.Mono;

/**
 * Asks one monitor once a second and on request, so that a silent server delays no other. Confined
 * to the thread of {@link SharedTimer}.
 */
final class Polling {
  private static final Logger LOG = LoggerFactory.getLogger(Polling.class);
  private static final Duration INTERVAL = Duration.ofSeconds(1);

  private final Monitor monitor;
  private final Consumer<Observation> observer;

  /** Completes when the check that has not started yet has ended. */
  private CompletableFuture<Void> next = new CompletableFuture<>();

  private @Nullable CompletableFuture<Void> current;
  private Future<?> timer = CompletableFuture.completedFuture(null);
  private boolean isRequested;
  private boolean isStopped;

  /**
   * Creates a monitor, without asking it yet.
   *
   * @param monitor is given a task that requests a check from any thread
   */
  Polling(Function<Runnable, Monitor> monitor, Consumer<Observation> observer) {
    this.observer = observer;
    this.monitor = monitor.apply(() -> SharedTimer.execute(this::request));
  }

  /** Requests a check; completes when one that starts from now on has been reported. */
  CompletableFuture<Void> check() {
    CompletableFuture<Void> result = next;
    request();
    return result;
  }

  void reconnectIfReplica() {
    monitor.reconnectIfReplica();
  }

  void request() {
    isRequested = true;
    if (current != null || isStopped) {
      return;
    }
    isRequested = false;
    timer.cancel(false);
    CompletableFuture<Void> started = next;
    current = started;
    next = new CompletableFuture<>();
    CompletableFuture<?> unused =
        Mono.defer(monitor::observe)
            .toFuture()
            .whenCompleteAsync((seen, e) -> report(seen, e, started), SharedTimer::execute);
  }

  private void report(
      @Nullable Observation seen, @Nullable Throwable error, CompletableFuture<Void> check) {
    if (isStopped) {
      return;
    }
    current = null;
    timer = SharedTimer.schedule(isRequested ? Duration.ZERO : INTERVAL, this::request);
    if (seen != null) {
      observer.accept(seen);
    } else {
      LOG.error("A check for Redis failovers failed", error);
    }
    check.complete(null);
  }

  /** Closes the monitor; an observation that is still in progress is discarded. */
  CompletableFuture<@Nullable Void> stop() {
    isStopped = true;
    timer.cancel(false);
    next.complete(null);
    if (current != null) {
      current.complete(null);
    }
    return monitor.close().onErrorComplete().toFuture();
  }
}
