// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor;

import io.monolock.LockLostException;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.internal.adapter.LockedRequest;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * Lock operators for {@code transform} and {@code transformDeferred}.
 *
 * <pre>{@code
 * Mono<Invoice> invoice = render.transformDeferred(locked(locker, "order:42", ttl));
 * Flux<Row> rows = export.transformDeferred(locked(locker, "export", ttl));
 * }</pre>
 *
 * <p>The upstream is subscribed once the lock is held, and can find it through {@link CurrentLock}.
 * Downstream operators are not protected.
 */
public final class LockOperators {

  private LockOperators() {}

  /**
   * Runs the upstream under a lock, which is acquired for each subscription, refreshed, and
   * released on completion, error or cancellation.
   *
   * <p>Results, cancellation and threading follow {@link ReactiveLocker#withLock(Collection,
   * LockOptions, Function)} for a Mono and {@link ReactiveLocker#withLockMany(Collection,
   * LockOptions, Function)} for other publishers.
   *
   * @param locker the locker to use
   * @param keys 1 to 1,024 keys, acquired all or none
   * @param options how to wait for and hold the lock
   * @param <T> the element type
   * @return an operator that maps a Mono to a Mono and any other publisher to a Flux
   * @throws IllegalArgumentException if a key is invalid
   */
  public static <T> UnaryOperator<Publisher<T>> locked(
      ReactiveLocker locker, Collection<String> keys, LockOptions options) {
    List<String> checked = checked(locker, keys, options);
    return source ->
        source instanceof Mono<T> mono
            ? locker.withLock(
                checked, options, lock -> mono.contextWrite(HeldLocks.with(locker, lock)))
            : locker.withLockMany(
                checked,
                options,
                lock -> Flux.from(source).contextWrite(HeldLocks.with(locker, lock)));
  }

  /** Assembles an acquisition without subscribing to it, which validates the keys immediately. */
  private static List<String> checked(
      ReactiveLocker locker, Collection<String> keys, LockOptions options) {
    Objects.requireNonNull(locker.tryAcquire(keys, options));
    return List.copyOf(keys);
  }

  /**
   * Runs the upstream under a lock on one key. See {@link #locked(ReactiveLocker, Collection,
   * LockOptions)}.
   *
   * @param locker the locker to use
   * @param key the key to lock
   * @param options how to wait for and hold the lock
   * @param <T> the element type
   * @return an operator that maps a Mono to a Mono and any other publisher to a Flux
   * @throws IllegalArgumentException if the key is invalid
   */
  public static <T> UnaryOperator<Publisher<T>> locked(
      ReactiveLocker locker, String key, LockOptions options) {
    return locked(locker, Collections.singletonList(key), options);
  }

  /**
   * Runs the upstream under a lock on one key with a TTL. See {@link #locked(ReactiveLocker,
   * Collection, LockOptions)}.
   *
   * @param locker the locker to use
   * @param key the key to lock
   * @param ttl the TTL, 10 ms to 365 days; other options are the locker's defaults
   * @param <T> the element type
   * @return an operator that maps a Mono to a Mono and any other publisher to a Flux
   * @throws IllegalArgumentException if the key or the TTL is invalid
   */
  public static <T> UnaryOperator<Publisher<T>> locked(
      ReactiveLocker locker, String key, Duration ttl) {
    return locked(locker, key, locker.defaults().ttl(ttl));
  }

  /**
   * Runs the upstream under a lock on several keys with a TTL. See {@link #locked(ReactiveLocker,
   * Collection, LockOptions)}.
   *
   * @param locker the locker to use
   * @param keys 1 to 1,024 keys, acquired all or none
   * @param ttl the TTL, 10 ms to 365 days; other options are the locker's defaults
   * @param <T> the element type
   * @return an operator that maps a Mono to a Mono and any other publisher to a Flux
   * @throws IllegalArgumentException if a key or the TTL is invalid
   */
  public static <T> UnaryOperator<Publisher<T>> locked(
      ReactiveLocker locker, Collection<String> keys, Duration ttl) {
    return locked(locker, keys, locker.defaults().ttl(ttl));
  }

  /**
   * Keeps a client's disconnect from stopping a request that has taken a lock. Apply it last to the
   * {@code Mono} that computes the response, whose cancellation it takes for a disconnect. The
   * Spring Boot starter does that for WebFlux.
   *
   * <p>Once a subscription with the handler's context has received a lock for a single result, a
   * cancellation takes effect only when the handler ends. Its value is then discarded and its error
   * is logged. A handler that is still running after the longest TTL of those locks is cancelled,
   * with a warning. {@link ReactiveLocker#drain()} waits for such requests.
   *
   * <p>A request is cancelled at once while it waits for its first lock, and while it has a locked
   * stream but no lock for a single result. Cancellations inside the handler, such as a {@code
   * timeout}, are not affected.
   *
   * <p>Read the request body before taking a lock. At a disconnect, Reactor Netty ends an unread
   * body as if it were complete, and this operator has no access to the request.
   *
   * @param <T> the result type
   * @return an operator for {@code Mono.transform}
   */
  public static <T> UnaryOperator<Mono<T>> finishOnDisconnect() {
    return handler -> LockedRequest.run(handler, () -> false);
  }

  /**
   * Processes each element under the lock on its key. Different keys are processed concurrently;
   * elements with the same key are processed sequentially, in source order.
   *
   * <pre>{@code
   * Flux<Invoice> invoices =
   *     orders.transform(lockEach(locker, Order::key, options, order -> format(order), 8));
   * }</pre>
   *
   * <p>An element that waits for another process counts toward {@code concurrency}. Another {@code
   * max(concurrency, 32)} elements are prefetched and queued locally without contacting the store.
   * A busy key delays other keys only once it has filled that queue. Results keep their order per
   * key, and up to 32 per element are buffered until requested.
   *
   * <p>The result completes when the source has completed and all locks are released. It fails with
   * the first error from the source, {@code keyOf}, the work or a lock, such as {@link
   * LockNotAcquiredException}, {@link LockLostException}, or {@link IllegalArgumentException} for
   * an invalid key.
   *
   * <p>An error or cancellation cancels the source and running work, and releases the locks in the
   * background. Every element whose work has not started is discarded, as are the buffered results.
   * With {@link LockOptions#finishOnCancel}, running work finishes first. Work is subscribed on the
   * locker's {@code publishOn} scheduler; results are emitted on the thread that produces or
   * requests them.
   *
   * @param locker the locker to use
   * @param keyOf returns the key of an element; must not block
   * @param options how to wait for and hold the lock
   * @param work processes one element under its lock
   * @param concurrency the maximum number of elements in progress, 1 to 100,000
   * @param <T> the element type
   * @param <R> the result type
   * @return an operator that emits the results
   * @throws IllegalArgumentException if the concurrency is out of range
   */
  public static <T, R> Function<Flux<T>, Flux<R>> lockEach(
      ReactiveLocker locker,
      Function<? super T, String> keyOf,
      LockOptions options,
      Function<? super T, ? extends Publisher<R>> work,
      int concurrency) {
    Objects.requireNonNull(locker, "locker");
    Objects.requireNonNull(keyOf, "keyOf");
    Objects.requireNonNull(options, "options");
    Objects.requireNonNull(work, "work");
    if (concurrency < 1 || concurrency > 100_000) {
      throw new IllegalArgumentException(
          "concurrency must be between 1 and 100,000, was " + concurrency);
    }
    return source ->
        new LockEach<T, R>(
            source,
            keyOf,
            (key, element) ->
                Flux.defer(
                    () ->
                        locker.withLockMany(
                            key,
                            options,
                            lock ->
                                process(element.get(), work)
                                    .contextWrite(HeldLocks.with(locker, lock)))),
            concurrency);
  }

  private static <T, R> Flux<R> process(
      @Nullable T element, Function<? super T, ? extends Publisher<R>> work) {
    return element == null
        ? Flux.empty()
        : Flux.from(
            Objects.requireNonNull(
                work.apply(element), "the work for an element must not be null"));
  }

  /**
   * Processes each element under the lock on its key, with a TTL. See {@link
   * #lockEach(ReactiveLocker, Function, LockOptions, Function, int)}.
   *
   * @param locker the locker to use
   * @param keyOf returns the key of an element; must not block
   * @param ttl the TTL, 10 ms to 365 days; other options are the locker's defaults
   * @param work processes one element under its lock
   * @param concurrency the maximum number of elements in progress, 1 to 100,000
   * @param <T> the element type
   * @param <R> the result type
   * @return an operator that emits the results
   * @throws IllegalArgumentException if the TTL or the concurrency is out of range
   */
  public static <T, R> Function<Flux<T>, Flux<R>> lockEach(
      ReactiveLocker locker,
      Function<? super T, String> keyOf,
      Duration ttl,
      Function<? super T, ? extends Publisher<R>> work,
      int concurrency) {
    return lockEach(locker, keyOf, locker.defaults().ttl(ttl), work, concurrency);
  }
}
