// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import io.monolock.LockActivity;
import io.monolock.LockerClosedException;
import io.monolock.engine.lease.LeaseRegistry;
import io.monolock.engine.queue.WaitQueues;
import io.monolock.engine.runtime.EngineContext;
import io.monolock.engine.runtime.Failures;
import io.monolock.engine.runtime.StoreRequest;
import io.monolock.internal.adapter.JobKeys;
import io.monolock.store.Holder;
import io.monolock.store.LockInfo;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Supplier;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** The operations of a locker that need no token: inspecting, listing and force-releasing locks. */
final class Administration {

  private static final int LIST_PREFETCH = 32;

  private final EngineContext engine;
  private final LockStore store;
  private final WaitQueues queues;
  private final LeaseRegistry leases;
  private final Mono<Void> lockerClosed;

  Administration(EngineContext engine, WaitQueues queues, Mono<Void> lockerClosed) {
    this.engine = engine;
    this.store = engine.store();
    this.queues = queues;
    this.leases = queues.leases();
    this.lockerClosed = lockerClosed;
  }

  Mono<Holder> inspect(String key) {
    return request(
        LockKeys.of(key), "inspect", StoreProblem.Reason.TIMEOUT, () -> store.inspect(key));
  }

  Flux<Holder> holders(String key) {
    return request(
            LockKeys.of(key),
            "list the holders of",
            StoreProblem.Reason.TIMEOUT,
            () -> store.holders(key).collectList())
        .flatMapIterable(holders -> holders);
  }

  Mono<LockInfo> describe(String key) {
    return request(
        LockKeys.of(key), "describe", StoreProblem.Reason.TIMEOUT, () -> store.describe(key));
  }

  Flux<LockInfo> list(String prefix) {
    if (prefix.length() > LockKeys.MAX_KEY_BYTES) {
      throw new IllegalArgumentException(
          String.format(
              Locale.ROOT,
              "prefix must not be longer than a key, which has at most %,d bytes, but has %,d characters",
              LockKeys.MAX_KEY_BYTES,
              prefix.length()));
    }
    Flux<LockInfo> scan =
        store
            .list(prefix)
            .filter(lock -> !JobKeys.isReserved(lock.key()))
            .onErrorMap(
                error -> Failures.forCaller("list locks", Set.of(), Failures.fromStore(error)));
    Mono<LockInfo> closedError = Mono.error(() -> new LockerClosedException(Set.of()));
    return Flux.defer(
            () -> {
              Flux<LockInfo> locks =
                  isClosed()
                      ? closedError.flux()
                      : scan.takeUntilOther(
                          Flux.merge(watchConnection(), lockerClosed.then(closedError)));
              return locks.publishOn(engine.callbacks().schedulerForSubscriber(), LIST_PREFETCH);
            })
        .onErrorStop();
  }

  /**
   * A scan cannot have a timeout, because it may legitimately find nothing for a long time.
   * Instead, the store is regularly prompted to drop a silent connection, which fails the scan.
   */
  private Mono<Void> watchConnection() {
    Duration timeout = engine.commandTimeout();
    return engine
        .timers()
        .delay(timeout)
        .then(Mono.fromRunnable(() -> store.overdue(timeout)))
        .repeat()
        .then();
  }

  Mono<Boolean> forceRelease(String key) {
    LockKeys keys = LockKeys.of(key);
    return request(
        keys,
        "force-release",
        StoreProblem.Reason.UNKNOWN_OUTCOME,
        () -> {
          engine.lock().run(leases::invalidateGrants);
          return store
              .forceRelease(key)
              .doOnNext(wasHeld -> engine.lock().run(() -> onForceReleased(keys, wasHeld)));
        });
  }

  private void onForceReleased(LockKeys keys, boolean wasHeld) {
    if (wasHeld) {
      engine.warnings().forceReleased(keys);
    }
    leases.invalidateGrants();
    queues.onKeysFreed(keys, null);
  }

  /** The snapshot is not atomic. An acquisition that is seen twice appears in its later state. */
  List<LockActivity> activity() {
    Map<Long, LockActivity> byId = new TreeMap<>();
    queues.activity().forEach(activity -> byId.put(activity.id(), activity));
    leases.activity().forEach(activity -> byId.put(activity.id(), activity));
    byId.values().removeIf(activity -> activity.keys().stream().allMatch(JobKeys::isReserved));
    return List.copyOf(byId.values());
  }

  private <T> Mono<T> request(
      LockKeys keys, String operation, StoreProblem.Reason timeoutReason, Supplier<Mono<T>> call) {
    return StoreRequest.mono(
        engine,
        keys,
        operation,
        timeoutReason,
        () ->
            engine.lock().call(() -> engine.isClosedTo(keys))
                ? Mono.error(Failures.closed(keys))
                : call.get());
  }

  private boolean isClosed() {
    return engine.lock().call(engine::isClosed);
  }
}
