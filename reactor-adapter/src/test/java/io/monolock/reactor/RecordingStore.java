// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor;

import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.StoreFailure;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import reactor.core.publisher.Mono;

/** Records the calls of a locker, and fails them while {@code failure} is set. */
final class RecordingStore extends DelegatingLockStore {

  final List<String> calls = new CopyOnWriteArrayList<>();
  volatile StoreFailure failure;

  RecordingStore(LockStore store) {
    super(store);
  }

  private <T> Mono<T> call(String name, LockKeys keys, Mono<T> call) {
    return Mono.defer(
        () -> {
          calls.add(name + " " + keys.asSet());
          return failure == null ? call : Mono.error(failure);
        });
  }

  List<String> calls(String name) {
    return calls.stream().filter(call -> call.startsWith(name)).toList();
  }

  @Override
  public Mono<Grant> acquire(AcquireRequest request) {
    return call("acquire", request.keys(), super.acquire(request));
  }

  @Override
  public Mono<Boolean> extend(ExtendRequest request) {
    return call("extend", request.keys(), super.extend(request));
  }

  @Override
  public Mono<Boolean> release(ReleaseRequest request) {
    return call("release", request.keys(), super.release(request));
  }

  @Override
  public Mono<Duration> remaining(LockKeys keys, String token) {
    return call("remaining", keys, super.remaining(keys, token));
  }
}
