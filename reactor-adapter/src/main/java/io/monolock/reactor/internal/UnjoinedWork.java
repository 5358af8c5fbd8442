// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor.internal;

import io.monolock.Lock;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.internal.adapter.LockLender;
import io.monolock.reactor.ReentrantLocker;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;
import reactor.util.context.Context;
import reactor.util.context.ContextView;

/**
 * Decides when the lock of a scope may be released, if its body starts tasks that it cancels
 * without joining them. Thread-safe; callbacks run outside the monitor.
 *
 * <p>A task is <em>abandoned</em> once its caller has stopped waiting for it. The lock outlasts the
 * abandoned tasks. Any other task that outlives the body was detached on purpose. A scope is itself
 * a task of the scope around it.
 *
 * <p>The cleanup of an abandoned task may ask for the scope's keys, and must not wait for itself.
 * It borrows the lock if that offers all that it asks for. Otherwise the lock is released for it.
 */
public final class UnjoinedWork implements LockLender {

  /** How long the body's result waits for abandoned tasks. After that, only the release waits. */
  public static final Duration RESULT_DELAY = Duration.ofMillis(100);

  private static final LockLender NO_ACQUISITION =
      (locker, keys, options, acquisition) -> Mono.empty();
  private static final ThreadLocal<@Nullable UnjoinedWork> OF_THREAD = new ThreadLocal<>();

  private final Context scope;
  private final Collection<String> heldKeys;
  private final BooleanSupplier isBodyCancelled;
  private final @Nullable UnjoinedWork enclosing;
  private final CompletableFuture<?> releasable = new CompletableFuture<>();
  private volatile boolean bodyEnded;

  // Guarded by this.
  private final Map<Object, BooleanSupplier> tasks = new HashMap<>();
  private final Set<Object> waitersForOwnKeys = new HashSet<>();
  private @Nullable Lock loan;
  private boolean released;

  private UnjoinedWork(
      ContextView scope, Collection<String> heldKeys, BooleanSupplier isBodyCancelled) {
    this.scope = Context.of(scope);
    this.heldKeys = heldKeys;
    this.isBodyCancelled = isBodyCancelled;
    this.enclosing =
        scope.getOrDefault(LockLender.class, null) instanceof UnjoinedWork outer ? outer : null;
  }

  /**
   * Starts to watch a body, whose end must be reported to {@link #onBodyEnded}.
   *
   * @param scope the body's context, which has its lock
   * @param isBodyCancelled must turn true before the cancellation reaches a task
   * @param hasCallerLeft whether the caller has cancelled the scope and does not wait for the body
   */
  public static UnjoinedWork open(
      ContextView scope,
      Collection<String> keys,
      BooleanSupplier isBodyCancelled,
      BooleanSupplier hasCallerLeft) {
    UnjoinedWork work = new UnjoinedWork(scope, keys, isBodyCancelled);
    if (work.enclosing != null) {
      work.enclosing.add(work, () -> work.bodyEnded || hasCallerLeft.getAsBoolean());
    }
    return work;
  }

  /** Returns the scope's context, with the entry through which nested calls find this object. */
  public Context context() {
    return scope.put(LockLender.class, this);
  }

  // Tasks

  /** Records a running task. Returns false if it is already known. */
  public synchronized boolean add(Object task, BooleanSupplier isAbandoned) {
    return tasks.putIfAbsent(task, isAbandoned) == null;
  }

  /** Records the end of a task. */
  public void remove(Object task) {
    update(() -> tasks.remove(task));
  }

  /** Returns a future that completes when the lock may be released. Idempotent. */
  public CompletableFuture<?> onBodyEnded() {
    update(() -> bodyEnded = true);
    return releasable;
  }

  private void update(Runnable change) {
    boolean stopped;
    boolean mayRelease;
    synchronized (this) {
      change.run();
      if (!bodyEnded) {
        return;
      }
      stopped = tasks.values().stream().noneMatch(BooleanSupplier::getAsBoolean);
      released = released || (!isLent() && (stopped || !waitersForOwnKeys.isEmpty()));
      mayRelease = released;
    }
    if (stopped && enclosing != null) {
      enclosing.remove(this);
    }
    if (mayRelease) {
      releasable.complete(null);
    }
  }

  // Cleanup that needs the keys

  @Override
  public Mono<Lock> lendOr(
      ReactiveLocker locker, Set<String> keys, LockOptions options, Mono<Lock> acquisition) {
    Mono<Lock> outside =
        enclosing == null
            ? acquisition
            : Mono.defer(() -> enclosing.lendOr(locker, keys, options, acquisition));
    if (Collections.disjoint(keys, heldKeys)) {
      return outside;
    }
    boolean needsOwnGrant = options.fenced() || !options.holdAtLeast().isZero();
    if (!isStopping() || needsOwnGrant || !heldKeys.containsAll(keys)) {
      return asWaiter(outside);
    }
    Mono<Lock> reentry =
        ReentrantLocker.wrap(locker)
            .tryAcquire(keys, options)
            .contextWrite(caller -> scope.put(LockLender.class, NO_ACQUISITION))
            .onErrorComplete(IllegalStateException.class); // The mode or the token does not fit.
    return borrow(reentry, keys, options.waitAtMost()).switchIfEmpty(asWaiter(outside));
  }

  /** Is empty if there is nothing to borrow. No operator here drops a handle on cancellation. */
  private Mono<Lock> borrow(Mono<Lock> reentry, Set<String> keys, Duration maxWait) {
    AtomicReference<@Nullable Lock> rival = new AtomicReference<>();
    Mono<Lock> afterRival =
        Mono.defer(
            () -> {
              Lock other = rival.get();
              return other == null || maxWait.isZero()
                  ? Mono.empty()
                  : other
                      .<Lock>keepAlive()
                      .onErrorComplete()
                      .timeout(
                          maxWait,
                          Mono.error(() -> new LockNotAcquiredException(keys, 0, maxWait, null)))
                      .switchIfEmpty(borrow(reentry, keys, maxWait));
            });
    return reentry.filter(handle -> lend(handle, rival::set)).switchIfEmpty(afterRival);
  }

  /** Lends to one caller at a time, because concurrent cleanups must exclude each other. */
  private boolean lend(Lock handle, Consumer<@Nullable Lock> onRival) {
    synchronized (this) {
      if (released) {
        return false;
      }
      if (isLent()) {
        onRival.accept(loan);
        return false;
      }
      loan = handle;
    }
    handle.keepAlive().subscribe(null, ended -> update(() -> {}));
    return true;
  }

  private Mono<Lock> asWaiter(Mono<Lock> acquisition) {
    Object waiter = new Object();
    Runnable leave = () -> update(() -> waitersForOwnKeys.remove(waiter));
    return acquisition
        .doFirst(() -> update(() -> waitersForOwnKeys.add(waiter)))
        .doOnTerminate(leave)
        .doOnCancel(leave);
  }

  private synchronized boolean isLent() {
    return loan != null && loan.isValid();
  }

  private synchronized boolean isStopping() {
    return !tasks.isEmpty() && (bodyEnded || isBodyCancelled.getAsBoolean());
  }

  // Calls without a Reactor context

  /**
   * Returns the context for an acquisition by the calling thread, which may be a task's cleanup.
   */
  public static ContextView contextOfThread() {
    for (UnjoinedWork work = OF_THREAD.get(); work != null; work = work.enclosing) {
      if (work.isStopping()) {
        return Context.of(LockLender.class, work);
      }
    }
    return Context.empty();
  }

  /** Sets the work that the calling thread runs, and returns the previous one. */
  static @Nullable UnjoinedWork bindToThread(@Nullable UnjoinedWork work) {
    UnjoinedWork previous = OF_THREAD.get();
    OF_THREAD.set(work);
    return previous;
  }
}
