// SPDX-License-Identifier: Apache-2.0
package io.monolock.memory;

import io.monolock.internal.Text;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.Transfer;
import java.time.Duration;
import reactor.core.publisher.Mono;

/** The view of an {@link InMemoryLockStore} for fair exclusive locks. */
final class FairInMemory extends OrderedInMemory {

  FairInMemory(InMemoryLockStore store) {
    super(store, 1, 1);
  }

  @Override
  boolean has(String key, String token, long now) {
    Shares shares = memory.shares(key, now);
    if (shares != null && shares.has(token)) {
      throw InMemoryLockStore.modeConflict("it holds " + Text.escaped(key) + " in shared mode");
    }
    return memory.isHeldExclusively(key, token, now);
  }

  @Override
  Duration busy(String key, long now) {
    Shares shares = memory.shares(key, now);
    return shares != null ? shares.last(now) : memory.exclusiveTtl(key, now);
  }

  @Override
  Grant take(AcquireRequest request, long now) {
    return memory.take(request, now);
  }

  @Override
  public Mono<Transfer> transfer(String from, AcquireRequest next) {
    return memory.atomically(
        now ->
            memory.release(next.keys(), from, Duration.ZERO, now)
                ? new Transfer(true, attempt(next, now))
                : new Transfer(false, acquire(next)));
  }
}
