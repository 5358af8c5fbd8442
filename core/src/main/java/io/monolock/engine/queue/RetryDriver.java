// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import io.monolock.engine.runtime.Contexts;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Subscription;
import reactor.core.CoreSubscriber;
import reactor.core.Exceptions;
import reactor.core.publisher.Sinks;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;
import reactor.util.context.Context;
import reactor.util.context.ContextView;
import reactor.util.retry.Retry;
import reactor.util.retry.RetryBackoffSpec;

/**
 * Feeds the failed attempts of one request to its {@link Retry} spec, and reports when to try
 * again.
 *
 * <p>The spec sees one failure at a time: failures that occur before it has reacted to the previous
 * one are skipped. If the spec completes, the last attempt that it allowed is still made.
 *
 * <p>The spec is application code, so this class runs it without the engine lock and is
 * thread-safe.
 */
final class RetryDriver implements CoreSubscriber<Object> {

  private final Retry retry;
  private final Scheduler scheduler;
  private final Context context;
  private final Runnable onRetry;
  private final Consumer<@Nullable Throwable> onExhausted;

  /** Has a linked queue because the default one preallocates more than a kilobyte. */
  private final Sinks.Many<Retry.RetrySignal> failures =
      Sinks.unsafe().many().unicast().onBackpressureBuffer(new ConcurrentLinkedQueue<>());

  /** Only the thread that sets this flag emits a failure, which serializes the emissions. */
  private final AtomicBoolean backingOff = new AtomicBoolean();

  private long failureCount;
  private volatile @Nullable Throwable lastFailure;
  private volatile @Nullable Subscription companion;
  private volatile boolean completed;
  private volatile boolean cancelled;

  /**
   * Creates a driver without calling the spec yet.
   *
   * @param onExhausted receives the spec's own error, or null if it simply allows no more attempts
   */
  RetryDriver(
      Retry retry,
      Scheduler scheduler,
      Context context,
      Runnable onRetry,
      Consumer<@Nullable Throwable> onExhausted) {
    this.retry = retry;
    this.scheduler = scheduler;
    this.context = Contexts.withErrorStop(context);
    this.onRetry = onRetry;
    this.onExhausted = onExhausted;
  }

  /** Returns whether the spec has yet to react to the last failure. */
  boolean isBackingOff() {
    return backingOff.get();
  }

  /** Must be called on the callback scheduler. */
  void onAttemptFailed(Throwable failure) {
    if (cancelled || !backingOff.compareAndSet(false, true)) {
      return;
    }
    if (completed) {
      onExhausted.accept(null);
      return;
    }
    lastFailure = failure;
    try {
      if (companion == null) {
        specOnLockerTime().generateCompanion(failures.asFlux()).subscribe(this);
      }
      failures.tryEmitNext(new FailedAttempt(failureCount++, failure, context));
    } catch (Throwable e) {
      onError(e);
    }
  }

  void cancel() {
    cancelled = true;
    Subscription subscription = companion;
    if (subscription != null) {
      scheduler.schedule(subscription::cancel);
    }
  }

  /** Makes a backoff spec use the locker's timer, unless the caller has chosen a scheduler. */
  @SuppressWarnings("ReferenceEquality") // only the default instance itself is replaced
  private Retry specOnLockerTime() {
    return retry instanceof RetryBackoffSpec backoff
            && backoff.backoffSchedulerSupplier.get() == Schedulers.parallel()
        ? backoff.scheduler(scheduler)
        : retry;
  }

  @Override
  public Context currentContext() {
    return context;
  }

  @Override
  public void onSubscribe(Subscription subscription) {
    companion = subscription;
    if (cancelled) {
      subscription.cancel();
    } else {
      subscription.request(Long.MAX_VALUE);
    }
  }

  @Override
  public void onNext(Object trigger) {
    backingOff.set(false);
    if (!cancelled) {
      onRetry.run();
    }
  }

  @Override
  @SuppressWarnings("ReferenceEquality") // detects a spec that rethrows the failure it was given
  public void onError(Throwable error) {
    if (!cancelled) {
      onExhausted.accept(error == lastFailure || Exceptions.isRetryExhausted(error) ? null : error);
    }
  }

  @Override
  public void onComplete() {
    completed = true;
    if (!cancelled && backingOff.get()) {
      onExhausted.accept(null);
    }
  }

  private record FailedAttempt(long totalRetries, Throwable failure, ContextView retryContextView)
      implements Retry.RetrySignal {
    @Override
    public long totalRetriesInARow() {
      return totalRetries;
    }
  }
}
