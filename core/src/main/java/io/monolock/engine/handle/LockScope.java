// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.handle;

import io.monolock.Lock;
import io.monolock.engine.runtime.DirectFlux;
import io.monolock.engine.runtime.DirectMono;
import java.time.Duration;
import java.util.Optional;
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
    return FatalErrorSubscriber.wrap(
        Mono.usingWhen(
            acquisition,
            lock ->
                new DirectMono<T>(
                    subscriber ->
                        GuardedSubscriber.<T>runAsOwner((LockHandle) lock, body, subscriber)),
            LockScope::close,
            (lock, error) -> close(lock),
            LockScope::close));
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
        LockScope::close);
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
