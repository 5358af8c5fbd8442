// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.ReleaseRequest;
import java.time.Duration;
import java.util.List;
import java.util.TreeMap;
import java.util.stream.Collectors;
import reactor.core.publisher.Mono;

/** A store that partitions keys by their first letter and accepts one partition per call. */
final class FirstLetterPartitionedStore extends DelegatingLockStore {

  FirstLetterPartitionedStore(LockStore store) {
    super(store);
  }

  /** Leaves the delegate open, because other lockers still use it. */
  @Override
  public Mono<Void> close() {
    return Mono.empty();
  }

  @Override
  public List<LockKeys> partition(LockKeys keys) {
    return keys.asList().stream()
        .collect(Collectors.groupingBy(key -> key.charAt(0), TreeMap::new, Collectors.toList()))
        .values()
        .stream()
        .map(LockKeys::of)
        .toList();
  }

  @Override
  public LockStore in(Mode mode) {
    return new FirstLetterPartitionedStore(store.in(mode));
  }

  @Override
  public LockStore weighted(int weight) {
    return new FirstLetterPartitionedStore(store.weighted(weight));
  }

  @Override
  public Mono<Grant> acquire(AcquireRequest request) {
    return store.acquire(
        new AcquireRequest(
                requireSinglePart(request.keys()),
                request.token(),
                request.metadata(),
                request.ttl(),
                request.fenced())
            .withTurn(request.turn()));
  }

  private LockKeys requireSinglePart(LockKeys keys) {
    assertThat(partition(keys)).hasSize(1);
    return keys;
  }

  @Override
  public Mono<Boolean> extend(ExtendRequest request) {
    return store.extend(
        new ExtendRequest(requireSinglePart(request.keys()), request.token(), request.ttl()));
  }

  @Override
  public Mono<Boolean> release(ReleaseRequest request) {
    return store.release(
        new ReleaseRequest(requireSinglePart(request.keys()), request.token(), request.keepFor()));
  }

  @Override
  public Mono<Duration> remaining(LockKeys keys, String token) {
    return store.remaining(requireSinglePart(keys), token);
  }
}
