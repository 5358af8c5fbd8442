// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.Transfer;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;

/** Delays each command, reply and notification by a one-way latency, and counts attempts. */
final class LatencyStore extends DelegatingLockStore {

  private final Duration latency;
  private final Scheduler time;
  private final AtomicInteger attempts;

  LatencyStore(LockStore store, Duration latency, Scheduler time) {
    this(store, latency, time, new AtomicInteger());
  }

  LatencyStore(LockStore store, Duration latency, Scheduler time, AtomicInteger attempts) {
    super(store);
    this.latency = latency;
    this.time = time;
    this.attempts = attempts;
  }

  private <T> Mono<T> delayed(Mono<T> call) {
    return Mono.delay(latency, time).then(call).delayElement(latency, time);
  }

  @Override
  public LockStore weighted(int weight) {
    return new LatencyStore(store.weighted(weight), latency, time, attempts);
  }

  @Override
  public LockStore in(Mode mode) {
    return new LatencyStore(store.in(mode), latency, time, attempts);
  }

  @Override
  public Mono<Grant> acquire(AcquireRequest request) {
    return delayed(store.acquire(request)).doFirst(attempts::incrementAndGet);
  }

  @Override
  public Mono<Transfer> transfer(String from, AcquireRequest request) {
    return delayed(store.transfer(from, request));
  }

  @Override
  public Mono<Boolean> release(ReleaseRequest request) {
    return delayed(store.release(request));
  }

  @Override
  public Mono<Void> leave(LockKeys keys, String token) {
    return delayed(store.leave(keys, token));
  }

  @Override
  public Flux<LockKeys> wakeUps(LockKeys keys, String token) {
    return store
        .wakeUps(keys, token)
        .flatMap(woken -> Mono.just(woken).delayElement(latency, time));
  }
}
