// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.handle;

import static java.util.Objects.requireNonNull;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockLostException.Reason;
import io.monolock.LockerClosedException;
import io.monolock.engine.runtime.DirectFlux;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** Implements {@code withLock}: runs a body under a lock, and releases the lock however it ends. */
public final class LockScope {

  /** How long a slow release may delay the body's result. */
  private static final Duration RELEASE_TIMEOUT = Duration.ofSeconds(1);

  private LockScope() {}

  public static <T> Mono<T> mono(
      Mono<Lock> acquisition, Function<? super Lock, ? extends Publisher<T>> body) {
    return mono(
        acquisition, body, LockScope::close, LockScope::closeFailed, LockScope::closeCancelled);
  }

  /** Implements {@link Lock#releaseAfter(Mono, Mono)}. */
  static <T> Mono<T> untilStopped(LockHandle handle, Mono<T> body, Mono<Void> stopped) {
    return Mono.defer(
        () -> {
          CompletableFuture<?> workEnd =
              stopped
                  .doOnError(CancellationException.class, cancelled -> handle.onWorkCancelled())
                  .onErrorComplete()
                  .toFuture();
          Mono<Void> workOrLockEnd =
              Mono.fromFuture(workEnd, true).then().or(handle.<Void>keepAlive().onErrorComplete());
          Mono<Void> lateClose = workOrLockEnd.then(Mono.defer(() -> closeQuietly(handle)));
          return mono(
              Mono.just(handle),
              lock -> body,
              lock -> {
                if (workEnd.isDone()) {
                  return close(lock);
                }
                handle.announceOwnRelease();
                return workOrLockEnd.then(Mono.defer(() -> close(lock)));
              },
              (lock, error) -> {
                if (workEnd.isDone()) {
                  return closeFailed(lock, error);
                }
                if (error instanceof LockerClosedException) {
                  handle.abortBodies(); // Unlike a loss, this leaves the lock valid.
                }
                return Mono.fromRunnable(() -> lateClose.subscribe(null, neverFails -> {}));
              },
              lock -> workEnd.isDone() ? closeCancelled(lock) : lateClose);
        });
  }

  private static <T> Mono<T> mono(
      Mono<Lock> acquisition,
      Function<? super Lock, ? extends Publisher<T>> body,
      Function<Lock, Mono<Void>> onComplete,
      BiFunction<Lock, Throwable, Mono<Void>> onError,
      Function<Lock, Mono<Void>> onCancel) {
    // Mono.usingWhen would not discard the value that it holds when the subscriber cancels.
    return FatalErrorSubscriber.wrap(
        Flux.usingWhen(
                acquisition,
                lock ->
                    new DirectFlux<T>(
                        subscriber ->
                            GuardedSubscriber.<T>runAsOwner((LockHandle) lock, body, subscriber)),
                onComplete,
                onError,
                onCancel)
            .onErrorMap(LossAtRelease::isCauseOf, LossAtRelease::unwrap)
            .singleOrEmpty());
  }

  public static <T> Flux<T> flux(
      Mono<Lock> acquisition, Function<? super Lock, ? extends Publisher<T>> body) {
    return Flux.usingWhen(
            acquisition,
            lock ->
                new DirectFlux<T>(
                    subscriber ->
                        GuardedSubscriber.<T>runAsStream((LockHandle) lock, body, subscriber)),
            LockScope::close,
            LockScope::closeFailed,
            LockScope::closeCancelled)
        .onErrorMap(LossAtRelease::isCauseOf, LossAtRelease::unwrap);
  }

  /** A loss that was already known has caused the error, or is attached to it. */
  private static Mono<Void> closeFailed(Lock lock, Throwable error) {
    return lock.isValid()
        ? close(lock)
            .doOnError(LossAtRelease.class, found -> error.addSuppressed(found.getCause()))
            .onErrorComplete()
        : closeQuietly(lock);
  }

  /** The cancellation reaches the body on another thread, but the caller may ask again at once. */
  private static Mono<Void> closeCancelled(Lock lock) {
    ((LockHandle) lock).announceRelease();
    return closeQuietly(lock);
  }

  private static Mono<Void> closeQuietly(Lock lock) {
    return close(lock).onErrorComplete();
  }

  /**
   * Releases the lock once the body and all work nested in it have stopped. Fails only with {@link
   * LossAtRelease}.
   */
  private static Mono<Void> close(Lock lock) {
    LockHandle handle = (LockHandle) lock;
    Optional<LockHandle.Stopping> stopping = handle.stopBodies();
    if (stopping.isPresent()) {
      Mono<Void> rest = stopping.get().next().then(Mono.defer(() -> close(handle)));
      return stopping.get().isLong()
          ? Mono.fromRunnable(() -> rest.subscribe(null, loggedByLocker -> {}))
          : rest;
    }
    boolean wasValid = handle.isValid();
    LockLostException loss = handle.lossUnlessReleased();
    if (loss != null) {
      handle.releaseInBackground(); // The caller must learn of the loss without delay.
      // A deadline that has passed since the body ended does not affect its result.
      return report(loss.reason() == Reason.TAKEN ? loss : null);
    }
    // A body that has released its own lock has received the result of that release.
    return handle
        .release(RELEASE_TIMEOUT)
        .onErrorComplete()
        .then(Mono.defer(() -> report(wasValid ? handle.lossAtRelease() : null)));
  }

  private static Mono<Void> report(@Nullable LockLostException loss) {
    return loss == null ? Mono.empty() : Mono.error(new LossAtRelease(loss));
  }

  /** Carries a loss through {@code usingWhen}, which wraps the error of a cleanup. */
  private static final class LossAtRelease extends RuntimeException {
    private static final long serialVersionUID = 1;

    LossAtRelease(LockLostException loss) {
      super(null, loss, false, false);
    }

    static boolean isCauseOf(Throwable error) {
      return error.getCause() instanceof LossAtRelease;
    }

    static Throwable unwrap(Throwable error) {
      return requireNonNull(requireNonNull(error.getCause()).getCause());
    }
  }
}
