// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import io.monolock.Lock;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.Holder;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.Transfer;
import java.time.Duration;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.MonoSink;
import reactor.core.publisher.Sinks;

/**
 * Stores one lock, which never expires, in one atomic reference, so that the store adds no monitor
 * that orders the threads. A call takes effect and replies on the subscribing thread, unless it is
 * held back.
 */
final class OneLockStore implements LockStore {

  private static final String FREE = "";
  private static final String ANOTHER_PROCESS = "another process";

  private final AtomicReference<String> holder = new AtomicReference<>(FREE);
  private final AtomicInteger attempts = new AtomicInteger();
  private final Sinks.Many<LockKeys> wakeUpSink = Sinks.many().multicast().directBestEffort();
  private final Queue<Runnable> heldBack = new ConcurrentLinkedQueue<>();
  private volatile boolean holdsCalls;
  private volatile boolean holdsReplies;

  void takeForAnotherProcess() {
    holder.set(ANOTHER_PROCESS);
  }

  void free() {
    holder.set(FREE);
  }

  /** Notifies the waiters that the lock may be free. */
  void wakeUp() {
    wakeUpSink.emitNext(StressLocker.KEYS, Sinks.EmitFailureHandler.FAIL_FAST);
  }

  boolean isFree() {
    return FREE.equals(holder.get());
  }

  boolean isHeldBy(Lock lock) {
    return lock.token().equals(holder.get());
  }

  /** Returns the holder's token. */
  String holder() {
    return String.valueOf(holder.get());
  }

  int attempts() {
    return attempts.get();
  }

  /** Holds back later calls before they take effect. */
  void holdCalls() {
    holdsCalls = true;
  }

  /** Lets later calls take effect, but holds back their replies. */
  void holdReplies() {
    holdsCalls = false;
    holdsReplies = true;
  }

  void holdNothing() {
    holdsCalls = false;
    holdsReplies = false;
  }

  /** Removes the oldest held call or reply. Running the result delivers it. */
  Runnable nextHeld() {
    return heldBack.remove();
  }

  private <T> Mono<T> call(Supplier<T> step) {
    return Mono.create(
        sink -> {
          if (holdsCalls) {
            heldBack.add(() -> perform(step, sink));
          } else {
            perform(step, sink);
          }
        });
  }

  private <T> void perform(Supplier<T> step, MonoSink<T> sink) {
    T result = step.get();
    if (holdsReplies) {
      heldBack.add(() -> sink.success(result));
    } else {
      sink.success(result);
    }
  }

  @Override
  public Mono<Grant> acquire(AcquireRequest request) {
    attempts.incrementAndGet();
    return call(() -> take(request.token()));
  }

  @Override
  public Mono<Transfer> transfer(String from, AcquireRequest request) {
    return call(
        () -> {
          boolean released = free(from);
          return new Transfer(released, take(request.token()));
        });
  }

  private Grant take(String token) {
    String before = holder.compareAndExchange(FREE, token);
    if (FREE.equals(before) || token.equals(before)) {
      return new Grant.Granted(FREE.equals(before), OptionalLong.empty());
    }
    return new Grant.Busy(Optional.empty());
  }

  @Override
  public Mono<Boolean> release(ReleaseRequest request) {
    return call(() -> free(request.token()));
  }

  private boolean free(String token) {
    String present = holder.get();
    return token.equals(present) && holder.compareAndSet(present, FREE);
  }

  @Override
  public Mono<Boolean> extend(ExtendRequest request) {
    return call(() -> request.token().equals(holder.get()));
  }

  @Override
  public Mono<Duration> remaining(LockKeys keys, String token) {
    return call(() -> token.equals(holder.get()) ? StressLocker.TTL : Duration.ZERO);
  }

  @Override
  public Mono<Holder> inspect(String key) {
    return Mono.empty();
  }

  @Override
  public Mono<Boolean> forceRelease(String key) {
    return call(() -> !FREE.equals(holder.getAndSet(FREE)));
  }

  @Override
  public Flux<LockKeys> wakeUps(LockKeys keys, @Nullable String token) {
    return wakeUpSink.asFlux();
  }

  @Override
  public Mono<Void> close() {
    return Mono.empty();
  }
}
