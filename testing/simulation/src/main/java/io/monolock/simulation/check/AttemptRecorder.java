// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.store.ForwardingLockStore;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Transfer;
import io.monolock.store.Turn;
import java.time.Duration;
import java.util.function.Function;
import reactor.core.publisher.Mono;

/** Sits between a locker and its store, and records the {@link Attempts}. */
public final class AttemptRecorder extends ForwardingLockStore {

  private final Checker checker;
  private final Duration commandTimeout;

  public AttemptRecorder(LockStore store, Checker checker, Duration commandTimeout) {
    super(store);
    this.checker = checker;
    this.commandTimeout = commandTimeout;
  }

  @Override
  protected LockStore wrap(LockStore view) {
    return new AttemptRecorder(view, checker, commandTimeout);
  }

  @Override
  public Mono<Grant> acquire(
      LockKeys keys, String token, String metadata, Duration ttl, boolean fenced) {
    return recorded(store.acquire(keys, token, metadata, ttl, fenced), keys, token, grant -> grant);
  }

  @Override
  public Mono<Grant> acquire(
      LockKeys keys, String token, String metadata, Duration ttl, boolean fenced, Turn turn) {
    return recorded(
        store.acquire(keys, token, metadata, ttl, fenced, turn), keys, token, grant -> grant);
  }

  @Override
  public Mono<Transfer> transfer(
      LockKeys keys, String from, String to, String metadata, Duration ttl, boolean fenced) {
    return recorded(
        store.transfer(keys, from, to, metadata, ttl, fenced), keys, to, Transfer::grant);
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
    return recorded(
        store.transfer(keys, from, to, metadata, ttl, fenced, next), keys, to, Transfer::grant);
  }

  private <T> Mono<T> recorded(
      Mono<T> response, LockKeys keys, String token, Function<T, Grant> grant) {
    return Mono.deferContextual(
        context -> {
          Attempt attempt =
              new Attempt(context.get(Call.class), keys, checker.world.now(), commandTimeout);
          checker.attempts.add(attempt, token);
          return response
              .doOnNext(value -> attempt.onResponse(grant.apply(value), checker.world.now()))
              .doOnError(error -> attempt.onError(error, checker.world.now()));
        });
  }
}
