// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor.internal;

import io.monolock.Lock;
import io.monolock.internal.adapter.LockLender;
import java.time.Duration;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;
import reactor.util.context.Context;
import reactor.util.context.ContextView;

/**
 * Lasts while a thread runs a coroutine of {@link UnjoinedWork}, and finds the acquisitions of its
 * cleanup that have no Reactor context.
 *
 * <p>The thread alone does not identify them, because it may be running an unrelated caller that
 * the cleanup has resumed. The thread must also park next, as it does in {@code block()}, {@code
 * runBlocking} and {@code Future.get}. And nothing is lent while the scope's body is still running.
 */
public final class ThreadBinding implements LockLender {

  private static final Duration CHECK_INTERVAL = Duration.ofMillis(5);

  /** A thread in a socket read looks as if it were running, so the checks need a limit. */
  private static final int MAX_CHECKS = 100;

  private enum Caller {
    RUNNING,
    WAITING,
    MOVED_ON
  }

  private final UnjoinedWork work;
  private final Thread thread = Thread.currentThread();
  private volatile boolean closed;

  /** The cleanup further down this thread's stack, as around {@code runBlocking}. */
  private volatile @Nullable ThreadBinding outer;

  private ThreadBinding(UnjoinedWork work, @Nullable ThreadBinding outer) {
    this.work = work;
    this.outer = outer;
  }

  /** Binds the calling thread, and returns the action that undoes that. */
  static Runnable open(UnjoinedWork work) {
    LockLender previous = OF_THREAD.get();
    ThreadBinding binding =
        new ThreadBinding(work, previous instanceof ThreadBinding bound ? bound.asOuter() : null);
    OF_THREAD.set(binding);
    return () -> {
      binding.closed = true;
      OF_THREAD.set(previous);
    };
  }

  /** A {@code flowOn} can leave its binding on a thread, so bindings must form no chain. */
  private @Nullable ThreadBinding asOuter() {
    if (!work.anyScope(UnjoinedWork::mayRunCleanup)) {
      return outer;
    }
    outer = null;
    return this;
  }

  /**
   * Returns the context for a call whose caller is assumed to wait: one that blocks or returns a
   * future. Its acquisition may start on another thread.
   */
  public static ContextView context() {
    if (OF_THREAD.get() instanceof ThreadBinding bound
        && bound.work.anyScope(UnjoinedWork::mayRunCleanup)) {
      LockLender lender = (request, own) -> bound.lendIfWaiting(() -> Caller.WAITING, request, own);
      return Context.of(LockLender.class, lender);
    }
    return Context.empty();
  }

  /** Continues a request beyond the outermost scope of its context, as in {@code runBlocking}. */
  static Mono<Lock> lendFromOutside(
      UnjoinedWork outermost, Request request, Mono<Lock> acquisition) {
    LockLender lender = OF_THREAD.get();
    while (lender instanceof ThreadBinding bound && bound.work.anyScope(outermost::equals)) {
      lender = bound.outer;
    }
    return lender == null ? acquisition : lender.lendOr(request, acquisition);
  }

  @Override
  public Mono<Lock> lendOr(Request request, Mono<Lock> acquisition) {
    return lendIfWaiting(this::caller, request, acquisition);
  }

  private Mono<Lock> lendIfWaiting(
      Supplier<Caller> check, Request request, Mono<Lock> acquisition) {
    if (!anyHolder(request, UnjoinedWork::mayRunCleanup)) {
      ThreadBinding next = outer;
      return next == null ? acquisition : next.lendOr(request, acquisition);
    }
    return Mono.fromDirect(
        watch(check, request)
            .flatMapMany(
                caller -> caller == Caller.WAITING ? lend(request, acquisition) : acquisition));
  }

  private Mono<Lock> lend(Request request, Mono<Lock> acquisition) {
    boolean mayBorrow = anyHolder(request, UnjoinedWork::hasBodyEnded);
    return work.lendOr(mayBorrow ? request : request.withoutLoan(), acquisition);
  }

  private boolean anyHolder(Request request, Predicate<UnjoinedWork> condition) {
    return work.anyScope(scope -> scope.hasKeyOf(request) && condition.test(scope));
  }

  /** Returns what the caller does next. A cancelled body also gets some time to end. */
  private Mono<Caller> watch(Supplier<Caller> check, Request request) {
    Scheduler otherPool =
        Schedulers.isInNonBlockingThread() ? Schedulers.boundedElastic() : Schedulers.parallel();
    return Flux.interval(CHECK_INTERVAL, otherPool)
        .take(MAX_CHECKS)
        .map(tick -> check.get())
        .scan((before, now) -> before == Caller.WAITING && !closed ? before : now)
        .takeUntil(
            caller ->
                caller == Caller.MOVED_ON
                    || (caller == Caller.WAITING
                        && !anyHolder(request, UnjoinedWork::isBodyEnding)))
        .last()
        .onErrorReturn(Caller.MOVED_ON); // The scheduler has been shut down.
  }

  private Caller caller() {
    Thread.State state = thread.getState();
    boolean isParked = LockSupport.getBlocker(thread) != null;
    if (closed) {
      return Caller.MOVED_ON;
    }
    if (isParked) {
      return Caller.WAITING;
    }
    return state == Thread.State.TIMED_WAITING ? Caller.MOVED_ON : Caller.RUNNING;
  }
}
