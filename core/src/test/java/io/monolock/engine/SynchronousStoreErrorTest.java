// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.entry;
import static org.awaitility.Awaitility.await;

import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.redis.Lockers;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** A store that starts to fail permanently, and does so on the calling thread. */
@Tag("thorough")
class SynchronousStoreErrorTest {

  private static final int WAITERS = 10_000;
  private static final LockOptions OPTIONS =
      LockOptions.of(Duration.ofMinutes(1)).waitAtMost(Duration.ofMinutes(1));

  @RegisterExtension final Lockers lockers = new Lockers();

  private final ScriptedStore store = new ScriptedStore(InMemoryLockStore.create());
  private final ReactiveLocker locker = lockers.build(ReactiveLocker.builder(store));
  private final Map<Object, Integer> errorCounts = new ConcurrentHashMap<>();

  @Test
  void allWaitersFailWithPermanentError() {
    locker.acquire("a", OPTIONS).block(Duration.ofSeconds(5));
    for (int i = 0; i < WAITERS; i++) {
      locker
          .acquire("a", OPTIONS)
          .subscribe(lock -> {}, e -> errorCounts.merge(reason(e), 1, Integer::sum));
    }
    store.always(
        ScriptedStore.StoreOperation.ACQUIRE,
        ScriptedStore.fails(StoreProblem.Reason.PERMISSION, false));

    await()
        .atMost(Duration.ofSeconds(50))
        .untilAsserted(
            () ->
                assertThat(errorCounts)
                    .as("errors of %s waiters", WAITERS)
                    .containsOnly(entry(StoreProblem.Reason.PERMISSION, WAITERS)));
  }

  private static Object reason(Throwable e) {
    return e instanceof LockStoreException storeError ? storeError.reason() : e.getClass();
  }
}
