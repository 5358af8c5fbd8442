// SPDX-License-Identifier: Apache-2.0
package io.monolock.memory;

import io.monolock.internal.Text;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.Transfer;
import io.monolock.store.Turn;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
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
  Grant take(LockKeys keys, String token, String metadata, Duration ttl, boolean fenced, long now) {
    return memory.take(keys, token, metadata, ttl, fenced, now);
  }

  @Override
  public Mono<Transfer> transfer(
      LockKeys keys, String from, String to, String metadata, Duration ttl, boolean fenced) {
    return memory.atomically(now -> transferAt(keys, from, to, metadata, ttl, fenced, null, now));
  }

  @Override
  public Mono<Transfer> transfer(
      LockKeys keys,
      String from,
      String to,
      String metadata,
      Duration ttl,
      boolean fenced,
      Turn next) {
    return memory.atomically(now -> transferAt(keys, from, to, metadata, ttl, fenced, next, now));
  }

  private Transfer transferAt(
      LockKeys keys,
      String from,
      String to,
      String metadata,
      Duration ttl,
      boolean fenced,
      @Nullable Turn next,
      long now) {
    return memory.release(keys, from, Duration.ZERO, now)
        ? new Transfer(true, attempt(keys, to, metadata, ttl, fenced, next, now))
        : new Transfer(
            false,
            memory.atomically(later -> attempt(keys, to, metadata, ttl, fenced, next, later)));
  }
}
