// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor;

import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.Holder;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.function.Predicate;
import reactor.core.publisher.Mono;

/** One instance's view of a store, which can fail for some keys or limit the TTL. */
final class PartlyFailingStore extends DelegatingLockStore {

  private Predicate<String> failingWrites = key -> false;
  private boolean failsReads;
  private Duration readDelay = Duration.ZERO;
  private Duration longestTtl = Duration.ofDays(365);

  PartlyFailingStore(LockStore store) {
    super(store);
  }

  void failWrites(Predicate<String> keys) {
    failingWrites = keys;
  }

  void failAll() {
    failingWrites = key -> true;
    failsReads = true;
  }

  void recover() {
    failingWrites = key -> false;
    failsReads = false;
  }

  void delayReads(Duration delay) {
    readDelay = delay;
  }

  void limitTtlTo(Duration ttl) {
    longestTtl = ttl;
  }

  private static <T> Mono<T> outage() {
    return Mono.error(new StoreFailure(StoreProblem.Reason.UNAVAILABLE, true, "by test", null));
  }

  private <T> Mono<T> write(LockKeys keys, Mono<T> call) {
    return Mono.defer(() -> keys.asList().stream().anyMatch(failingWrites) ? outage() : call);
  }

  @Override
  public void check(LockKeys keys, Duration longest, boolean fenced) {
    if (longest.compareTo(longestTtl) > 0) {
      throw new IllegalArgumentException("too long");
    }
  }

  @Override
  public Mono<Grant> acquire(AcquireRequest request) {
    return write(request.keys(), super.acquire(request));
  }

  @Override
  public Mono<Boolean> extend(ExtendRequest request) {
    return write(request.keys(), super.extend(request));
  }

  @Override
  public Mono<Boolean> release(ReleaseRequest request) {
    return write(request.keys(), super.release(request));
  }

  /** Leaves the store open for the other instances. */
  @Override
  public Mono<Void> close() {
    return Mono.fromRunnable(this::failAll);
  }

  @Override
  public Mono<Holder> inspect(String key) {
    Mono<Holder> reply = Mono.defer(() -> failsReads ? outage() : super.inspect(key));
    return readDelay.isZero() ? reply : reply.materialize().delayElement(readDelay).dematerialize();
  }
}
