// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.cache;

import io.netty.util.concurrent.FastThreadLocalThread;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;

/** Netty's threads, which must not wait for a reply that they may have to deliver. */
final class EventLoops {

  private static final Scheduler ELSEWHERE = Schedulers.fromExecutor(EventLoops::runElsewhere);

  private EventLoops() {}

  static boolean isCurrent() {
    Thread thread = Thread.currentThread();
    // An application's thread factory may change the class or the name.
    return thread instanceof FastThreadLocalThread || thread.getName().contains("lettuce-");
  }

  /** Moves the signals that arrive on such a thread. Others keep their thread and its state. */
  @SuppressWarnings("FutureReturnValueIgnored") // The returned future has the outcome.
  static @Nullable Object leave(@Nullable Object result) {
    if (result instanceof Mono<?> mono) {
      return mono.publishOn(ELSEWHERE);
    }
    if (result instanceof Flux<?> flux) {
      return flux.publishOn(ELSEWHERE);
    }
    if (!(result instanceof CompletableFuture<?> future)) {
      return result;
    }
    CompletableFuture<?> moved =
        future.whenCompleteAsync((value, error) -> {}, EventLoops::runElsewhere);
    moved.whenComplete(
        (value, error) -> {
          if (moved.isCancelled()) {
            future.cancel(true);
          }
        });
    return moved;
  }

  private static void runElsewhere(Runnable task) {
    if (isCurrent()) {
      Schedulers.boundedElastic().schedule(task);
    } else {
      task.run();
    }
  }
}
