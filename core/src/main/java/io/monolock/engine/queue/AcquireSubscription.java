// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static java.util.Objects.requireNonNull;

import io.monolock.Lock;
import io.monolock.LockActivity;
import io.monolock.LockNotAcquiredException;
import io.monolock.engine.lease.Acquisition;
import io.monolock.engine.lease.Hold;
import io.monolock.engine.multikey.PartSequence;
import io.monolock.engine.runtime.EnclosingScope;
import io.monolock.engine.runtime.EngineContext;
import io.monolock.engine.runtime.Failures;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Subscription;
import reactor.core.CoreSubscriber;
import reactor.core.publisher.Operators;

/**
 * One subscription to {@code acquire} or {@code tryAcquire}. It gets a hold from an {@link
 * AcquireRequest}, or from a {@link PartSequence} if the store cannot take all keys at once.
 *
 * <p>This is a custom source because several Reactor operators silently drop a value that arrives
 * after cancellation, which would leak the lock. Here a granted lock is either delivered or given
 * back.
 */
final class AcquireSubscription
    implements Subscription, AcquireRequest.Listener, PartSequence.Caller {

  private enum State {
    NEW,
    /** Waits for the keys, or for the callback scheduler to deliver them. */
    PENDING,
    DELIVERED,
    FAILED,
    CANCELLED
  }

  private final EngineContext engine;
  private final WaitQueues queues;
  private final Set<AcquireSubscription> pending;
  private final Acquisition acquisition;
  private final Call call;
  private final boolean emptyIfBusy;
  private final Function<Hold, Lock> handleFactory;
  private final CoreSubscriber<? super Lock> subscriber;

  private State state = State.NEW;

  // While the subscription is pending, one of these two acquires the keys.
  private @Nullable AcquireRequest request;

  private @Nullable PartSequence parts;
  private @Nullable Hold hold;

  /** Creates a subscription, without the engine lock. It is in {@code pending} while it waits. */
  AcquireSubscription(
      WaitQueues queues,
      Set<AcquireSubscription> pending,
      Acquisition acquisition,
      LockStore store,
      boolean emptyIfBusy,
      Function<Hold, Lock> handleFactory,
      CoreSubscriber<? super Lock> subscriber) {
    this.engine = queues.context().engine();
    this.pending = pending;
    this.queues = queues;
    this.acquisition = acquisition;
    this.call =
        new Call(
            engine, acquisition, store, emptyIfBusy || acquisition.options().waitAtMost().isZero());
    this.emptyIfBusy = emptyIfBusy;
    this.handleFactory = handleFactory;
    this.subscriber = subscriber;
  }

  @Override
  public void request(long n) {
    if (Operators.validate(n)) {
      engine.lock().run(this::start);
    }
  }

  @Override
  public void cancel() {
    engine.lock().run(this::onCancel);
  }

  long id() {
    return acquisition.id();
  }

  private LockKeys keys() {
    return acquisition.keys();
  }

  @Override
  public boolean isSingleAttempt() {
    return call.isSingleAttempt();
  }

  @Override
  public long waitDeadline() {
    return call.waitDeadline();
  }

  Optional<LockActivity> activity() {
    return state == State.PENDING
        ? Optional.of(
            acquisition.toActivity(LockActivity.State.WAITING, call.waited(), Duration.ZERO))
        : Optional.empty();
  }

  // Waiting

  private void start() {
    if (state != State.NEW) {
      return;
    }
    state = State.PENDING;
    call.start(queues.context().nextSequence());
    if (acquisition.hasSeveralParts()) {
      parts = new PartSequence(engine, queues.context().arbiter(), this, acquisition);
    } else {
      request = newRequest(acquisition);
    }
    pending.add(this);
    engine.observer().asked(id(), keys(), acquisition.options(), acquisition.context());
    enqueue();
  }

  private void enqueue() {
    if (parts != null) {
      parts.start();
    } else {
      requireNonNull(request).enqueue();
    }
  }

  @Override
  public AcquireRequest newRequest(Acquisition part) {
    return new AcquireRequest(queues, call, part, this);
  }

  @Override
  public void onWaiting() {
    if (parts != null) {
      parts.onWaiting();
    }
    call.onWaiting();
  }

  // Success

  @Override
  public void onGranted(Hold granted) {
    if (parts != null) {
      parts.onGranted(granted);
    } else {
      deliver(granted);
    }
  }

  @Override
  public void deliver(Hold granted) {
    hold = granted;
    engine.dispatch(
        call.callbacks(),
        () -> engine.lock().call(this::takeHandle).ifPresent(handle -> emit(handle, granted)));
  }

  private Optional<Lock> takeHandle() {
    if (engine.isClosed()) {
      onLockerClosed();
    }
    Hold granted = hold;
    if (granted == null) {
      return Optional.empty();
    }
    if (!granted.isValid()) {
      onEndedBeforeDelivery(granted);
      return Optional.empty();
    }
    hold = null;
    request = null;
    parts = null;
    state = State.DELIVERED;
    call.onDelivered();
    pending.remove(this);
    engine.observer().acquired(id(), keys(), call.waited(), call.attempts());
    return Optional.of(handleFactory.apply(granted));
  }

  /** Runs without the engine lock. */
  private void emit(Lock handle, Hold granted) {
    try {
      subscriber.onNext(handle);
    } catch (Throwable e) {
      // Reactor's operators rethrow fatal errors instead of signalling them.
      engine.lock().run(granted::release);
      subscriber.onError(e);
      return;
    }
    subscriber.onComplete();
  }

  private void onEndedBeforeDelivery(Hold granted) {
    // A single attempt is repeated only if its hold was revoked, not if it merely expired.
    boolean mayRetry = isSingleAttempt() ? granted.hasEnded() : engine.now() < waitDeadline();
    if (mayRetry) {
      hold = null;
      enqueue(); // Before the keys are given back, so that no younger waiter gets them.
      granted.abandon();
    } else {
      fail(Failures.forCaller("deliver the lock on", keys(), Failures.expiredBeforeDelivery()));
    }
  }

  @Override
  public void startOver() {
    if (!isSingleAttempt() && engine.now() < waitDeadline()) {
      enqueue();
    } else {
      fail(Failures.forCaller("lock", keys(), Failures.partLost()));
    }
  }

  @Override
  public void onAttemptAbandoned(AcquireRequest displaced) {
    if (parts != null) {
      parts.onAttemptAbandoned(displaced);
    }
  }

  // Failure and cancellation

  void onLockerClosed() {
    fail(Failures.closed(keys()));
  }

  @Override
  public void fail(Throwable error) {
    if (state == State.PENDING) {
      endWithoutLock(State.FAILED, error);
      engine.dispatch(call.callbacks(), () -> emitFailure(error));
    }
  }

  /** Runs without the engine lock. */
  private void emitFailure(Throwable error) {
    if (engine.lock().call(() -> state == State.CANCELLED)) {
      return;
    }
    if (emptyIfBusy && error instanceof LockNotAcquiredException) {
      subscriber.onComplete();
    } else if (error instanceof LockNotAcquiredException timeout) {
      subscriber.onError(EnclosingScope.explain(timeout, acquisition.context()));
    } else {
      subscriber.onError(error);
    }
  }

  private void onCancel() {
    if (state == State.PENDING) {
      endWithoutLock(
          State.CANCELLED,
          LockNotAcquiredException.cancelled(keys().asSet(), call.attempts(), call.waited()));
    } else if (state != State.DELIVERED) {
      state = State.CANCELLED;
    }
  }

  private void endWithoutLock(State end, Throwable error) {
    state = end;
    pending.remove(this);
    engine.observer().notAcquired(id(), keys(), call.waited(), call.attempts(), error);
    if (parts != null) {
      parts.giveBack();
    } else {
      requireNonNull(request).withdraw();
    }
    if (hold != null) {
      engine.observer().abandoned(id(), keys());
      hold.abandon();
      hold = null;
    }
  }
}
