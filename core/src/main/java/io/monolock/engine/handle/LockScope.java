// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.handle;

import io.monolock.Lock;
import io.monolock.LockerClosedException;
import io.monolock.engine.runtime.DirectFlux;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Function;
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
        acquisition,
        body,
        LockScope::close,
        (lock, error) -> close(lock),
        LockScope::closeCancelled);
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
          Mono<Void> lateClose =
              Mono.fromFuture(workEnd, true)
                  .then()
                  .or(handle.<Void>keepAlive().onErrorComplete())
                  .then(Mono.defer(() -> close(handle)));
          return mono(
              Mono.just(handle),
              lock -> body,
              lock -> {
                if (workEnd.isDone()) {
                  return close(lock);
                }
                handle.announceOwnRelease();
                return lateClose;
              },
              (lock, error) -> {
                if (workEnd.isDone()) {
                  return close(lock);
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
            .singleOrEmpty());
  }

  public static <T> Flux<T> flux(
      Mono<Lock> acquisition, Function<? super Lock, ? extends Publisher<T>> body) {
    return Flux.usingWhen(
        acquisition,
        lock ->
            new DirectFlux<T>(
                subscriber -> GuardedSubscriber.<T>runAsOwner((LockHandle) lock, body, subscriber)),
        LockScope::close,
        (lock, error) -> close(lock),
        LockScope::closeCancelled);
  }

  /** The cancellation reaches the body on another thread, but the caller may ask again at once. */
  private static Mono<Void> closeCancelled(Lock lock) {
    ((LockHandle) lock).announceRelease();
    return close(lock);
  }

  /** Releases the lock once the body and all work nested in it have stopped. Never fails. */
  private static Mono<Void> close(Lock lock) {
    LockHandle handle = (LockHandle) lock;
    Optional<Mono<Void>> stopping = handle.stopBodies();
    if (stopping.isPresent()) {
      return stopping.get().then(Mono.defer(() -> close(handle)));
    }
    if (handle.lossUnlessReleased() != null) {
      handle.releaseInBackground(); // The caller must learn of the loss without delay.
      return Mono.empty();
    }
    return handle.release(RELEASE_TIMEOUT).then().onErrorComplete();
  }
}
