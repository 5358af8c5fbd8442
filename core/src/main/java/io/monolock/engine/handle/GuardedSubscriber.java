// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.handle;

import static java.util.Objects.requireNonNull;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockerClosedException;
import io.monolock.engine.runtime.EnclosingScope;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import org.reactivestreams.Subscription;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.CoreSubscriber;
import reactor.core.publisher.Operators;
import reactor.util.context.Context;

/**
 * Subscribes to a body that needs a lock, and forwards its signals only while the lock is valid.
 *
 * <p>No combination of Reactor's operators does all of this: race the body against the loss of the
 * lock, check each signal against the deadline, let a cancelled body finish on request, and survive
 * fatal errors so that the lock is still released.
 *
 * <p>Elements pass through on the body's thread without taking the engine lock, so this class is
 * thread-safe by itself.
 */
final class GuardedSubscriber<T> implements CoreSubscriber<T>, Subscription, EnclosingScope {

  private static final Logger LOG = LoggerFactory.getLogger(GuardedSubscriber.class);

  /** The context key under which nested bodies find the innermost body that owns its lock. */
  private static final Object SCOPE_KEY = EnclosingScope.class;

  private final LockHandle lock;
  private final boolean ownsLock;
  private final @Nullable Function<? super Lock, ? extends Publisher<T>> body;
  private final CoreSubscriber<? super T> downstream;
  private final Context context;

  /** The lock of the enclosing scope, if this body owns its lock and is nested. */
  private final @Nullable LockHandle parent;

  private final Executor callbacks;
  private final SignalSerializer<T> signals;
  private final DeferredSubscription upstream = new DeferredSubscription();

  /** Set by whichever comes first: the body's terminal signal, an abort or a cancellation. */
  private final AtomicBoolean decided = new AtomicBoolean();

  private volatile boolean started;

  /** Whether the downstream has cancelled and the body continues because of finishOnCancel. */
  private volatile boolean detached;

  /** Whether the body has terminated or received its cancellation. */
  private volatile boolean stopped;

  /** Runs the body of a {@link LockScope}. */
  static <T> void runAsOwner(
      LockHandle lock,
      Function<? super Lock, ? extends Publisher<T>> body,
      CoreSubscriber<? super T> downstream) {
    new GuardedSubscriber<T>(lock, true, body, downstream).start();
  }

  /** Runs a body under a lock that its caller releases. */
  static <T> void runWhileHeld(
      LockHandle lock, Publisher<T> body, CoreSubscriber<? super T> downstream) {
    new GuardedSubscriber<T>(lock, false, handle -> body, downstream).start();
  }

  /** Keeps the lock alive and signals its loss, without a body. */
  static <T> void watch(LockHandle lock, CoreSubscriber<? super T> downstream) {
    new GuardedSubscriber<T>(lock, false, null, downstream).start();
  }

  private GuardedSubscriber(
      LockHandle lock,
      boolean ownsLock,
      @Nullable Function<? super Lock, ? extends Publisher<T>> body,
      CoreSubscriber<? super T> downstream) {
    this.lock = lock;
    this.ownsLock = ownsLock;
    this.body = body;
    this.downstream = downstream;
    this.callbacks = lock.newCallbackExecutor();
    this.signals = new SignalSerializer<>(downstream, this::onDownstreamThrew);
    Context outer = downstream.currentContext();
    this.context = ownsLock ? outer.put(SCOPE_KEY, this) : outer;
    GuardedSubscriber<?> enclosing = ownsLock ? enclosingScope() : null;
    this.parent = enclosing == null ? null : enclosing.lock;
  }

  private void start() {
    if (parent != null) {
      parent.addNestedScope(lock);
    }
    downstream.onSubscribe(this);
    lock.addBody(this);
    if (loss() != null) {
      return; // The handle calls onLockEnded.
    }
    if (ownsLock && !lock.setOwningBody(this)) {
      abortForClose();
    }
    if (body != null && !decided.get()) {
      started = true;
      try {
        requireNonNull(body.apply(lock), "the lock body must not be null").subscribe(this);
      } catch (Throwable e) {
        onBodyThrew(e);
      }
    }
  }

  @Override
  public Set<String> heldKeys(Predicate<LockStore> stores) {
    Set<String> keys = new TreeSet<>();
    for (GuardedSubscriber<?> scope = this; scope != null; scope = scope.enclosingScope()) {
      if (scope.lock.isValid() && stores.test(scope.lock.store())) {
        keys.addAll(scope.lock.keys());
      }
    }
    return keys;
  }

  // Called by the handle

  boolean hasStopped() {
    return stopped;
  }

  /** Returns whether a closing scope waits for this body instead of aborting it. */
  boolean delaysRelease() {
    return !stopped && (ownsLock || decided.get());
  }

  void onLockEnded() {
    callbacks.execute(this::abortIfLost);
  }

  void onLockerClosed() {
    callbacks.execute(this::abortForClose);
  }

  void abortOnCallbackThread(Throwable error) {
    if (decide()) {
      callbacks.execute(() -> cancelBodyAndFail(error));
    }
  }

  // Signals from the body

  @Override
  public Context currentContext() {
    return context;
  }

  @Override
  public void onSubscribe(Subscription subscription) {
    try {
      upstream.set(subscription);
    } catch (Throwable e) {
      onBodyThrew(e);
    }
  }

  @Override
  public void onNext(T value) {
    if (abortIfLost() || decided.get()) {
      cancelBody(); // A scheduled cancellation may be waiting for this very thread.
      Operators.onDiscard(value, context);
    } else {
      signals.next(value);
    }
  }

  @Override
  public void onComplete() {
    if (!abortIfLost() && decide()) {
      markStopped();
      if (!detached) {
        signals.complete();
      }
    }
  }

  @Override
  public void onError(Throwable signalled) {
    Throwable error =
        signalled != null
            ? signalled
            : new NullPointerException("the lock body signalled a null error");
    if (!decide() || detached) {
      if (!(error instanceof LockLostException)) { // The loss of a nested lock has its own warning.
        LOG.warn("The body under lock {} failed after it was cancelled", keysForLog(), error);
      }
      markStopped();
      return;
    }
    LockLostException loss = loss();
    if (loss != null) {
      error.addSuppressed(loss);
    }
    markStopped();
    signals.error(error);
  }

  private void onBodyThrew(Throwable e) {
    cancelUpstream();
    onError(e);
  }

  // Signals from the downstream

  @Override
  public void request(long n) {
    try {
      upstream.request(n);
    } catch (Throwable e) {
      onBodyThrew(e);
    }
  }

  @Override
  public void cancel() {
    signals.discardElements();
    if (started && lock.finishesOnCancel()) {
      detached = true;
      callbacks.execute(() -> request(Long.MAX_VALUE));
    } else if (decide()) {
      if (body == null) {
        markStopped();
      } else {
        reportCancellation();
        cancelOnCallbackThread();
      }
    }
  }

  /** The enclosing scopes must keep their locks until the cancellation has reached the body. */
  private void cancelOnCallbackThread() {
    List<LockHandle> enclosing = new ArrayList<>();
    for (GuardedSubscriber<?> scope = enclosingScope();
        scope != null;
        scope = scope.enclosingScope()) {
      enclosing.add(scope.lock);
    }
    enclosing.forEach(outer -> outer.addBody(this));
    callbacks.execute(
        () -> {
          cancelBody();
          enclosing.forEach(outer -> outer.removeBody(this));
        });
  }

  private @Nullable GuardedSubscriber<?> enclosingScope() {
    return downstream.currentContext().getOrDefault(SCOPE_KEY, null);
  }

  private void onDownstreamThrew(Throwable e) {
    LOG.warn("The subscriber of the body under lock {} threw an exception", keysForLog(), e);
    if (decide()) {
      cancelBody();
    }
    fail(e); // This also replaces a completion that is queued behind elements.
  }

  // Ending

  private boolean decide() {
    return decided.compareAndSet(false, true);
  }

  private @Nullable LockLostException loss() {
    return ownsLock ? lock.lossUnlessReleased() : lock.loss();
  }

  private boolean abortIfLost() {
    LockLostException loss = loss();
    if (loss != null && decide()) {
      cancelBodyAndFail(loss);
    }
    return loss != null;
  }

  private void abortForClose() {
    if (decide()) {
      reportCancellation();
      cancelBodyAndFail(new LockerClosedException(lock.keys()));
    }
  }

  private void reportCancellation() {
    if (ownsLock) {
      lock.onWorkCancelled();
    }
  }

  private void cancelBodyAndFail(Throwable error) {
    cancelBody();
    fail(error);
  }

  private void fail(Throwable error) {
    signals.discardElements();
    if (!detached) {
      signals.error(error);
    }
  }

  private void cancelBody() {
    cancelUpstream();
    markStopped();
  }

  private void cancelUpstream() {
    try {
      upstream.cancel();
    } catch (Throwable e) {
      LOG.warn("The body under lock {} threw an exception on cancellation", keysForLog(), e);
    }
  }

  private void markStopped() {
    stopped = true;
    if (parent != null) {
      parent.removeNestedScope(lock);
    }
    lock.removeBody(this);
  }

  private String keysForLog() {
    return LockKeys.shown(lock.keys());
  }
}
