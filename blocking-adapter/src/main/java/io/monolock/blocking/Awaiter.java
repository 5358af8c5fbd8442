// SPDX-License-Identifier: Apache-2.0
package io.monolock.blocking;

import io.monolock.internal.Text;
import java.util.Collection;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.Exceptions;
import reactor.core.publisher.BaseSubscriber;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/**
 * Parks the calling thread until a Mono ends. Unlike {@code Mono.block}, it does not drop a value
 * that races with an interrupt. It holds no monitor, so virtual threads are not pinned.
 */
final class Awaiter<T> extends BaseSubscriber<T> {

  private static final Logger LOG = LoggerFactory.getLogger(BlockingLocker.class);
  private static final AtomicBoolean HAS_WARNED = new AtomicBoolean();

  private final CompletableFuture<Optional<T>> result = new CompletableFuture<>();

  private Awaiter() {}

  static <T> Awaiter<T> subscribeTo(Mono<T> source) {
    return source.subscribeWith(new Awaiter<>());
  }

  /**
   * Lettuce does not mark its threads as non-blocking, yet the awaited reply may need one. A call
   * on an event loop of Vert.x can work, so it is not refused.
   */
  static void requireBlockingThread(Collection<String> keys) {
    String thread = Thread.currentThread().getName();
    if (Schedulers.isInNonBlockingThread() || thread.startsWith("lettuce-")) {
      throw new IllegalStateException(
          "Cannot use a blocking lock on the non-blocking thread "
              + thread
              + ". Use ReactiveLocker, or make the call on Schedulers.boundedElastic().");
    }
    if (thread.startsWith("vert.x-eventloop-") && !HAS_WARNED.getAndSet(true)) {
      LOG.warn(
          "The blocking lock on {} blocks the event loop {}, and with it all its other requests."
              + " Use ReactiveLocker, or make the call on a worker thread, as with executeBlocking"
              + " or @Blocking.",
          Text.shown(keys),
          thread);
    }
  }

  /** Waits for the result. An interrupt cancels the source and passes any value to the callback. */
  Optional<T> awaitInterruptibly(Consumer<T> onUndelivered) throws InterruptedException {
    try {
      return result.get();
    } catch (ExecutionException e) {
      throw unwrap(e);
    } catch (InterruptedException e) {
      cancel();
      var unused = result.thenAccept(value -> value.ifPresent(onUndelivered));
      throw e;
    }
  }

  /** Waits for the end, and preserves the interrupt status. */
  void awaitUninterruptibly() {
    try {
      result.join();
    } catch (CompletionException e) {
      throw unwrap(e);
    }
  }

  private static RuntimeException unwrap(Exception wrapper) {
    return Exceptions.propagate(Objects.requireNonNullElse(wrapper.getCause(), wrapper));
  }

  @Override
  protected void hookOnNext(T value) {
    result.complete(Optional.of(value));
  }

  @Override
  protected void hookOnComplete() {
    result.complete(Optional.empty());
  }

  @Override
  protected void hookOnError(Throwable error) {
    result.completeExceptionally(error);
  }
}
