// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import static java.util.Objects.requireNonNull;

import io.monolock.engine.runtime.Failures;
import io.monolock.store.DelegatingLockStore;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.StoreFailure;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Function;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Signal;

/**
 * Lets a lease extend, release and read keys of several partitions as if they were one lock. Each
 * call goes to all parts at once, and waits for all of them, because store calls are not cancelled.
 */
final class PartitionedStore extends DelegatingLockStore {

  private record Outcomes<T>(List<T> results, List<StoreFailure> failures) {

    /** Prefers a transient failure, so that the call is repeated while any part could succeed. */
    StoreFailure failure() {
      StoreFailure failure =
          failures.stream().filter(StoreFailure::isTransient).findFirst().orElse(failures.get(0));
      return results.isEmpty() && failures.stream().noneMatch(StoreFailure::isInDoubt)
          ? failure
          : failure.halfDone();
    }

    List<T> resultsOfAll() {
      if (!failures.isEmpty()) {
        throw failure();
      }
      return results;
    }
  }

  PartitionedStore(LockStore store) {
    super(store);
  }

  /** One lost part decides, whatever has happened to the others. */
  @Override
  public Mono<Boolean> extend(LockKeys keys, String token, Duration ttl) {
    return callEach(keys, part -> store.extend(part, token, ttl))
        .map(all -> !all.results.contains(false) && !all.resultsOfAll().isEmpty());
  }

  @Override
  public Mono<Boolean> release(LockKeys keys, String token, Duration keepFor) {
    return callEach(keys, part -> store.release(part, token, keepFor))
        .map(all -> !all.resultsOfAll().contains(false));
  }

  @Override
  public Mono<Duration> remaining(LockKeys keys, String token) {
    return callEach(keys, part -> store.remaining(part, token))
        .map(all -> Collections.min(all.resultsOfAll()));
  }

  private <T> Mono<Outcomes<T>> callEach(LockKeys keys, Function<LockKeys, Mono<T>> call) {
    List<Mono<Signal<T>>> calls =
        store.partition(keys).stream()
            .map(part -> Mono.defer(() -> call.apply(part)).single().materialize())
            .toList();
    return Flux.merge(Flux.fromIterable(calls), calls.size())
        .collect(
            () -> new Outcomes<T>(new ArrayList<>(), new ArrayList<>()), PartitionedStore::add);
  }

  private static <T> void add(Outcomes<T> outcomes, Signal<T> signal) {
    Throwable error = signal.getThrowable();
    if (error == null) {
      outcomes.results.add(requireNonNull(signal.get()));
    } else {
      outcomes.failures.add(Failures.fromStore(error));
    }
  }
}
