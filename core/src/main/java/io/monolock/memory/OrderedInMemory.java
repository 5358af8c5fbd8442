// SPDX-License-Identifier: Apache-2.0
package io.monolock.memory;

import io.monolock.store.DelegatingLockStore;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.Turn;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;

/**
 * The view of an {@link InMemoryLockStore} in a mode whose waiters are served in the order of
 * arrival.
 */
abstract class OrderedInMemory extends DelegatingLockStore {

  /** A waiter behind this many others is woken only when its predecessor leaves the queue. */
  private static final int PARK_BEHIND = 8;

  final InMemoryLockStore memory;
  private final Queues.Kind kind;

  OrderedInMemory(InMemoryLockStore store, Queues.Kind kind) {
    super(store);
    this.memory = store;
    this.kind = kind;
  }

  /** Whether the token has the key in this mode; fails if it has it in the other one. */
  abstract boolean has(String key, String token, long now);

  /** How long until the key may be had, zero if it may. */
  abstract Duration busy(String key, long now);

  /** Takes the keys, which may be had. */
  abstract Grant take(
      LockKeys keys, String token, String metadata, Duration ttl, boolean fenced, long now);

  /** The answer to a call in the order of arrival. */
  final Grant ask(
      LockKeys keys,
      String token,
      String metadata,
      Duration ttl,
      boolean fenced,
      @Nullable Turn turn,
      long now) {
    List<String> asked = keys.asList().stream().filter(key -> !has(key, token, now)).toList();
    long arrival = memory.queues.arrival(keys.asList(), token, turn, now);
    memory.waiters.unpark(keys, token);
    int ahead = 0;
    Waiters.Queued predecessor = null;
    boolean isShared = false;
    Duration remaining = Duration.ZERO;
    for (String key : asked) {
      Queues.Position position = memory.queues.position(key, token, kind, arrival, now);
      if (position.predecessor() != null && position.ahead() > ahead) {
        ahead = position.ahead();
        predecessor = new Waiters.Queued(key, position.predecessor());
      }
      isShared |= memory.shares(key, now) != null;
      remaining = longer(remaining, position.until());
      if (position.ahead() == 0 || turn == null) {
        remaining = longer(remaining, busy(key, now));
      }
    }
    if (remaining.isZero()) {
      return dequeued(take(keys, token, metadata, ttl, fenced, now), keys, asked, token, now);
    }
    if (turn != null) {
      if (!turn.hasPlace()) {
        // The token may have been queued for an earlier waiter, whose successors now move up.
        asked.forEach(key -> memory.leaveQueue(key, token));
      } else if (predecessor != null && ahead >= PARK_BEHIND) {
        memory.waiters.park(keys, token, predecessor);
      }
      asked.forEach(key -> memory.queues.enqueue(key, token, kind, arrival, now));
    }
    return new Grant.Busy(Optional.of(remaining), ahead, isShared);
  }

  /** Removes the token from all queues, and adds to the grant whether others remain queued. */
  private Grant dequeued(Grant grant, LockKeys keys, List<String> asked, String token, long now) {
    keys.asList().forEach(key -> memory.leaveQueue(key, token));
    boolean isAwaited = asked.stream().anyMatch(key -> memory.queues.length(key, now) > 0);
    return isAwaited && grant instanceof Grant.Granted granted
        ? new Grant.Granted(granted.fresh(), granted.fencingToken(), granted.incarnation(), true)
        : grant;
  }

  private static Duration longer(Duration some, Duration other) {
    return some.compareTo(other) < 0 ? other : some;
  }

  @Override
  public final Mono<Grant> acquire(
      LockKeys keys, String token, String metadata, Duration ttl, boolean fenced) {
    return memory.atomically(now -> ask(keys, token, metadata, ttl, fenced, null, now));
  }

  @Override
  public final Mono<Grant> acquire(
      LockKeys keys, String token, String metadata, Duration ttl, boolean fenced, Turn turn) {
    return memory.atomically(now -> ask(keys, token, metadata, ttl, fenced, turn, now));
  }

  @Override
  public final Mono<Void> leave(LockKeys keys, String token) {
    return memory
        .atomically(
            now -> {
              keys.asList().forEach(key -> memory.leaveQueue(key, token));
              memory.waiters.unpark(keys, token);
              return true;
            })
        .then();
  }

  @Override
  public final LockStore in(Mode mode) {
    return memory.in(mode);
  }
}
