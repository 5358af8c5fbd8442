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
 * runBlocking} and {@code Future.get}. An awaited {@code toFuture()} is no such evidence, because
 * the unrelated caller may await one too. Only the calls that use {@link #context} are assumed to
 * wait. Nothing is lent while the scope's body is still running.
 *
 * <p>The {@code flowOn} of kotlinx.coroutines 1.11 restores a thread only when it ends, not when it
 * suspends. It must therefore run inside a binding that is closed in time, which it then reuses.
 */
public final class ThreadBinding implements LockLender {

  private static final Duration CHECK_INTERVAL = Duration.ofMillis(5);

  /** A thread in a socket read looks as if it were running, so the checks need a limit. */
  private static final int MAX_CHECKS = 100;

  /** Bounds the memory of a thread on which bindings are opened but never closed. */
  private static final int MAX_DEPTH = 64;

  private enum Caller {
    RUNNING,
    WAITING,
    MOVED_ON
  }

  private final UnjoinedWork work;
  private final Thread thread = Thread.currentThread();
  private volatile boolean closed;

  /** The binding further down this thread's stack, as around {@code runBlocking}. */
  private final @Nullable ThreadBinding outer;

  private final int depth;

  private ThreadBinding(UnjoinedWork work, @Nullable ThreadBinding outer) {
    this.work = work;
    this.outer = outer;
    this.depth = outer == null ? 1 : outer.depth + 1;
  }

  /** Binds the calling thread unless it is bound to the work, and returns the inverse action. */
  public static Runnable open(UnjoinedWork work) {
    ThreadBinding previous = current();
    if (previous != null && previous.work == work) {
      return () -> {};
    }
    ThreadBinding binding =
        new ThreadBinding(work, previous != null && previous.depth < MAX_DEPTH ? previous : null);
    OF_THREAD.set(binding);
    return () -> {
      binding.closed = true;
      // A flowOn may call this late, when the previous binding has ended, and on any thread.
      if (binding.thread == Thread.currentThread() && (previous == null || !previous.closed)) {
        OF_THREAD.set(previous);
      }
    };
  }

  private static @Nullable ThreadBinding current() {
    return OF_THREAD.get() instanceof ThreadBinding bound && !bound.closed ? bound : null;
  }

  /**
   * Returns the context for a call whose caller is assumed to wait: one that blocks or returns a
   * future. Its acquisition may start on another thread.
   */
  public static ContextView context() {
    ThreadBinding bound = current();
    if (bound != null && bound.work.anyScope(UnjoinedWork::mayRunCleanup)) {
      LockLender lender = (request, own) -> bound.lendIfWaiting(() -> Caller.WAITING, request, own);
      return Context.of(LockLender.class, lender);
    }
    return Context.empty();
  }

  /** Continues a request beyond the outermost scope of its context, as in {@code runBlocking}. */
  static Mono<Lock> lendFromOutside(
      UnjoinedWork outermost, Request request, Mono<Lock> acquisition) {
    ThreadBinding bound = current();
    while (bound != null && bound.work.anyScope(outermost::equals)) {
      bound = bound.outer;
    }
    return bound == null ? acquisition : bound.lendOr(request, acquisition);
  }

  @Override
  public Mono<Lock> lendOr(Request request, Mono<Lock> acquisition) {
    return closed ? acquisition : lendIfWaiting(this::caller, request, acquisition);
  }

  private Mono<Lock> lendIfWaiting(
      Supplier<Caller> check, Request request, Mono<Lock> acquisition) {
    if (!anyHolder(request, UnjoinedWork::mayRunCleanup)) {
      return outer == null ? acquisition : outer.lendOr(request, acquisition);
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
