// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import io.lettuce.core.RedisClient;
import io.monolock.store.StoreFailure;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.Disposable;
import reactor.core.Disposables;
import reactor.core.publisher.Mono;

/** Repeats topology checks until the store is closed or the client is shut down. */
final class Polling {

  private static final Logger LOG = LoggerFactory.getLogger(Polling.class);
  private static final Duration INTERVAL = Duration.ofSeconds(1);

  private final RedisClient client;
  private final AtomicBoolean started = new AtomicBoolean();
  private final Disposable.Composite loops = Disposables.composite();

  Polling(RedisClient client) {
    this.client = client;
  }

  /** Starts one loop per check, so that a silent server delays no other. Later calls do nothing. */
  void start(List<Mono<Void>> checks) {
    if (started.getAndSet(true)) {
      return;
    }
    for (Mono<Void> check : checks) {
      Disposable loop =
          SharedTimer.over(INTERVAL)
              .then(Mono.defer(() -> isRunning() ? check : Mono.empty()))
              .onErrorComplete(StoreFailure.class)
              .repeat(this::isRunning)
              .subscribe(nothing -> {}, e -> LOG.error("Stopped watching for Redis failovers", e));
      if (!loops.add(loop)) {
        loop.dispose();
      }
    }
  }

  private boolean isRunning() {
    return !client.getResources().eventExecutorGroup().isShuttingDown();
  }

  void stop() {
    loops.dispose();
  }
}
