// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import static java.util.Objects.requireNonNull;

import io.monolock.engine.runtime.Failures;
import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.store.ExtendRequest;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.StoreFailure;
import java.time.Duration;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.MonoSink;
import reactor.core.publisher.Signal;

/**
 * Lets a lease extend and read keys of several partitions as if they were one lock. Each call goes
 * to all parts at once. Releases need no such help, because each part has its own {@link
 * KeyRelease}.
 */
final class PartitionedStore extends DelegatingLockStore {

  PartitionedStore(LockStore store) {
    super(store);
  }

  @Override
  public Mono<Boolean> extend(ExtendRequest request) {
    return least(
        request.keys(),
        part -> store.extend(new ExtendRequest(part, request.token(), request.ttl())),
        false);
  }

  @Override
  public Mono<Duration> remaining(LockKeys keys, String token) {
    return least(keys, part -> store.remaining(part, token), Duration.ZERO);
  }

  /**
   * Returns the least result of all parts. A lost part decides at once, whether the others fail or
   * never respond. Their calls continue, because store calls are not cancelled.
   */
  private <T extends Comparable<T>> Mono<T> least(
      LockKeys keys, Function<LockKeys, Mono<T>> call, T lost) {
    List<Mono<Signal<T>>> calls =
        store.partition(keys).stream()
            .map(part -> Mono.defer(() -> call.apply(part)).single().materialize())
            .toList();
    return Mono.create(
        sink ->
            Flux.merge(Flux.fromIterable(calls), calls.size())
                .doOnNext(
                    outcome -> {
                      if (lost.equals(outcome.get())) {
                        sink.success(lost);
                      }
                    })
                .collectList()
                .filter(all -> all.stream().noneMatch(outcome -> lost.equals(outcome.get())))
                .contextWrite(sink.contextView())
                .subscribe(all -> complete(sink, all), sink::error));
  }

  private static <T extends Comparable<T>> void complete(
      MonoSink<T> sink, List<Signal<T>> outcomes) {
    outcomes.stream()
        .flatMap(outcome -> Stream.ofNullable(outcome.getThrowable()))
        .map(Failures::fromStore)
        .max(Comparator.comparing(StoreFailure::isInDoubt))
        .ifPresentOrElse(
            sink::error,
            () ->
                sink.success(
                    Collections.min(
                        outcomes.stream().map(outcome -> requireNonNull(outcome.get())).toList())));
  }
}
