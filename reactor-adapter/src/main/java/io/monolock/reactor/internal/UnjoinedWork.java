// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor.internal;

import io.monolock.Lock;
import io.monolock.LockMode;
import io.monolock.LockOptions;
import io.monolock.internal.adapter.LockLender;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;
import reactor.util.context.Context;
import reactor.util.context.ContextView;

/**
 * Decides when the lock of one scope may be released, and passes the requests of cleanup to the
 * scope that has acquired their keys. Thread-safe; callbacks run outside the monitor.
 */
public final class UnjoinedWork implements LockLender {

  /** How long the body's result waits for abandoned tasks. After that, only the release waits. */
  public static final Duration RESULT_DELAY = Duration.ofMillis(100);

  private final Context scope;
  private final Set<String> ownKeys; // excludes the keys that the scope has reentered
  private volatile @Nullable UnjoinedWork enclosing;
  private final CompletableFuture<?> releasable = new CompletableFuture<>();
  private final LoanQueue loans;
  private final boolean isLoan;
  private volatile boolean bodyEnded;
  private volatile boolean finished;
  private volatile boolean released;

  // Guarded by this.
  private final Map<Object, BooleanSupplier> tasks = new HashMap<>();
  private final List<Request> waitersForOwnKeys = new ArrayList<>();

  /**
   * Starts to watch a body, whose end must be reported to {@link #onBodyEnded}.
   *
   * @param hasCallerLeft whether the caller has cancelled the scope and does not wait for the body
   */
  public UnjoinedWork(
      ContextView caller,
      ContextView scope,
      Lock lock,
      LockOptions options,
      BooleanSupplier isBodyCancelled,
      BooleanSupplier hasCallerLeft) {
    this.scope = Context.of(scope);
    this.ownKeys = new HashSet<>(lock.keys());
    ownKeys.removeIf(key -> lock instanceof ReenteredLock inner && inner.reenters(key, caller));
    this.loans = new LoanQueue(lock, LockMode.of(options), isBodyCancelled, () -> update(() -> {}));
    this.enclosing =
        scope.getOrDefault(LockLender.class, null) instanceof UnjoinedWork outer ? outer : null;
    UnjoinedWork parent = enclosing();
    this.isLoan = parent != null && parent.owns(ownKeys);
    if (parent != null) {
      parent.add(this, () -> bodyEnded || hasCallerLeft.getAsBoolean());
    }
  }

  /** Returns the scope's context, with the entry through which nested calls find this object. */
  public Context context() {
    return scope.put(LockLender.class, this);
  }

  /** Skips finished scopes, or a job that launches its successor would build an endless chain. */
  private @Nullable UnjoinedWork enclosing() {
    UnjoinedWork outer = enclosing;
    while (outer != null && outer.finished) {
      outer = outer.enclosing;
    }
    enclosing = outer;
    return outer;
  }

  /** Records a running task. Returns false if it is already known. */
  public synchronized boolean add(Object task, BooleanSupplier isAbandoned) {
    return tasks.putIfAbsent(task, isAbandoned) == null;
  }

  public void remove(Object task) {
    update(() -> tasks.remove(task));
  }

  /** Returns a future that completes when the lock may be released. Idempotent. */
  public CompletableFuture<?> onBodyEnded() {
    update(() -> bodyEnded = true);
    loans.onBodyEnded(!released);
    return releasable;
  }

  private synchronized boolean hasAbandonedTask() {
    return !finished && tasks.values().stream().anyMatch(BooleanSupplier::getAsBoolean);
  }

  private void update(Runnable change) {
    synchronized (this) {
      change.run();
      if (!bodyEnded || finished) {
        return;
      }
      finished = !hasAbandonedTask();
      // A release does not free a key that is on loan.
      released |= finished || !waitersForOwnKeys.stream().allMatch(loans::hasKeyOf);
    }
    UnjoinedWork outer = enclosing();
    if (finished && outer != null) {
      outer.remove(this);
    }
    if (released) {
      releasable.complete(null);
    }
  }

  @Override
  public Mono<Lock> lendOr(Request request, Mono<Lock> acquisition) {
    return route(request, acquisition, false, false);
  }

  private Mono<Lock> route(
      Request request, Mono<Lock> acquisition, boolean inCleanup, boolean inLoan) {
    boolean isCleanup = inCleanup || mayBeCleanup(request);
    UnjoinedWork outer = enclosing();
    Mono<Lock> outside =
        Mono.defer(
            () ->
                outer == null
                    ? ThreadBinding.lendFromOutside(this, request, acquisition)
                    : outer.route(request, acquisition, isCleanup, inLoan || isLoan));
    if (!isCleanup || released || Collections.disjoint(ownKeys, request.keys())) {
      return outside;
    }
    Mono<Lock> own = asWaiter(request, outside);
    return ownKeys.containsAll(request.keys()) ? loans.lendOr(request, own, inLoan) : own;
  }

  /** Compares the keys first, because the scope may have many tasks. */
  boolean mayBeCleanup(Request request) {
    return owns(request.keys()) && hasAbandonedTask();
  }

  private boolean owns(Set<String> keys) {
    return anyScope(owner -> !Collections.disjoint(owner.ownKeys, keys));
  }

  /** Tests this scope and the unfinished ones around it. */
  boolean anyScope(Predicate<UnjoinedWork> condition) {
    UnjoinedWork outer = enclosing();
    return condition.test(this) || (outer != null && outer.anyScope(condition));
  }

  private Mono<Lock> asWaiter(Request request, Mono<Lock> acquisition) {
    Runnable leave = () -> update(() -> waitersForOwnKeys.remove(request));
    return acquisition
        .doFirst(() -> update(() -> waitersForOwnKeys.add(request)))
        .doOnTerminate(leave)
        .doOnCancel(leave);
  }
}
