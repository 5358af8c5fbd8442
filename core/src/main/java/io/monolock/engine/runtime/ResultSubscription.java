// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.runtime;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Subscription;
import reactor.core.CoreSubscriber;
import reactor.core.publisher.Operators;
import reactor.core.publisher.Signal;

/**
 * A subscription to an operation with at most one result. The operation starts at the first
 * request, and its result is signalled on the callback scheduler unless the subscriber has
 * cancelled.
 *
 * <p>The protected methods run under the engine lock.
 */
public abstract class ResultSubscription<T> implements Subscription {

  private enum State {
    NEW,
    RUNNING,
    /** The result is known and waits for the callback scheduler. */
    READY,
    DONE
  }

  protected final EngineContext engine;
  private final CoreSubscriber<? super T> subscriber;
  private final Executor callbacks;

  private State state = State.NEW;
  private TimerWheel.@Nullable Timeout timeout;

  protected ResultSubscription(EngineContext engine, CoreSubscriber<? super T> subscriber) {
    this.engine = engine;
    this.subscriber = subscriber;
    this.callbacks = engine.callbacks().forSubscriber();
  }

  /** Starts the operation. */
  protected abstract void start();

  /** Called if the subscriber cancels after the start and before the result is signalled. */
  protected void onCancel() {}

  /** Runs a task after the delay, unless the operation has ended by then. */
  protected final void setTimeout(Duration delay, Runnable task) {
    if (isRunning()) {
      timeout = engine.timers().afterOrOnStop(delay, task);
    }
  }

  protected final boolean isRunning() {
    return state == State.RUNNING;
  }

  /** Completes with a value, or empty if it is null. Only the first result counts. */
  protected final void complete(@Nullable T value) {
    completeWith(() -> value == null ? Signal.complete() : Signal.next(value));
  }

  protected final void fail(Throwable error) {
    completeWith(() -> Signal.error(error));
  }

  /** Completes with a result that is computed under the engine lock just before it is signalled. */
  protected final void completeWith(Supplier<Signal<T>> result) {
    if (isRunning()) {
      state = State.READY;
      engine.timers().cancel(timeout);
      engine.dispatch(
          callbacks, () -> engine.lock().call(() -> take(result)).ifPresent(this::emit));
    }
  }

  private Optional<Signal<T>> take(Supplier<Signal<T>> result) {
    if (state != State.READY) {
      return Optional.empty();
    }
    state = State.DONE;
    return Optional.of(result.get());
  }

  private void emit(Signal<T> result) {
    if (!result.isOnNext()) {
      result.accept(subscriber);
      return;
    }
    try {
      result.accept(subscriber);
    } catch (Throwable e) {
      // Reactor's operators rethrow fatal errors instead of signalling them.
      subscriber.onError(e);
      return;
    }
    subscriber.onComplete();
  }

  @Override
  public final void request(long n) {
    if (Operators.validate(n)) {
      engine.lock().run(this::handleRequest);
    }
  }

  private void handleRequest() {
    if (state == State.NEW) {
      state = State.RUNNING;
      start();
    }
  }

  @Override
  public final void cancel() {
    engine.lock().run(this::handleCancel);
  }

  private void handleCancel() {
    State previous = state;
    state = State.DONE;
    if (previous == State.RUNNING || previous == State.READY) {
      engine.timers().cancel(timeout);
      onCancel();
    }
  }
}
