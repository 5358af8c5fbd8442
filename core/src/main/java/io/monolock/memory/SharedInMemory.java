// SPDX-License-Identifier: Apache-2.0
package io.monolock.memory;

import static java.util.Comparator.naturalOrder;

import io.monolock.internal.Text;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem;
import io.monolock.store.Transfer;
import java.time.Duration;
import java.util.Locale;
import java.util.OptionalLong;
import reactor.core.publisher.Mono;

/** The view of an {@link InMemoryLockStore} for read locks and permits. */
final class SharedInMemory extends OrderedInMemory {

  SharedInMemory(InMemoryLockStore store, int permits, int weight) {
    super(store, permits, weight);
  }

  @Override
  public LockStore weighted(int newWeight) {
    return new SharedInMemory(memory, permits, newWeight);
  }

  @Override
  boolean has(String key, String token, long now) {
    if (memory.isHeldExclusively(key, token, now)) {
      throw InMemoryLockStore.modeConflict("it holds " + Text.escaped(key) + " exclusively");
    }
    Shares shares = memory.shares(key, now);
    boolean isHolder = shares != null && shares.has(token);
    if (shares != null && isHolder && shares.weight(token) < weight) {
      throw new StoreFailure(
          StoreProblem.Reason.MISUSE,
          false,
          String.format(
              Locale.ROOT,
              "A token cannot raise its weight; release its permits before asking for more (it holds %d of the permits of %s)",
              shares.weight(token),
              Text.escaped(key)),
          null);
    }
    return isHolder;
  }

  @Override
  Duration busy(String key, long now) {
    Shares shares = memory.shares(key, now);
    return shares != null && shares.count() > permits - weight
        ? shares.first(now)
        : memory.exclusiveTtl(key, now);
  }

  @Override
  Grant take(AcquireRequest request, long now) {
    LockKeys keys = request.keys();
    String token = request.token();
    boolean fresh = keys.asList().stream().noneMatch(key -> has(key, token, now));
    for (String key : keys.asList()) {
      memory.sharesToJoin(key, now).join(token, request.metadata(), weight, request.ttl(), now);
      memory.onSharesChanged(key, now);
    }
    return memory.granted(
        fresh, request.fenced() ? fencingToken(keys, now) : OptionalLong.empty(), now);
  }

  private OptionalLong fencingToken(LockKeys keys, long now) {
    Shares shares = memory.sharesToJoin(keys.asList().get(0), now);
    if (shares.fencingToken() == 0) {
      shares.fencingToken(memory.nextFencingToken());
    }
    return OptionalLong.of(shares.fencingToken());
  }

  private boolean holdsAll(LockKeys keys, String token, long now) {
    return keys.asList().stream()
        .allMatch(
            key -> {
              Shares shares = memory.shares(key, now);
              return shares != null && shares.has(token);
            });
  }

  @Override
  public Mono<Boolean> extend(ExtendRequest request) {
    return memory.atomically(
        now -> {
          if (!holdsAll(request.keys(), request.token(), now)) {
            return false;
          }
          for (String key : request.keys().asList()) {
            memory.sharesToJoin(key, now).join(request.token(), null, weight, request.ttl(), now);
            memory.onSharesChanged(key, now);
          }
          return true;
        });
  }

  @Override
  public Mono<Boolean> release(ReleaseRequest request) {
    return memory.atomically(now -> leave(request.keys(), request.token(), request.keepFor(), now));
  }

  private boolean leave(LockKeys keys, String token, Duration keepFor, long now) {
    if (!holdsAll(keys, token, now)) {
      return false;
    }
    for (String key : keys.asList()) {
      Shares shares = memory.sharesToJoin(key, now);
      if (keepFor.isZero()) {
        shares.leave(token);
        memory.wake(key);
      } else {
        shares.keep(token, keepFor, now);
      }
      memory.onSharesChanged(key, now);
    }
    return true;
  }

  @Override
  public Mono<Duration> remaining(LockKeys keys, String token) {
    return memory.atomically(
        now ->
            holdsAll(keys, token, now)
                ? keys.asList().stream()
                    .map(key -> memory.sharesToJoin(key, now).remaining(token, now))
                    .min(naturalOrder())
                    .orElseThrow()
                : Duration.ZERO);
  }

  @Override
  public Mono<Transfer> transfer(String from, AcquireRequest next) {
    if (permits == Mode.UNLIMITED) {
      return super.transfer(from, next);
    }
    return memory.atomically(
        now ->
            holdsAll(next.keys(), from, now)
                ? new Transfer(true, transferAt(from, next, now))
                : new Transfer(false, acquire(next)));
  }

  /** A release and an acquisition in one step, which wakes waiters only if it frees a permit. */
  private Grant transferAt(String from, AcquireRequest next, long now) {
    LockKeys keys = next.keys();
    boolean freesPermits =
        keys.asList().stream().anyMatch(key -> memory.sharesToJoin(key, now).weight(from) > weight);
    keys.asList().forEach(key -> memory.sharesToJoin(key, now).leave(from));
    Grant grant = attempt(next, now);
    if (freesPermits || !(grant instanceof Grant.Granted granted && granted.fresh())) {
      for (String key : keys.asList()) {
        memory.wake(key);
        memory.onSharesChanged(key, now);
      }
    }
    return grant instanceof Grant.Busy busy
        ? new Grant.Busy(busy.remaining(), busy.ahead(), true)
        : grant;
  }
}
