// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor;

import io.monolock.Lock;
import io.monolock.LockActivity;
import io.monolock.LockLostException;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.store.Holder;
import io.monolock.store.LockInfo;
import io.monolock.store.LockKeys;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * A locker whose nested scopes can reuse keys that an enclosing scope holds.
 *
 * <pre>{@code
 * ReactiveLocker reentrant = ReentrantLocker.wrap(locker);
 * Mono<Invoice> invoice =
 *     reentrant.withLock("order:42", ttl, reentrant.withLock("order:42", ttl, render));
 * }</pre>
 *
 * <p>Ownership follows the Reactor context, not the thread, so a separate subscription waits like
 * any other caller. Scopes that {@link LockOperators}, {@link Leadership} or another adapter opened
 * on the same locker also count. Invalid locks and handles from {@code acquire} do not.
 *
 * <h2>All keys are held</h2>
 *
 * <p>The nested scope starts immediately on the subscribing thread and sends no command. It uses
 * the outer lease, so only its options {@code fenced}, {@code token}, {@code permits} and {@code
 * weight} apply. If the outer lock is lost or released, the nested body is cancelled with that
 * lock's {@link LockLostException}. If the outer lock has {@code finishOnCancel}, a cancelled
 * nested body continues until the outer scope ends. A cancelled {@code withLockFuture} keeps the
 * outer lock as it would keep its own.
 *
 * <p>Concurrent nested scopes do not exclude each other. A shared scope can nest in any lock. An
 * exclusive scope inside a shared one fails with {@link IllegalStateException}, because two such
 * upgrades would deadlock. Reentered scopes can be nested 100 levels deep, and a deeper scope fails
 * in the same way.
 *
 * <h2>Some keys are held</h2>
 *
 * <p>The nested scope acquires the missing keys with its own options and releases them when it
 * ends. If an outer lock ends during the wait, the scope fails after the acquisition without
 * running its body. Deadlocks are not detected and last until {@link LockOptions#waitAtMost}, so
 * prefer acquiring all keys in the outer scope.
 *
 * <h2>Nested handles</h2>
 *
 * <ul>
 *   <li>{@code release} ends the handle, releases only the keys acquired for it and emits whether
 *       it was still valid. Afterwards {@code extend}, {@code keepAlive} and {@code whileHeld} fail
 *       with {@link LockLostException}.
 *   <li>{@code extend} affects only the handle's keys. {@code remaining} and {@code isValid}
 *       reflect the earliest deadline among the underlying locks; extending part of an outer lock
 *       does not move its deadline.
 *   <li>{@code token} and {@code metadata} come from the lock on the missing keys, or else from the
 *       outer lock on the first key. A caller-supplied token that differs from the outer one fails
 *       with {@link IllegalStateException}.
 *   <li>{@code fencingToken} is present only if one fenced outer lock holds all keys. Otherwise a
 *       fenced scope fails with {@link IllegalStateException}, or runs without a token if the
 *       locker's {@linkplain #defaults defaults} are fenced.
 * </ul>
 *
 * <p>Inside a scope, {@code acquire} and {@code tryAcquire} also emit nested handles. All other
 * methods delegate to the wrapped locker.
 */
public final class ReentrantLocker implements ReactiveLocker {

  private final ReactiveLocker locker;

  private ReentrantLocker(ReactiveLocker locker) {
    this.locker = locker;
  }

  /**
   * Creates a reentrant view of a locker.
   *
   * @param locker the locker to wrap; all views of it recognize each other's scopes
   * @return the reentrant view
   */
  public static ReentrantLocker wrap(ReactiveLocker locker) {
    return new ReentrantLocker(unwrapped(Objects.requireNonNull(locker, "locker")));
  }

  /**
   * Returns the underlying locker, which grants the locks.
   *
   * @return a locker that is not reentrant
   */
  public ReactiveLocker unwrap() {
    return locker;
  }

  static ReactiveLocker unwrapped(ReactiveLocker locker) {
    return locker instanceof ReentrantLocker reentrant ? reentrant.locker : locker;
  }

  @Override
  public LockOptions defaults() {
    return locker.defaults();
  }

  @Override
  public Mono<Lock> tryAcquire(Collection<String> keys, LockOptions options) {
    return lock(keys, options, locker::tryAcquire);
  }

  @Override
  public Mono<Lock> acquire(Collection<String> keys, LockOptions options) {
    return lock(keys, options, locker::acquire);
  }

  /** The map operator cannot leak the handle, because it emits even after a cancellation. */
  private Mono<Lock> lock(
      Collection<String> keys,
      LockOptions options,
      BiFunction<Collection<String>, LockOptions, Mono<Lock>> take) {
    Mono<Lock> outermost = take.apply(keys, options);
    Set<String> wanted = LockKeys.of(keys).asSet();
    return Mono.deferContextual(
        context -> {
          Nesting nesting = Nesting.of(context, locker, wanted, options);
          if (nesting.isNone()) {
            return outermost;
          }
          return nesting.isComplete()
              ? Mono.fromSupplier(nesting::lock)
              : take.apply(nesting.missing(), options).map(nesting::lock);
        });
  }

  @Override
  public <T> Mono<T> withLock(
      Collection<String> keys,
      LockOptions options,
      Function<? super Lock, ? extends Mono<T>> body) {
    return one(keys, options, body, locker::withLock);
  }

  @Override
  public <T> Mono<T> tryWithLock(
      Collection<String> keys,
      LockOptions options,
      Function<? super Lock, ? extends Mono<T>> body) {
    return one(keys, options, body, locker::tryWithLock);
  }

  private static void check(@Nullable Object body) {
    if (body == null) {
      throw new IllegalArgumentException("body must not be null");
    }
  }

  /** Acquires the missing keys of a scope. */
  private interface Taking<T> {
    Mono<T> take(
        Collection<String> keys,
        LockOptions options,
        Function<? super Lock, ? extends Mono<T>> body);
  }

  private <T> Mono<T> one(
      Collection<String> keys,
      LockOptions options,
      Function<? super Lock, ? extends Mono<T>> body,
      Taking<T> taking) {
    check(body);
    Mono<T> outermost = taking.take(keys, options, lock -> Mono.fromDirect(inContext(lock, body)));
    Set<String> wanted = LockKeys.of(keys).asSet();
    return Mono.deferContextual(
        context -> {
          Nesting nesting = Nesting.of(context, locker, wanted, options);
          if (nesting.isNone()) {
            return outermost;
          }
          // Emits the value only on completion, when no guard relies on a lock any more. A
          // downstream operator may treat a value as completion, and release the lock.
          return inner(
                  nesting,
                  options,
                  body,
                  own -> taking.take(nesting.missing(), options, own.andThen(Flux::singleOrEmpty)))
              .singleOrEmpty();
        });
  }

  @Override
  public <T> Flux<T> withLockMany(
      Collection<String> keys,
      LockOptions options,
      Function<? super Lock, ? extends Publisher<T>> body) {
    check(body);
    Flux<T> outermost = locker.withLockMany(keys, options, lock -> inContext(lock, body));
    Set<String> wanted = LockKeys.of(keys).asSet();
    return Flux.deferContextual(
        context -> {
          Nesting nesting = Nesting.of(context, locker, wanted, options);
          return nesting.isNone()
              ? outermost
              : inner(
                  nesting,
                  options,
                  body,
                  own -> locker.withLockMany(nesting.missing(), options, own));
        });
  }

  private <T> Flux<T> inContext(Lock lock, Function<? super Lock, ? extends Publisher<T>> body) {
    return Flux.from(
            Objects.requireNonNull(body.apply(lock), "the body of a lock must not be null"))
        .contextWrite(HeldLocks.with(locker, lock));
  }

  /**
   * @param taking runs a body under a lock on the missing keys
   */
  private <T> Flux<T> inner(
      Nesting nesting,
      LockOptions options,
      Function<? super Lock, ? extends Publisher<T>> body,
      Function<Function<Lock, Flux<T>>, Publisher<T>> taking) {
    return nesting.isComplete()
        ? nesting.reenter(options, inScopeOf(nesting::lock, body))
        : Flux.from(
            taking.apply(own -> nesting.untilCancelled(inScopeOf(() -> nesting.lock(own), body))));
  }

  private <T> Flux<T> inScopeOf(
      Callable<NestedLock> handle, Function<? super Lock, ? extends Publisher<T>> body) {
    return Flux.using(handle, lock -> inContext(lock, body), NestedLock::end);
  }

  @Override
  public Mono<Lock> attach(Collection<String> keys, String token, LockOptions options) {
    return locker.attach(keys, token, options);
  }

  @Override
  public Mono<Holder> inspect(String key) {
    return locker.inspect(key);
  }

  @Override
  public Flux<Holder> holders(String key) {
    return locker.holders(key);
  }

  @Override
  public Flux<LockInfo> list(String prefix) {
    return locker.list(prefix);
  }

  @Override
  public Mono<LockInfo> describe(String key) {
    return locker.describe(key);
  }

  @Override
  public Mono<Boolean> forceRelease(String key) {
    return locker.forceRelease(key);
  }

  @Override
  public List<LockActivity> activity() {
    return locker.activity();
  }

  @Override
  public Duration commandTimeout() {
    return locker.commandTimeout();
  }

  @Override
  public void announceShutdown() {
    locker.announceShutdown();
  }

  @Override
  public Mono<Void> shutdownAnnounced() {
    return locker.shutdownAnnounced();
  }

  @Override
  public Mono<Void> drain() {
    return locker.drain();
  }

  @Override
  public Mono<Void> drain(Duration defaultTimeout) {
    return locker.drain(defaultTimeout);
  }

  @Override
  public Mono<Void> close() {
    return locker.close();
  }

  /** Returns whether the other object is a reentrant view of the same locker. */
  @Override
  @SuppressWarnings("ReferenceEquality") // scopes are recognized by the locker's identity too
  public boolean equals(@Nullable Object other) {
    return other instanceof ReentrantLocker view && view.locker == locker;
  }

  @Override
  public int hashCode() {
    return System.identityHashCode(locker);
  }
}
