// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor.internal;

import io.monolock.Lock;
import io.monolock.internal.adapter.LockLender;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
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
 * the cleanup has resumed. The thread must also park next, as in {@code block()}, {@code
 * runBlocking} and {@code Future.get}. Nothing at subscription can replace that check: a future
 * that is blocked on, awaited or ignored looks the same then, and any guess breaks a working
 * program. Only the calls that use {@link #context} are assumed to wait.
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

  private final UnjoinedWork work;
  private final Thread thread = Thread.currentThread();
  private final @Nullable ThreadBinding outer; // further down the stack, as around runBlocking
  private final int depth;
  private volatile boolean closed;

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
    if (bound == null) {
      return Context.empty();
    }
    LockLender lender =
        (request, own) ->
            bound.mayBeCleanup(request)
                ? bound.work.lendOr(request, own)
                : Objects.requireNonNullElse(current(), bound).lendOr(request, own);
    return Context.of(LockLender.class, lender);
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
    if (closed) {
      return acquisition;
    }
    if (!mayBeCleanup(request)) {
      return outer == null ? acquisition : outer.lendOr(request, acquisition);
    }
    return Mono.fromDirect(
        parksNext().flatMapMany(parks -> parks ? work.lendOr(request, acquisition) : acquisition));
  }

  private boolean mayBeCleanup(Request request) {
    return work.anyScope(scope -> scope.mayBeCleanup(request));
  }

  /** Emits whether the thread parks before it sleeps or leaves the coroutine. */
  private Mono<Boolean> parksNext() {
    Scheduler otherPool =
        Schedulers.isInNonBlockingThread() ? Schedulers.boundedElastic() : Schedulers.parallel();
    return Mono.delay(CHECK_INTERVAL, otherPool)
        .repeat(MAX_CHECKS - 1) // After a JVM pause, an interval would use up all checks at once.
        .<Boolean>handle(
            (tick, answer) -> {
              boolean sleeps = thread.getState() == Thread.State.TIMED_WAITING;
              boolean isParked = LockSupport.getBlocker(thread) != null;
              if (isParked || sleeps || closed) {
                answer.next(isParked && !closed);
              }
            })
        .onErrorComplete() // The scheduler has been shut down.
        .next()
        .defaultIfEmpty(false);
  }
}
