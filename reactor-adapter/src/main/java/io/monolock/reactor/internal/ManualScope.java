// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor.internal;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockerClosedException;
import java.util.concurrent.CancellationException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;
import reactor.util.context.Context;
import reactor.util.context.ContextView;

/**
 * A lock scope for work that is not a publisher, such as a coroutine or a blocking call.
 *
 * <p>Between {@link #open} and {@link #close}, a placeholder runs as the body of {@link
 * Lock#releaseAfter(Mono, Mono)}. The locker therefore applies its usual rules for refresh, loss,
 * nesting and shutdown, whatever kind of work the scope protects. A closing locker aborts the scope
 * but does not release its lock, which expires unless the scope is closed in time. Instances are
 * thread-safe.
 */
public final class ManualScope {

  private final Lock lock;
  private final Runnable onAbort;
  private final Sinks.Empty<Void> workEnded = Sinks.empty();
  private final Sinks.Empty<Void> outcome = Sinks.empty();
  private final AtomicBoolean aborted = new AtomicBoolean();
  private volatile ContextView context;

  private ManualScope(Lock lock, ContextView caller, Runnable onAbort) {
    this.lock = lock;
    this.context = caller;
    this.onAbort = onAbort;
  }

  /**
   * Takes ownership of a lock and refreshes it until the scope is closed. Check {@link #isHeld}
   * before starting the work, because the lock may already have ended.
   *
   * @param lock a lock that no other scope owns
   * @param asCurrent makes it the current lock of a context
   * @param caller the caller's context, which identifies the enclosing scopes
   * @param onAbort called at most once, on any thread, if the lock is lost or the locker closes; it
   *     should tell the work to stop and must not block
   * @return a scope that the caller must close
   */
  public static ManualScope open(
      Lock lock, Function<Context, Context> asCurrent, ContextView caller, Runnable onAbort) {
    ManualScope scope = new ManualScope(lock, caller, onAbort);
    lock.releaseAfter(
            Mono.deferContextual(scope::placeholder).contextWrite(asCurrent),
            scope.workEnded.asMono())
        .subscribe(null, scope::onError, scope.outcome::tryEmitEmpty, Context.of(caller));
    return scope;
  }

  private Mono<Void> placeholder(ContextView inside) {
    context = inside;
    return workEnded.asMono().onErrorComplete().doOnCancel(this::abort);
  }

  private void onError(Throwable error) {
    abort();
    outcome.tryEmitError(error);
  }

  private void abort() {
    if (aborted.compareAndSet(false, true)) {
      onAbort.run();
    }
  }

  /**
   * Returns the context with which the work should subscribe to publishers. It makes the lock their
   * current lock and nests their scopes in this one.
   *
   * @return the caller's context with this scope added
   */
  public ContextView context() {
    return context;
  }

  /**
   * Checks locally whether the lock still protects the work. If it does not, {@link #close} reports
   * the reason.
   *
   * @return whether the lock is valid and the scope has not been aborted
   */
  public boolean isHeld() {
    return !aborted.get() && lock.isValid();
  }

  /**
   * Ends the scope on subscription. The lock is released once cancellation has reached the work of
   * any cancelled nested scopes. Every subscription receives the same result, and cancelling it
   * does not stop the release.
   *
   * @return a {@code Mono} that completes after the release, for which it waits at most one second,
   *     or fails with {@link LockLostException} or {@link LockerClosedException} if the lock ended
   *     before the work did; a release by the work itself is not an error
   */
  public Mono<Void> close() {
    return Mono.defer(
        () -> {
          workEnded.tryEmitEmpty();
          return outcome.asMono();
        });
  }

  /**
   * Like {@link #close}, for work that was cancelled before it had finished.
   *
   * @return the result of {@link #close}
   */
  public Mono<Void> closeCancelled() {
    return Mono.fromRunnable(() -> workEnded.tryEmitError(new CancellationException()))
        .then(outcome.asMono());
  }
}
