// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static java.util.Objects.requireNonNull;

import io.monolock.Lock;
import io.monolock.LockActivity;
import io.monolock.LockMode;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockStoreException;
import io.monolock.engine.lease.Acquisition;
import io.monolock.engine.lease.Hold;
import io.monolock.engine.multikey.PartSequence;
import io.monolock.engine.queue.WaitLimits.Priority;
import io.monolock.engine.runtime.EnclosingScope;
import io.monolock.engine.runtime.EngineContext;
import io.monolock.engine.runtime.Failures;
import io.monolock.engine.runtime.Nanos;
import io.monolock.internal.adapter.EnclosingLocks;
import io.monolock.internal.adapter.LockedRequest;
import io.monolock.internal.adapter.TriggerDelay;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.Collections;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Subscription;
import reactor.core.CoreSubscriber;
import reactor.core.publisher.Operators;

/**
 * One subscription to {@code acquire} or {@code tryAcquire}. It gets a hold from a {@link Waiter},
 * or from a {@link PartSequence} if the store cannot take all keys at once.
 *
 * <p>This is a custom source because several Reactor operators silently drop a value that arrives
 * after cancellation, which would leak the lock. Here a granted lock is either delivered or given
 * back.
 */
final class Call implements Subscription, PartSequence.Caller {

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
  private final Acquisition acquisition;
  private final LockStore store;
  private final Executor callbacks;
  private final boolean singleAttempt;
  private final boolean emptyIfBusy;
  private final Function<Hold, Lock> handleFactory;
  private final CoreSubscriber<? super Lock> subscriber;

  private State state = State.NEW;
  private Priority priority;
  private long startedAt;
  private long arrival;
  private int attempts;
  private long busyTime;
  private boolean hasWaited;
  private boolean missedReply;

  // While the call is pending, one of these two acquires the keys.
  private @Nullable Waiter waiter;
  private @Nullable PartSequence parts;

  private @Nullable Hold hold;

  /** Must be called without the engine lock. */
  Call(
      WaitQueues queues,
      Acquisition acquisition,
      LockStore store,
      boolean emptyIfBusy,
      Function<Hold, Lock> handleFactory,
      CoreSubscriber<? super Lock> subscriber) {
    this.engine = queues.engine();
    this.queues = queues;
    this.acquisition = acquisition;
    this.store = store;
    this.callbacks = engine.callbacks().forSubscriber();
    this.singleAttempt = emptyIfBusy || acquisition.options().waitAtMost().isZero();
    this.emptyIfBusy = emptyIfBusy;
    this.handleFactory = handleFactory;
    this.subscriber = subscriber;
    EnclosingLocks around = EnclosingLocks.of(acquisition.context());
    this.priority =
        singleAttempt || (around != null && around.isHeld()) ? Priority.HIGH : Priority.NORMAL;
  }

  /** Returns whether an enclosing scope excludes this call. Must not run under the engine lock. */
  boolean isExcludedByOwnLock() {
    boolean isReader = LockMode.of(acquisition.options()) == LockMode.SHARED;
    return isInsideOwnLock(mode -> !isReader || mode != LockMode.SHARED);
  }

  /** A permit, or a call with a scope's token, can hold the keys beside that scope. */
  private boolean isInsideOwnLock(Predicate<LockMode> scopeModes) {
    Predicate<EnclosingScope.Owner> isRival =
        owner ->
            owner.store().equals(engine.store())
                && !owner.token().equals(suppliedToken())
                && scopeModes.test(owner.mode());
    return LockMode.of(acquisition.options()) != LockMode.PERMIT
        && !Collections.disjoint(
            keys().asSet(), EnclosingScope.keysAround(acquisition.context(), isRival));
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

  LockKeys keys() {
    return acquisition.keys();
  }

  @Nullable String suppliedToken() {
    return acquisition.options().token().orElse(null);
  }

  /** Returns the view of the store for the requested lock mode. */
  LockStore store() {
    return store;
  }

  Executor callbacks() {
    return callbacks;
  }

  @Override
  public boolean isSingleAttempt() {
    return singleAttempt;
  }

  Priority priority() {
    return priority;
  }

  boolean isDelivered() {
    return state == State.DELIVERED;
  }

  long startedAt() {
    return startedAt;
  }

  /** Returns the sequence number that orders all calls of the locker by age. */
  long arrival() {
    return arrival;
  }

  Duration waited() {
    return Duration.ofNanos(engine.now() - startedAt);
  }

  @Override
  public long waitDeadline() {
    return Nanos.after(startedAt, acquisition.options().waitAtMost());
  }

  /** Returns until when a single attempt is repeated after a transient store error. */
  long storeRetryDeadline() {
    return Math.min(Nanos.after(startedAt, acquisition.options().waitForStore()), latestAttempt());
  }

  /** Returns the time after which a single attempt could repeat what another instance has run. */
  long latestAttempt() {
    long limit = TriggerDelay.limit(acquisition.options());
    return limit == 0
        ? Nanos.NEVER
        : Nanos.sum(startedAt - TriggerDelay.of(acquisition.context()), limit);
  }

  /** Returns whether the caller would wait for the store to recover. */
  boolean waitsForStore() {
    return !singleAttempt || engine.now() < storeRetryDeadline();
  }

  Optional<LockActivity> activity() {
    return state == State.PENDING
        ? Optional.of(acquisition.toActivity(LockActivity.State.WAITING, waited(), Duration.ZERO))
        : Optional.empty();
  }

  // Waiting

  private void start() {
    if (state != State.NEW) {
      return;
    }
    engine.observer().asked(id(), keys(), acquisition.options(), acquisition.context());
    if (priority == Priority.NORMAL && queues.isAwaited(acquisition.parts())) {
      priority = Priority.LOW;
    }
    LockStoreException overload = queues.tryAddCall(this);
    if (overload != null) {
      refuse(overload);
      return;
    }
    state = State.PENDING;
    startedAt = engine.now();
    arrival = queues.nextSequence();
    if (acquisition.hasSeveralParts()) {
      parts = new PartSequence(engine, queues.arbiter(), this, acquisition);
    } else {
      waiter = newRequest(acquisition);
    }
    enqueue();
  }

  private void refuse(LockStoreException overload) {
    state = State.FAILED;
    engine.observer().notAcquired(id(), keys(), Duration.ZERO, 0, overload);
    engine
        .lock()
        .afterUnlock(() -> queues.limits().signalRefusal(callbacks, () -> emitFailure(overload)));
  }

  private void enqueue() {
    if (parts != null) {
      parts.start();
    } else {
      requireNonNull(waiter).enqueue();
    }
  }

  @Override
  public Waiter newRequest(Acquisition part) {
    return new Waiter(queues, this, part);
  }

  /** Records that the current waiter cannot be served at once. */
  void onWaiting() {
    if (parts != null) {
      parts.onWaiting();
    }
    if (!hasWaited) {
      hasWaited = true;
      engine.observer().waiting(id(), keys());
    }
  }

  void countAttempt() {
    attempts++;
  }

  /** Returns how long the call has waited for earlier parts because they were busy. */
  long busyTime() {
    return busyTime;
  }

  void addBusyTime(long nanos) {
    busyTime += nanos;
  }

  /** Returns whether the call last gave its parts back because one got no final answer in time. */
  boolean hasMissedReply() {
    return missedReply;
  }

  void setMissedReply(boolean missed) {
    missedReply = missed;
  }

  // Success

  void onGranted(Hold granted) {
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
        callbacks,
        () -> engine.lock().call(this::takeHandle).ifPresent(handle -> handOut(handle, granted)));
  }

  private Optional<Lock> takeHandle() {
    failIfLockerClosed();
    Hold granted = hold;
    if (granted == null) {
      return Optional.empty();
    }
    if (!granted.isValid()) {
      onEndedBeforeDelivery(granted);
      return Optional.empty();
    }
    hold = null;
    waiter = null;
    parts = null;
    state = State.DELIVERED;
    queues.onCallEnded(this);
    engine.observer().acquired(id(), keys(), waited(), attempts);
    return Optional.of(handleFactory.apply(granted));
  }

  /** Runs without the engine lock. */
  private void handOut(Lock handle, Hold granted) {
    LockedRequest request = LockedRequest.of(acquisition.context());
    if (request == null) {
      emit(handle, granted);
    } else {
      request.deliver(acquisition.context(), () -> emit(handle, granted), callbacks);
    }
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
    boolean mayRetry = singleAttempt ? granted.hasEnded() : engine.now() < waitDeadline();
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
    if (!singleAttempt && engine.now() < waitDeadline()) {
      enqueue();
    } else {
      fail(Failures.forCaller("lock", keys(), Failures.partLost()));
    }
  }

  /** Reports that an attempt with the token of the call or its earlier parts was given up. */
  void onAttemptAbandoned(Waiter displaced) {
    if (parts != null) {
      parts.onAttemptAbandoned(displaced);
    }
  }

  // Failure and cancellation

  void failIfLockerClosed() {
    if (engine.isClosedTo(keys())) {
      fail(Failures.closed(keys()));
    }
  }

  /** Ends a pending call, and withdraws its waiter. */
  void fail(Throwable error) {
    if (state == State.PENDING) {
      endWithoutLock(State.FAILED, error);
      engine.dispatch(callbacks, () -> emitFailure(error));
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
      subscriber.onError(explain(timeout));
    } else if (error instanceof LockStoreException failure && isHeldUpByReplicas(failure)) {
      subscriber.onError(Failures.replicasLag(keys(), failure));
    } else {
      subscriber.onError(error);
    }
  }

  /** A time limit that ends the wait for replicas must not look like an outage. */
  private boolean isHeldUpByReplicas(LockStoreException failure) {
    return failure.reason() == StoreProblem.Reason.UNKNOWN_OUTCOME
        && failure.isTransient()
        && !failure.isLimitExceeded()
        && acquisition.parts().stream().anyMatch(store::areReplicasLagging);
  }

  /**
   * Also warns if the call has waited for its own scope, because an HTTP response hides that cause.
   * A single attempt may be a deliberate check, and another permit may have become free.
   */
  private LockNotAcquiredException explain(LockNotAcquiredException timeout) {
    LockNotAcquiredException explained = EnclosingScope.explain(timeout, acquisition.context());
    if (!isSingleAttempt() && isInsideOwnLock(anyMode -> true)) {
      engine.lock().run(() -> engine.warnings().waitedForOwnScope(explained));
    }
    return explained;
  }

  private void onCancel() {
    if (state == State.PENDING) {
      endWithoutLock(
          State.CANCELLED, LockNotAcquiredException.cancelled(keys().asSet(), attempts, waited()));
    } else if (state != State.DELIVERED) {
      state = State.CANCELLED;
    }
  }

  private void endWithoutLock(State end, Throwable error) {
    state = end;
    queues.onCallEnded(this);
    engine.observer().notAcquired(id(), keys(), waited(), attempts, error);
    if (parts != null) {
      parts.giveBack();
    } else {
      requireNonNull(waiter).withdraw();
    }
    if (hold != null) {
      engine.observer().abandoned(id(), keys());
      hold.abandon();
      hold = null;
    }
  }
}
