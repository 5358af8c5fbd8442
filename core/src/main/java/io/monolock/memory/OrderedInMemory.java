// SPDX-License-Identifier: Apache-2.0
package io.monolock.memory;

import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.memory.KeyQueue.Entry;
import io.monolock.memory.KeyQueue.Kind;
import io.monolock.memory.KeyQueue.Position;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.Turn;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import reactor.core.publisher.Mono;

/** A view of an {@link InMemoryLockStore} whose waiters are served in FIFO order. */
abstract class OrderedInMemory extends DelegatingLockStore {

  /** An entry expires this long after its last attempt, so that a crashed waiter is skipped. */
  private static final long ENTRY_TTL = Duration.ofSeconds(3).toNanos();

  /** After this wait, the first waiter at a full semaphore imposes its limit on later ones. */
  private static final long MAX_OVERTAKEN = Duration.ofSeconds(1).toNanos();

  final InMemoryLockStore memory;
  final int permits;
  final int weight;
  private final Kind kind;

  OrderedInMemory(InMemoryLockStore store, int permits, int weight) {
    super(store);
    this.memory = store;
    this.permits = permits;
    this.weight = weight;
    this.kind =
        permits == 1 ? Kind.EXCLUSIVE : permits == Mode.UNLIMITED ? Kind.SHARED : Kind.PERMIT;
  }

  /** Returns whether the token holds the key in this mode. Fails if it holds it in the other. */
  abstract boolean has(String key, String token, long now);

  /** Returns the time until the holders leave room for the caller, or zero if they do now. */
  abstract Duration busy(String key, long now);

  /** Acquires keys that have room for the caller. */
  abstract Grant take(AcquireRequest request, long now);

  /** Runs an attempt that respects the queue. */
  final Grant attempt(AcquireRequest request, long now) {
    LockKeys keys = request.keys();
    String token = request.token();
    Turn turn = request.turn();
    List<String> needed = keys.asList().stream().filter(key -> !has(key, token, now)).toList();
    long arrival = memory.queues.arrival(keys.asList(), token, turn, now);
    Entry waiter = new Entry(token, kind, permits, weight, arrival, now + ENTRY_TTL, false);
    boolean moves = turn != null && !turn.hasPlace();
    if (needed.stream()
        .allMatch(key -> admits(key, moves ? inherited(key, waiter, now) : waiter, now))) {
      Grant grant = take(request, now);
      if (turn != null) {
        keys.asList().forEach(key -> memory.leaveQueue(key, token));
      }
      return withAwaited(grant, needed, token, now);
    }
    int ahead = 0;
    boolean isShared = false;
    Duration remaining = Duration.ZERO;
    for (String key : needed) {
      Position position = position(key, waiter, now);
      ahead = Math.max(ahead, position.ahead());
      isShared |= memory.shares(key, now) != null;
      remaining = longer(remaining, position.until());
      if (turn == null || position(key, waiter, 0, now).isAdmitted()) {
        remaining = longer(remaining, busy(key, now));
      }
      if (turn != null) {
        enqueue(
            key,
            waiter,
            position.ahead() == 0 && memory.holderCount(key, now) > permits - weight,
            now);
      }
      memory.waiters.setQueued(key, token, turn != null);
    }
    return new Grant.Busy(Optional.of(remaining), ahead, isShared);
  }

  private boolean admits(String key, Entry waiter, long now) {
    return busy(key, now).isZero() && position(key, waiter, now).isAdmitted();
  }

  private Position position(String key, Entry waiter, long now) {
    return position(key, waiter, memory.holderCount(key, now), now);
  }

  private Position position(String key, Entry waiter, int holders, long now) {
    return memory.queues.position(key, waiter, holders, now);
  }

  /** An entry that is to move back is checked at its old position first; see attempt.lua. */
  private Entry inherited(String key, Entry waiter, long now) {
    Entry own = memory.queues.entry(key, waiter.token(), now);
    return own != null && own.kind() == kind && own.compareTo(waiter) < 0
        ? new Entry(own.token(), kind, permits, weight, own.arrival(), own.expiry(), false)
        : waiter;
  }

  private void enqueue(String key, Entry waiter, boolean isFirstAndFull, long now) {
    Entry own = memory.queues.entry(key, waiter.token(), now);
    if (own != null && (own.kind() != kind || own.arrival() != waiter.arrival())) {
      memory.wake(key); // Its successors move up.
    }
    boolean imposesLimit =
        kind == Kind.PERMIT && isFirstAndFull && now - waiter.arrival() > MAX_OVERTAKEN;
    memory.queues.enqueue(
        key,
        new Entry(
            waiter.token(),
            kind,
            permits,
            weight,
            waiter.arrival(),
            waiter.expiry(),
            imposesLimit));
  }

  /** Adds to the grant whether other tokens remain queued. */
  private Grant withAwaited(Grant grant, List<String> needed, String token, long now) {
    boolean isAwaited = needed.stream().anyMatch(key -> memory.queues.hasOthers(key, token, now));
    return isAwaited && grant instanceof Grant.Granted granted
        ? new Grant.Granted(granted.fresh(), granted.fencingToken(), granted.incarnation(), true)
        : grant;
  }

  private static Duration longer(Duration some, Duration other) {
    return some.compareTo(other) < 0 ? other : some;
  }

  @Override
  public final Mono<Grant> acquire(AcquireRequest request) {
    return memory.atomically(now -> attempt(request, now));
  }

  @Override
  public final Mono<Void> leave(LockKeys keys, String token) {
    return memory
        .atomically(
            now -> {
              keys.asList().forEach(key -> memory.leaveQueue(key, token));
              return true;
            })
        .then();
  }

  @Override
  public final LockStore in(Mode mode) {
    return memory.in(mode);
  }
}
