// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor.internal;

import io.monolock.Lock;
import io.monolock.LockMode;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.internal.adapter.LockLender;
import io.monolock.reactor.CurrentLock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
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

  private static final ThreadLocal<@Nullable UnjoinedWork> OF_THREAD = new ThreadLocal<>();

  /** Lasts from the request until the handle has ended. */
  private record Loan(Request request, CompletableFuture<Lock> end) {
    boolean excludes(Request other) {
      return !(request.options().shared() && other.options().shared())
          && !Collections.disjoint(request.keys(), other.keys());
    }
  }

  private final Context scope;
  private final Collection<String> heldKeys;
  private final BooleanSupplier isBodyCancelled;
  private volatile @Nullable UnjoinedWork enclosing;
  private final CompletableFuture<?> releasable = new CompletableFuture<>();
  private volatile boolean bodyEnded;
  private volatile boolean finished;

  // Guarded by this.
  private final Map<Object, BooleanSupplier> tasks = new HashMap<>();
  private final Set<Object> waitersForOwnKeys = new HashSet<>();
  private final List<Loan> loans = new ArrayList<>();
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
      finished = loans.isEmpty() && !hasAbandonedTask();
      released = released || finished || (loans.isEmpty() && !waitersForOwnKeys.isEmpty());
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
        outer == null ? acquisition : Mono.defer(() -> outer.lendOr(request, acquisition));
    boolean stopping = isStopping();
    boolean mayBeCleanup = stopping || hasAbandonedTask();
    Mono<Lock> ownGrant =
        mayBeCleanup && !Collections.disjoint(request.keys(), heldKeys)
            ? asWaiter(outside)
            : outside;
    LockOptions options = request.options();
    if (!stopping
        || options.fenced()
        || options.token().isPresent()
        || !options.holdAtLeast().isZero()) {
      return ownGrant;
    }
    Loan loan = new Loan(request, new CompletableFuture<>());
    return CurrentLock.of(scope)
        .flatMap(lock -> request.borrower().borrowFrom(lock.token(), () -> end(loan)))
        .flatMap(
            reentry ->
                enqueue(loan).map(turn -> endUnlessGranted(loan, turn.switchIfEmpty(reentry))))
        .orElse(ownGrant);
  }

  private synchronized boolean isStopping() {
    return !released && !tasks.isEmpty() && (bodyEnded || isBodyCancelled.getAsBoolean());
  }

  /**
   * Returns a wait for the earlier loans that exclude this one, since the store sees them all as
   * one holder. Returns nothing if the lock is released, or if a permit or a single attempt would
   * have to wait.
   */
  private synchronized Optional<Mono<Lock>> enqueue(Loan loan) {
    Request request = loan.request();
    Duration maxWait = request.options().waitAtMost();
    List<Mono<Lock>> earlier =
        loans.stream()
            .filter(other -> other.excludes(request))
            .map(other -> Mono.fromFuture(other.end(), true))
            .toList();
    boolean mayWait = !maxWait.isZero() && LockMode.of(request.options()) != LockMode.PERMIT;
    if (released || (!mayWait && !earlier.isEmpty())) {
      return Optional.empty();
    }
    loans.add(loan);
    Mono<Lock> busy =
        Mono.error(() -> new LockNotAcquiredException(request.keys(), 0, maxWait, null));
    return Optional.of(
        earlier.isEmpty()
            ? Mono.empty()
            : Mono.when(earlier).cast(Lock.class).timeout(maxWait, busy));
  }

  private Mono<Lock> endUnlessGranted(Loan loan, Mono<Lock> reentry) {
    AtomicBoolean granted = new AtomicBoolean();
    return reentry
        .doOnNext(lock -> granted.set(true))
        .doFinally(
            signal -> {
              if (!granted.get()) {
                end(loan);
              }
            });
  }

  private void end(Loan loan) {
    update(() -> loans.remove(loan));
    loan.end().complete(null);
  }

  private Mono<Lock> asWaiter(Mono<Lock> acquisition) {
    Object waiter = new Object();
    Runnable leave = () -> update(() -> waitersForOwnKeys.remove(waiter));
    return acquisition
        .doFirst(() -> update(() -> waitersForOwnKeys.add(waiter)))
        .doOnTerminate(leave)
        .doOnCancel(leave);
  }

  // Calls without a Reactor context

  /**
   * Returns the context for an API that has none from its caller. Other APIs must not use it: the
   * thread may be running an unrelated coroutine that this work has resumed.
   */
  public static ContextView contextOfThread() {
    for (UnjoinedWork work = OF_THREAD.get(); work != null; work = work.enclosing()) {
      if (work.isStopping() || work.hasAbandonedTask()) {
        return Context.of(LockLender.class, work);
      }
    }
    return Context.empty();
  }

  /** Records that the calling thread runs this work, and returns the action that undoes that. */
  Runnable bindToThread() {
    UnjoinedWork previous = OF_THREAD.get();
    OF_THREAD.set(this);
    return () -> OF_THREAD.set(previous);
  }
}
