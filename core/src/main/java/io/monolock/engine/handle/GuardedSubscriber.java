// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.handle;

import static java.util.Objects.requireNonNull;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockerClosedException;
import io.monolock.engine.runtime.DirectMono;
import io.monolock.engine.runtime.EnclosingScope;
import io.monolock.internal.Text;
import io.monolock.internal.adapter.EnclosingLocks;
import io.monolock.internal.adapter.Finisher;
import io.monolock.internal.adapter.LockedRequest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import org.reactivestreams.Subscription;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.CoreSubscriber;
import reactor.core.Disposable;
import reactor.core.Disposables;
import reactor.core.publisher.Operators;
import reactor.core.scheduler.Scheduler;
import reactor.util.context.Context;

/**
 * Subscribes to a body that needs a lock, and forwards its signals only while the lock is valid.
 *
 * <p>No combination of Reactor's operators does all of this: race the body against the loss of the
 * lock, check each signal against the deadline, and survive fatal errors so that the lock is still
 * released. A body that must finish after a cancellation has a {@link Finisher} as its downstream.
 *
 * <p>Elements pass through on the body's thread without taking the engine lock, so this class is
 * thread-safe by itself.
 */
final class GuardedSubscriber<T> implements CoreSubscriber<T>, Subscription, EnclosingScope {

  private static final Logger LOG = LoggerFactory.getLogger(GuardedSubscriber.class);

  /** An element passes through nested streams on one call stack, which must not overflow. */
  private static final int MAX_NESTED_STREAMS = 500;

  private final LockHandle lock;
  private final boolean ownsLock;
  private final @Nullable Function<? super Lock, ? extends Publisher<T>> body;
  private final CoreSubscriber<? super T> downstream;
  private final Context context;

  /** The innermost body around this one. */
  private final @Nullable GuardedSubscriber<?> outer;

  /** The innermost body around this one that owns its lock. */
  private final @Nullable GuardedSubscriber<?> enclosingScope;

  /** The outermost scope around this body, or else this one. Guards the nested cancellations. */
  private final GuardedSubscriber<?> root;

  /** The innermost finisher around this body. */
  private final @Nullable Finisher finisher;

  /** The lock of the enclosing scope, if cancelling that scope releases this body's own lock. */
  private final @Nullable LockHandle parent;

  private final Executor callbacks;
  private final SignalSerializer<T> signals;
  private final DeferredSubscription upstream = new DeferredSubscription();

  /** Set by whichever comes first: the body's terminal signal, an abort or a cancellation. */
  private final AtomicBoolean decided = new AtomicBoolean();

  /** Whether this subscriber postpones the lock's release for nested work that is finishing. */
  private volatile boolean keepsLock;

  /** Whether the body has terminated or received its cancellation. */
  private volatile boolean stopped;

  /**
   * The bodies directly in this scope whose cancellation has yet to reach them, plus the scopes
   * directly in it that have such a count themselves.
   */
  private final AtomicInteger nestedCancellations = new AtomicInteger();

  /** Runs the body of a {@link LockScope}. */
  static <T> void runAsOwner(
      LockHandle lock,
      Function<? super Lock, ? extends Publisher<T>> body,
      CoreSubscriber<? super T> downstream) {
    run(lock, true, body, downstream);
  }

  /** Runs the body of a {@link LockScope} that passes elements on as they come. */
  static <T> void runAsStream(
      LockHandle lock,
      Function<? super Lock, ? extends Publisher<T>> body,
      CoreSubscriber<? super T> downstream) {
    lock.onStreamingScope();
    int streams = 0;
    for (GuardedSubscriber<?> guard = innermostIn(downstream.currentContext());
        guard != null && !guard.stopped && guard.lock.hasStreamingScope();
        guard = guard.outer) {
      streams += guard.ownsLock ? 1 : 0;
    }
    if (streams < MAX_NESTED_STREAMS) {
      runAsOwner(lock, body, downstream);
    } else {
      Operators.error(
          downstream,
          new IllegalStateException(
              "Cannot lock "
                  + Text.shown(lock.keys())
                  + " inside "
                  + streams
                  + " other locked streams. Lock all their keys in one call."));
    }
  }

  private static @Nullable GuardedSubscriber<?> innermostIn(Context context) {
    return EnclosingLocks.of(context) instanceof GuardedSubscriber<?> guard ? guard : null;
  }

  /** Runs a body under a lock that its caller releases. */
  static <T> void runWhileHeld(
      LockHandle lock, Publisher<T> body, CoreSubscriber<? super T> downstream) {
    run(lock, false, handle -> body, downstream);
  }

  private static <T> void run(
      LockHandle lock,
      boolean ownsLock,
      Function<? super Lock, ? extends Publisher<T>> body,
      CoreSubscriber<? super T> downstream) {
    Duration finishLimit = lock.finishLimit();
    if (finishLimit.isZero()) {
      new GuardedSubscriber<T>(lock, ownsLock, body, downstream).start(null);
      return;
    }
    Finisher own = Finisher.forBody(lock.keys(), finishLimit);
    new GuardedSubscriber<T>(lock, ownsLock, body, own.<T>around(downstream)).start(own);
  }

  /** Keeps the lock alive and signals its loss, without a body. */
  static <T> void watch(LockHandle lock, CoreSubscriber<? super T> downstream) {
    new GuardedSubscriber<T>(lock, false, null, downstream).start(null);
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
    Context around = downstream.currentContext();
    this.context = body == null ? around : around.put(EnclosingLocks.class, this);
    this.outer = innermostIn(around);
    this.enclosingScope = outer == null || outer.ownsLock ? outer : outer.enclosingScope;
    this.root = enclosingScope == null ? this : enclosingScope.root;
    this.finisher = Finisher.of(around);
    boolean endsWithScope =
        ownsLock && enclosingScope != null && enclosingScope.finisher == finisher;
    this.parent = endsWithScope ? requireNonNull(enclosingScope).lock : null;
  }

  /** Subscribes to the body, and starts its own finisher just before that. */
  private void start(@Nullable Finisher own) {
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
    if (body != null
        && !decided.get()
        && (own == null || own.start(lock.finishLimit(), scheduler()))) {
      try {
        requireNonNull(body.apply(lock), "the lock body must not be null").subscribe(this);
      } catch (Throwable e) {
        onBodyThrew(e);
      }
    }
  }

  // Called by nested work

  @Override
  public boolean isHeld() {
    return lock.isValid();
  }

  @Override
  public int singleResultsOf(LockedRequest request) {
    return (ownsLock && lock.isSingleResultOf(request) ? 1 : 0)
        + (outer == null ? 0 : outer.singleResultsOf(request));
  }

  @Override
  public Scheduler scheduler() {
    return lock.schedulerFor(callbacks);
  }

  @Override
  public Disposable keep(Runnable onLoss) {
    Disposable.Composite keepers = Disposables.composite();
    for (GuardedSubscriber<?> guard = this; guard != null; guard = guard.outer) {
      keepers.add(keep(guard.lock, onLoss));
    }
    return keepers;
  }

  private static Disposable keep(LockHandle lock, Runnable onLoss) {
    return new DirectMono<Void>(
            subscriber -> {
              GuardedSubscriber<Void> keeper =
                  new GuardedSubscriber<>(lock, false, null, subscriber);
              keeper.keepsLock = true;
              keeper.start(null);
            })
        .subscribe(
            null,
            ended -> {
              if (lock.lossUnlessReleased() != null) {
                onLoss.run();
              }
            });
  }

  @Override
  public Set<String> heldKeys(Predicate<Owner> selected) {
    Set<String> keys = new TreeSet<>();
    for (GuardedSubscriber<?> scope = ownsLock ? this : enclosingScope;
        scope != null;
        scope = scope.enclosingScope) {
      if (scope.lock.isValid() && selected.test(scope.lock.owner())) {
        keys.addAll(scope.lock.keys());
      }
    }
    return keys;
  }

  // Called by the handle

  boolean hasStopped() {
    return stopped;
  }

  /** Returns whether the body, or cancelled work in it, may still be running. */
  boolean needsLock() {
    return !stopped || nestedCancellations.get() > 0;
  }

  /** Returns whether a closing scope waits for this body instead of aborting it. */
  boolean delaysRelease() {
    return needsLock() && (ownsLock || decided.get());
  }

  /** Returns whether a closing scope leaves its release to the end of this subscriber. */
  boolean postponesRelease() {
    return keepsLock && !stopped;
  }

  /** Returns whether a finisher protects this body, or the work that it is part of. */
  boolean survivesCancellation() {
    return finisher != null && finisher.isProtecting();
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
      signals.complete();
    }
  }

  @Override
  public void onError(Throwable signalled) {
    Throwable error =
        signalled != null
            ? signalled
            : new NullPointerException("the lock body signalled a null error");
    if (!decide()) {
      lock.onCancelledBodyFailed(error);
      markStopped();
      return;
    }
    lock.onBodyFailed(error);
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
    if (decide()) {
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
    countCancellation(1).forEach(scope -> scope.lock.addBody(scope));
    callbacks.execute(
        () -> {
          cancelBody();
          countCancellation(-1).forEach(scope -> scope.lock.removeBody(scope));
        });
  }

  /** Returns the enclosing scopes that have got their first cancellation, or lost their last. */
  private List<GuardedSubscriber<?>> countCancellation(int change) {
    List<GuardedSubscriber<?>> changed = new ArrayList<>();
    synchronized (root) {
      GuardedSubscriber<?> scope = enclosingScope;
      while (scope != null && scope.nestedCancellations.addAndGet(change) == Math.max(0, change)) {
        changed.add(scope);
        scope = scope.enclosingScope;
      }
    }
    return changed;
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
    signals.error(error);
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
    return Text.shown(lock.keys());
  }
}
