// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.runtime;

import io.monolock.LockException;
import io.monolock.store.LockKeys;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem;
import java.util.Optional;
import java.util.function.Supplier;
import reactor.core.CoreSubscriber;
import reactor.core.publisher.Mono;
import reactor.util.context.Context;

/** A store call that need not be ordered with the commands of a lease, such as {@code inspect}. */
public final class StoreRequest<T> extends ResultSubscription<T> {

  private final LockKeys keys;
  private final String operation;
  private final StoreProblem.Reason timeoutReason;
  private final Supplier<Mono<T>> call;
  private final Context context;

  /**
   * Wraps a store call so that it is subject to the command timeout, fails with {@code
   * LockStoreException} and signals on the callback scheduler.
   *
   * @param operation the verb for error messages
   * @param timeoutReason the reason to report if the call times out
   */
  public static <T> Mono<T> mono(
      EngineContext engine,
      LockKeys keys,
      String operation,
      StoreProblem.Reason timeoutReason,
      Supplier<Mono<T>> call) {
    return new DirectMono<>(
        subscriber ->
            subscriber.onSubscribe(
                new StoreRequest<>(engine, keys, operation, timeoutReason, call, subscriber)));
  }

  private StoreRequest(
      EngineContext engine,
      LockKeys keys,
      String operation,
      StoreProblem.Reason timeoutReason,
      Supplier<Mono<T>> call,
      CoreSubscriber<? super T> subscriber) {
    super(engine, subscriber);
    this.keys = keys;
    this.operation = operation;
    this.timeoutReason = timeoutReason;
    this.call = call;
    this.context = subscriber.currentContext();
  }

  @Override
  protected void start() {
    Command command = new Command();
    command.send();
    command.startTimeout();
  }

  private final class Command extends StoreCommand<Optional<T>> {

    Command() {
      super(StoreRequest.this.engine, context);
    }

    @Override
    protected Mono<Optional<T>> call() {
      return call.get().singleOptional();
    }

    @Override
    protected StoreFailure timeoutFailure() {
      return Failures.timeout(timeoutReason, engine.commandTimeout());
    }

    @Override
    protected void onResponse(Optional<T> response) {
      complete(response.orElse(null));
    }

    @Override
    protected void onFailure(StoreFailure failure) {
      StoreRequest.this.fail(
          failure.getCause() instanceof LockException error
              ? error
              : Failures.forCaller(operation, keys, failure));
    }
  }
}
