// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.runtime;

import static java.util.Objects.requireNonNull;

import io.monolock.store.StoreFailure;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Subscription;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.CoreSubscriber;
import reactor.core.publisher.Mono;
import reactor.util.context.Context;

/**
 * One call to the store, with a timeout.
 *
 * <p>A command is never cancelled once it is sent, because it could still take effect unnoticed. A
 * timeout is reported to {@link #onFailure}, and a response that arrives later is still passed to
 * {@link #onResponse}.
 *
 * <p>{@link #call}, {@link #onSubscribed}, {@link #beforeFailure} and the subscriber methods run
 * without the engine lock. All other methods require it.
 */
public abstract class StoreCommand<T> implements CoreSubscriber<T> {

  private enum State {
    /** Not sent yet, so it can still be withdrawn. */
    NEW,
    IN_FLIGHT,
    /** Timed out, but a response is still expected during the grace period. */
    OVERDUE,
    /** No response is expected any more, and the outcome is unknown. */
    IN_DOUBT,
    DONE
  }

  private static final Logger LOG = LoggerFactory.getLogger(StoreCommand.class);

  private final EngineContext engine;
  private final Context context;

  private State state = State.NEW;
  private TimerWheel.@Nullable Timeout timeout;

  /** Whether the store is being notified of a timeout, and may close the connection in response. */
  private boolean reportingTimeout;

  protected StoreCommand(EngineContext engine, Context context) {
    this.engine = engine;
    this.context = Contexts.withErrorStop(context);
  }

  /** Assembles the store call. */
  protected abstract Mono<T> call();

  /** Called once the store call has been subscribed. */
  protected void onSubscribed() {}

  /** Handles the response, even after a timeout. */
  protected abstract void onResponse(T response);

  /** Handles an error or the timeout, whichever comes first. */
  protected abstract void onFailure(StoreFailure failure);

  /** Called when the grace period starts. */
  protected void onOverdue() {}

  /**
   * Called once, when the engine stops waiting for this command.
   *
   * @param inDoubt whether the command may have taken effect, or may still do so
   */
  protected void onFinished(boolean inDoubt) {}

  /**
   * Called without the engine lock, before an error or the timeout of a sent command is handled.
   */
  protected void beforeFailure() {}

  /** Returns how long after the timeout a response is still expected. */
  protected Duration gracePeriod() {
    return Duration.ZERO;
  }

  protected StoreFailure timeoutFailure() {
    return Failures.timeout(engine.commandTimeout());
  }

  /** Sends the command after this transition, unless it was withdrawn or has timed out. */
  public final void send() {
    if (state == State.NEW) {
      markInFlight();
      engine.callStore(this::subscribeToStore);
    }
  }

  /** Marks the command as sent, for a command whose response comes from another command's call. */
  protected final void markInFlight() {
    state = State.IN_FLIGHT;
  }

  /** Starts the command timeout. It also runs while the command waits to be sent. */
  public final void startTimeout() {
    startTimeout(engine.commandTimeout());
  }

  /** Starts the command timeout, shortened to the time after which a response would be useless. */
  public final void startTimeout(Duration atMost) {
    boolean full = atMost.compareTo(engine.commandTimeout()) >= 0;
    setTimer(full ? engine.commandTimeout() : atMost, () -> onTimeout(full));
  }

  /** Drops the command if it has not been sent, and returns whether it was dropped. */
  public final boolean withdraw() {
    if (state != State.NEW) {
      return false;
    }
    markDone();
    onFinished(false);
    return true;
  }

  /** Ends the command as if the store had signalled this failure. */
  public final void fail(StoreFailure failure) {
    reportFailure(markDone(), failure);
  }

  public final boolean isOverdue() {
    return state == State.OVERDUE;
  }

  private void subscribeToStore() {
    try {
      requireNonNull(call(), "the store returned null").subscribe(this);
    } catch (Throwable e) {
      onError(e);
    }
    onSubscribed();
  }

  private void setTimer(Duration delay, Runnable task) {
    timeout = engine.timers().afterOrOnStop(delay, task);
  }

  /** Handles the timeout in two transitions, with a call to the store between them. */
  private void onTimeout(boolean extensible) {
    if (withdraw()) {
      onFailure(timeoutFailure());
      return;
    }
    reportingTimeout = true;
    engine
        .lock()
        .afterUnlock(
            () -> {
              runBeforeFailure();
              Duration disconnected = reportTimeoutToStore();
              engine.lock().run(() -> onTimeoutReported(extensible ? disconnected : Duration.ZERO));
            });
  }

  private void runBeforeFailure() {
    try {
      beforeFailure();
    } catch (Throwable e) {
      LOG.error("The store threw an exception when it was asked about a failed call", e);
    }
  }

  /** Lets the store replace a dead connection, and returns how long it had no connection. */
  private Duration reportTimeoutToStore() {
    try {
      return requireNonNull(
          engine.store().overdue(engine.commandTimeout()), "the store returned null");
    } catch (Throwable e) {
      LOG.error("LockStore.overdue threw an exception", e);
      return Duration.ZERO;
    }
  }

  private void onTimeoutReported(Duration extraTime) {
    reportingTimeout = false;
    if (state != State.IN_FLIGHT) {
      return;
    }
    if (!extraTime.isZero()) {
      // Time spent waiting for a connection is added to the timeout, once.
      setTimer(extraTime, () -> onTimeout(false));
      return;
    }
    if (gracePeriod().isZero()) {
      stopWaiting();
    } else {
      state = State.OVERDUE;
      setTimer(gracePeriod(), this::stopWaiting);
      onOverdue();
    }
    onFailure(timeoutFailure());
  }

  private void stopWaiting() {
    state = State.IN_DOUBT;
    onFinished(true);
  }

  /** Returns the previous state. */
  private State markDone() {
    State previous = state;
    state = State.DONE;
    engine.timers().cancel(timeout);
    timeout = null;
    return previous;
  }

  private void complete(T response) {
    State previous = markDone();
    if (previous == State.DONE) {
      return;
    }
    try {
      onResponse(requireNonNull(response, "the store emitted null"));
    } catch (Throwable e) {
      engine.lock().afterUnlock(() -> LOG.error("Could not process a store response", e));
      reportFailure(previous, Failures.fromStore(e));
      return;
    }
    if (previous != State.IN_DOUBT) {
      onFinished(false);
    }
  }

  private void reportFailure(State previous, StoreFailure failure) {
    if (previous == State.IN_FLIGHT || previous == State.OVERDUE) {
      onFinished(failure.isInDoubt());
    }
    if (previous == State.IN_FLIGHT) {
      onFailure(rootCause(failure));
    }
    afterStoreFailure(failure);
  }

  /** Receives the store's own failure, even if a timeout was reported in its place. */
  protected void afterStoreFailure(StoreFailure failure) {}

  /** If the timeout made the store close the connection, the timeout is the real cause. */
  protected final StoreFailure rootCause(StoreFailure failure) {
    return reportingTimeout && failure.isInDoubt() ? timeoutFailure() : failure;
  }

  @Override
  public final Context currentContext() {
    return context;
  }

  @Override
  public final void onSubscribe(Subscription subscription) {
    subscription.request(Long.MAX_VALUE);
  }

  @Override
  public final void onNext(T response) {
    engine.lock().run(() -> complete(response));
  }

  @Override
  public final void onError(Throwable error) {
    runBeforeFailure();
    StoreFailure failure = Failures.fromStore(error);
    engine.lock().run(() -> fail(failure));
  }

  @Override
  public final void onComplete() {
    if (engine.lock().call(() -> state != State.DONE)) {
      onError(new IllegalStateException("a store call completed without a value"));
    }
  }
}
