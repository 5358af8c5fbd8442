// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor.internal;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.internal.adapter.LockLender;
import io.monolock.reactor.CurrentLock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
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

  private final Context scope;
  private final Collection<String> heldKeys;
  private final BooleanSupplier isBodyCancelled;
  private volatile @Nullable UnjoinedWork enclosing;
  private final CompletableFuture<?> releasable = new CompletableFuture<>();
  private final LoanQueue loans = new LoanQueue(() -> update(() -> {}));
  private volatile boolean bodyEnded;
  private volatile boolean finished;

  // Guarded by this.
  private final Map<Object, BooleanSupplier> tasks = new HashMap<>();
  private final List<Request> waitersForOwnKeys = new ArrayList<>();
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
    UnjoinedWork outer = work.enclosing();
    if (outer != null) {
      outer.add(work, () -> work.bodyEnded || hasCallerLeft.getAsBoolean());
    }
    return work;
  }

  /** Returns the scope's context, with the entry through which nested calls find this object. */
  public Context context() {
    return scope.put(LockLender.class, this);
  }

  /**
   * Skips finished scopes, or a job that launches its own successor would build an endless chain.
   */
  private @Nullable UnjoinedWork enclosing() {
    UnjoinedWork outer = enclosing;
    while (outer != null && outer.finished) {
      outer = outer.enclosing;
    }
    enclosing = outer;
    return outer;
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

  private synchronized boolean hasAbandonedTask() {
    return tasks.values().stream().anyMatch(BooleanSupplier::getAsBoolean);
  }

  private void update(Runnable change) {
    boolean mayRelease;
    synchronized (this) {
      change.run();
      if (!bodyEnded || finished) {
        return;
      }
      finished = !hasAbandonedTask();
      // A release does not help a waiter while a loan has one of its keys.
      released = released || finished || !waitersForOwnKeys.stream().allMatch(loans::hasKeyOf);
      mayRelease = released;
    }
    UnjoinedWork outer = enclosing();
    if (finished && outer != null) {
      outer.remove(this);
    }
    if (mayRelease) {
      releasable.complete(null);
    }
  }

  // Cleanup that needs the keys

  @Override
  public Mono<Lock> lendOr(Request request, Mono<Lock> acquisition) {
    UnjoinedWork outer = enclosing();
    Mono<Lock> outside =
        Mono.defer(
            () ->
                outer == null
                    ? ThreadBinding.lendFromOutside(this, request, acquisition)
                    : outer.lendOr(request, acquisition));
    if (!hasKeyOf(request) || !mayRunCleanup()) {
      return outside;
    }
    Mono<Lock> ownGrant = asWaiter(request, outside);
    LockOptions options = request.options();
    if (!isStopping()
        || options.fenced()
        || options.token().isPresent()
        || !options.holdAtLeast().isZero()) {
      return ownGrant;
    }
    return CurrentLock.of(scope).flatMap(lock -> loans.borrow(lock, request)).orElse(ownGrant);
  }

  boolean hasKeyOf(Request request) {
    return !Collections.disjoint(request.keys(), heldKeys);
  }

  boolean hasBodyEnded() {
    return bodyEnded;
  }

  boolean isBodyEnding() {
    return !bodyEnded && isBodyCancelled.getAsBoolean();
  }

  boolean mayRunCleanup() {
    return !finished && (isStopping() || hasAbandonedTask());
  }

  /** Tests this scope and the unfinished ones around it. */
  boolean anyScope(Predicate<UnjoinedWork> condition) {
    UnjoinedWork outer = enclosing();
    return condition.test(this) || (outer != null && outer.anyScope(condition));
  }

  private synchronized boolean isStopping() {
    return !released && !tasks.isEmpty() && (bodyEnded || isBodyCancelled.getAsBoolean());
  }

  private Mono<Lock> asWaiter(Request request, Mono<Lock> acquisition) {
    Runnable leave = () -> update(() -> waitersForOwnKeys.remove(request));
    return acquisition
        .doFirst(() -> update(() -> waitersForOwnKeys.add(request)))
        .doOnTerminate(leave)
        .doOnCancel(leave);
  }
}
