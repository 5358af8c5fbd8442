// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.store.AcquireRequest;
import io.monolock.store.ForwardingLockStore;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Transfer;
import java.time.Duration;
import reactor.core.publisher.Mono;
import reactor.util.context.ContextView;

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
  public Mono<Grant> acquire(AcquireRequest request) {
    return recorded(store.acquire(request), request.keys(), request.token());
  }

  @Override
  public Mono<Transfer> transfer(String from, AcquireRequest request) {
    return recordedTransfer(store.transfer(from, request), request.keys(), request.token());
  }

  private Mono<Grant> recorded(Mono<Grant> response, LockKeys keys, String token) {
    return Mono.deferContextual(context -> ending(start(context, keys, token), response));
  }

  private Mono<Transfer> recordedTransfer(Mono<Transfer> response, LockKeys keys, String token) {
    return Mono.deferContextual(
        context -> {
          Attempt attempt = start(context, keys, token);
          return response
              .map(first -> new Transfer(first.released(), ending(attempt, first.grant())))
              .doOnError(error -> attempt.onError(error, checker.world.now()));
        });
  }

  private Attempt start(ContextView context, LockKeys keys, String token) {
    Attempt attempt =
        new Attempt(context.get(Call.class), keys, checker.world.now(), commandTimeout);
    checker.attempts.add(attempt, token);
    return attempt;
  }

  private Mono<Grant> ending(Attempt attempt, Mono<Grant> response) {
    return response
        .doOnNext(grant -> attempt.onResponse(grant, checker.world.now()))
        .doOnError(error -> attempt.onError(error, checker.world.now()));
  }
}
