// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import static java.util.Objects.requireNonNull;

import io.monolock.Lock;
import io.monolock.LockMode;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.blocking.BlockingLocker;
import io.monolock.reactor.LockOperators;
import io.monolock.reactor.ReentrantLocker;
import io.monolock.spring.transaction.LockRequest.Declaration;
import io.monolock.store.LockKeys;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.transaction.ConfigurableTransactionManager;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.reactive.AbstractReactiveTransactionManager;
import org.springframework.transaction.reactive.TransactionContext;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;
import reactor.util.context.Context;
import reactor.util.context.ContextView;

/** Runs the locked calls of one application context with regard to its transactions. */
public final class Transactions implements BlockingLocker.ScopeInterceptor {

  private final TransactionRules rules;
  private final TransactionWarnings warnings = new TransactionWarnings();
  private final ReactiveCommits commits = new ReactiveCommits(Schedulers::parallel);
  private final CommitGuard commitGuard = new CommitGuard();
  private final NestedManagers nestedManagers = new NestedManagers();
  private final EarlyReleases earlyReleases;

  /**
   * Creates the integration without asking for any bean.
   *
   * @param lockOrder the order of the lock advice
   * @param holdUntilCommit the value of the property, or null if it is not set
   */
  Transactions(BeanFactory beans, int lockOrder, @Nullable Boolean holdUntilCommit) {
    this.rules = new TransactionRules(beans, lockOrder, holdUntilCommit);
    this.earlyReleases = new EarlyReleases(rules, nestedManagers, warnings);
  }

  // Setup

  /**
   * Checks a locked method, and observes its manager even if that is not a bean of this context.
   */
  public void register(Declaration method, LockOptions options, boolean blocks) {
    rules.warnIfUnsafe(method, options, blocks);
    if (!blocks
        && rules.managerOf(method).orElse(null)
            instanceof AbstractReactiveTransactionManager manager
        && !AopUtils.isAopProxy(manager)) {
      listenTo(manager);
    }
  }

  /** Returns whether the method can start a writable R2DBC transaction inside its lock. */
  public boolean mayStartR2dbcTransaction(Declaration method) {
    return rules.mayStartR2dbcTransaction(method);
  }

  /** Returns whether a subscriber is inside a reactive transaction, even a suspended one. */
  public boolean encloses(ContextView subscriber) {
    TransactionContext context = subscriber.getOrDefault(TransactionContext.class, null);
    return context != null && context.getSynchronizations() != null;
  }

  void listenTo(ConfigurableTransactionManager manager) {
    // Copied, because the application may have set an immutable collection.
    var listeners =
        new ArrayList<>(
            Objects.requireNonNullElse(manager.getTransactionExecutionListeners(), List.of()));
    TransactionExecutionListener own =
        manager instanceof PlatformTransactionManager ? commitGuard : commits;
    if (!listeners.contains(own)) {
      if (manager instanceof PlatformTransactionManager && BatchRepository.isPresent()) {
        listeners.add(new BatchInterrupts()); // First, because the guard may throw.
      }
      listeners.add(own);
      listeners.add(nestedManagers.listenerFor(manager));
      manager.setTransactionExecutionListeners(listeners);
    }
  }

  // Locked methods

  /** Runs a plain method on the calling thread, where every running call encloses it. */
  public <T, E extends Throwable> T run(
      LockRequest request, BlockingLocker locker, BlockingLocker.Body<T, E> body) throws E {
    CallerTransactions caller = seenBy(request, BlockingSynchronization.ofThread(warnings));
    return run(request, locker, earlyReleases.watch(request, caller, body), caller);
  }

  private <T, E extends Throwable> T run(
      LockRequest request,
      BlockingLocker locker,
      BlockingLocker.Body<T, E> body,
      CallerTransactions caller)
      throws E {
    if (caller.isEmpty()) {
      return locker.withLock(request.keys(), request.options(), body);
    }
    TransactionCall call = newCall(request, caller, anyCall -> true);
    List<TransactionLock> borrowed = new ArrayList<>();
    for (TransactionLock held : caller.suspendedLocksFor(request)) {
      if (call.participation().mayBorrow() && held.canBeLentTo(request)) {
        borrowed.add(held);
      } else {
        requireNoDeadlock(request, held);
      }
    }
    borrowed.forEach(held -> warnings.lentAcrossTransactions(request, held));
    return call.run(locker, borrowed, body);
  }

  /** Runs a reactive method for one subscriber. The result is a Mono if the work is. */
  public Publisher<Object> run(LockRequest request, ContextView context, Publisher<Object> work) {
    CallerTransactions caller =
        seenBy(request, ReactiveSynchronization.ofSubscriber(context, commits));
    caller.suspendedLocksFor(request).forEach(held -> requireNoDeadlock(request, held));
    earlyReleases.watch(request, caller, context);
    if (caller.isEmpty()) {
      caller = BlockingSynchronization.ofThread(warnings).withoutJoining();
    }
    if (caller.isEmpty()) {
      return LockOperators.locked(request.locker(), request.keys(), request.options())
          .apply(coverCommits(work));
    }
    TransactionCall enclosing = context.getOrDefault(TransactionCall.class, null);
    Predicate<TransactionCall> isEnclosing =
        other -> enclosing != null && (enclosing.equals(other) || enclosing.isNestedIn(other));
    Flux<Object> result = newCall(request, caller, isEnclosing).run(work, commits);
    return work instanceof Mono ? result.singleOrEmpty() : result;
  }

  /** Acquires the lock of a method that returns a future, which joins no transaction. */
  public Mono<Lock> acquire(LockRequest request) {
    Mono<Lock> acquisition =
        request.locker().acquire(request.keys(), LockOptions.forScope(request.options()));
    CallerTransactions caller = BlockingSynchronization.ofThread(warnings);
    return caller.isEmpty()
        ? acquisition
        : acquisition
            .onErrorMap(LockNotAcquiredException.class, caller::explain)
            .contextWrite(Context.of(LockRequest.class, request));
  }

  /**
   * Makes the current lock outlast the commits of cancelled work. The result is a Mono if the work
   * is.
   */
  public Publisher<Object> coverCommits(Publisher<Object> work) {
    Flux<Object> guarded = CancellationGuard.guard(work, commits, false, noFurtherLocks -> {});
    return work instanceof Mono ? guarded.singleOrEmpty() : guarded;
  }

  /** Reports cancelled work that still needs the locks of its caller's transaction. */
  public void onWorkStopping(ContextView work, CompletableFuture<?> end) {
    work.<TransactionCall>getOrEmpty(TransactionCall.class)
        .ifPresent(call -> call.onWorkStopping(end));
  }

  private CallerTransactions seenBy(LockRequest request, CallerTransactions caller) {
    return caller.current() != null && rules.suspends(requireNonNull(request.declaration()))
        ? caller.withoutJoining()
        : caller;
  }

  private TransactionCall newCall(
      LockRequest request, CallerTransactions caller, Predicate<TransactionCall> isEnclosing) {
    Participation participation =
        rules.participation(
            requireNonNull(request.declaration()), request.options(), caller.current());
    return new TransactionCall(request, participation, caller, isEnclosing, warnings);
  }

  /** Fails if a call would wait for a lock of a transaction that is suspended for that call. */
  private static void requireNoDeadlock(LockRequest request, TransactionLock held) {
    boolean compatible = held.isShared() && request.isShared();
    boolean skipped = request.mayBeSkipped() && !held.remainingMinimumHold(request.keys()).isZero();
    // Inside a running call, a reentrant or skippable call does not wait: it reenters or is
    // skipped.
    boolean mayNest = request.locker() instanceof ReentrantLocker || request.mayBeSkipped();
    if (!compatible && !skipped && !(mayNest && held.isUsedBy(anyCall -> true))) {
      throw new IllegalStateException(
          request.callerName()
              + ": a suspended transaction of the caller holds the lock on "
              + LockKeys.shown(held.keys())
              + " until it completes. Run this method in that transaction, or set"
              + " holdUntilCommit = false on the method that took the lock.");
    }
  }

  // Direct calls to a locker

  @Override
  public boolean appliesTo(ReactiveLocker locker, Collection<String> keys, LockOptions options) {
    CallerTransactions caller = BlockingSynchronization.ofThread(warnings);
    return !caller.isEmpty()
        && !caller.withoutJoining().lendableTo(LockRequest.direct(locker, keys, options)).isEmpty();
  }

  @Override
  public <T extends @Nullable Object, E extends Throwable> T withLock(
      BlockingLocker next,
      Collection<String> keys,
      LockOptions options,
      BlockingLocker.Body<T, E> body)
      throws E {
    CallerTransactions caller = BlockingSynchronization.ofThread(warnings);
    LockRequest request = LockRequest.direct(next.reactive(), keys, options);
    caller.lendableTo(request).forEach(each -> warnings.lentAcrossTransactions(request, each));
    CallerTransactions lenders = caller.withoutJoining();
    return new TransactionCall(
            request, Participation.DIRECT_CALL, lenders, anyCall -> true, warnings)
        .run(next, lenders.lendableTo(request), body);
  }

  /** Skips the acquisitions of locked methods, which have their request in the context. */
  Mono<Lock> watchDirectAcquisition(Mono<Lock> acquisition) {
    return Mono.deferContextual(
        context -> {
          if (context.hasKey(LockRequest.class)) {
            return acquisition;
          }
          CallerTransactions reactive = ReactiveSynchronization.ofSubscriber(context, commits);
          CallerTransactions caller =
              reactive.isEmpty() ? BlockingSynchronization.ofThread(warnings) : reactive;
          return caller.isEmpty()
              ? acquisition
              : acquisition
                  .doOnNext(lock -> watch(lock, caller.current()))
                  .onErrorMap(LockNotAcquiredException.class, caller::explain);
        });
  }

  private void watch(Lock lock, @Nullable TransactionLocks transaction) {
    if (transaction != null && !transaction.isReadOnly() && lock.mode() != LockMode.PERMIT) {
      transaction
          .directLocks()
          .watch(lock, () -> warnings.releasedBeforeCommit(transaction, lock.keys()));
    }
  }
}
