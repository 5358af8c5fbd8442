// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor.internal;

import io.monolock.Lock;
import io.monolock.LockStoreException;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import reactor.core.Disposable;
import reactor.core.Disposables;
import reactor.core.publisher.Mono;

/** Shows that a run is alive, also between its retries, when it has no other lock. */
final class RunMarker {

  final String id = JobStore.newId();

  private final JobStore store;
  private final Duration ttl;

  /** Disposed when the run is closed. */
  private final Disposable.Swap refresh = Disposables.swap();

  private volatile @Nullable Lock lock;

  RunMarker(JobStore store, Duration ttl) {
    this.store = store;
    this.ttl = ttl;
  }

  boolean isHeld() {
    Lock held = lock;
    return held != null && held.isValid();
  }

  /** Emits whether another run has the marker. A run goes on without one after a store error. */
  Mono<Boolean> isTakenByAnother() {
    return Mono.defer(
        () ->
            isHeld()
                ? Mono.just(false)
                : store
                    .mark(id, ttl)
                    .doOnNext(this::onTaken)
                    .map(taken -> false)
                    .defaultIfEmpty(true)
                    .onErrorReturn(LockStoreException.class, false));
  }

  private void onTaken(Lock taken) {
    lock = taken;
    if (!refresh.update(taken.keepAlive().subscribe(null, lost -> {}))) {
      release().subscribe(null, releaseIsRepeated -> {});
    }
  }

  Mono<Void> release() {
    refresh.dispose();
    Lock held = lock;
    return held == null ? Mono.empty() : held.release().then();
  }
}
