// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

import static java.util.Objects.requireNonNull;

import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.util.context.Context;
import reactor.util.context.ContextView;

/**
 * One extension of keys.
 *
 * @param keys the keys
 * @param token the owner token of the holder
 * @param ttl the minimum remaining TTL, 1 ms or more
 * @param context the Reactor context of the holder, for tracing an extension in {@link
 *     LockStore#extendAll}
 */
public record ExtendRequest(LockKeys keys, String token, Duration ttl, ContextView context) {

  /**
   * Creates an extension for a call of its own, which has its subscriber's context.
   *
   * @param keys the keys
   * @param token the owner token of the holder
   * @param ttl the minimum remaining TTL, 1 ms or more
   */
  public ExtendRequest(LockKeys keys, String token, Duration ttl) {
    this(keys, token, ttl, Context.empty());
  }

  /**
   * The outcome of one extension.
   *
   * @param index the position of the extension in the list
   * @param extended what {@link LockStore#extend} would emit; {@code false} after a failure
   * @param failure the error that {@link LockStore#extend} would signal, or null
   */
  public record Result(int index, boolean extended, @Nullable Throwable failure) {}

  /**
   * Implements {@link LockStore#extendAll} with one call of {@link LockStore#extend} for each lock,
   * all at once and each in its own context.
   *
   * @param store the store to call
   * @param requests the locks
   * @return one result for each lock
   */
  public static Flux<Result> oneByOne(LockStore store, List<ExtendRequest> requests) {
    return Flux.range(0, requests.size())
        .flatMap(index -> requests.get(index).applyTo(store, index), Math.max(1, requests.size()));
  }

  /** Even a fatal error becomes a result, and so spares the other locks. */
  private Mono<Result> applyTo(LockStore store, int index) {
    return Mono.create(
        sink -> {
          Consumer<Throwable> onError = error -> sink.success(new Result(index, false, error));
          try {
            Disposable unused =
                requireNonNull(store.extend(this), "the store returned null")
                    .switchIfEmpty(Mono.error(ExtendRequest::noValue))
                    .subscribe(
                        extended -> sink.success(new Result(index, extended, null)),
                        onError,
                        null,
                        Context.of(context));
          } catch (Throwable e) {
            onError.accept(e);
          }
        });
  }

  private static Throwable noValue() {
    return new IllegalStateException("a store call completed without a value");
  }

  /** Returns a description without the token and the context. */
  @Override
  public String toString() {
    return "ExtendRequest[keys=" + keys + ", ttl=" + ttl + "]";
  }
}
