// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

import java.time.Duration;
import java.util.List;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * A base class for store decorators that keeps every feature of the delegate.
 *
 * <p>Each call goes straight to the same method of the delegate. To see every occurrence of an
 * operation, override its methods together:
 *
 * <ul>
 *   <li>acquisitions: both {@code acquire} methods, {@code park} and both {@code transfer} methods,
 *       including the {@linkplain Transfer#grant grant} that they emit;
 *   <li>releases: {@code release}, both {@code transfer} methods and {@code forceRelease};
 *   <li>reads of a key's holders: {@code inspect}, {@code holders} and {@code describe};
 *   <li>extensions: {@code extend}, and optionally {@link #extendAll}.
 * </ul>
 *
 * <p>A decorator that changes keys or tokens must override every method that takes or returns them.
 */
public abstract class ForwardingLockStore extends DelegatingLockStore {

  private static final ClassValue<Boolean> OVERRIDES_ONLY_EXTEND =
      new ClassValue<>() {
        @Override
        protected Boolean computeValue(Class<?> type) {
          try {
            Class<?> one =
                type.getMethod("extend", LockKeys.class, String.class, Duration.class)
                    .getDeclaringClass();
            Class<?> all = type.getMethod("extendAll", List.class).getDeclaringClass();
            return !one.isAssignableFrom(all);
          } catch (NoSuchMethodException e) {
            return true; // A native image may lack the metadata. Separate calls are always correct.
          }
        }
      };

  /**
   * Creates a decorator.
   *
   * @param store the delegate
   */
  protected ForwardingLockStore(LockStore store) {
    super(store);
  }

  /**
   * Decorates a view from the delegate's {@link #in} or {@link #weighted}, typically with {@code
   * new MyStore(view, state)}. It can be called for every lock and must not perform I/O.
   *
   * @param view the delegate's view
   * @return a decorator like this one, which shares its state
   */
  protected abstract LockStore wrap(LockStore view);

  @Override
  public LockStore in(Mode mode) {
    return wrap(store.in(mode));
  }

  @Override
  public LockStore weighted(int weight) {
    return wrap(store.weighted(weight));
  }

  @Override
  public Mono<Grant> acquire(
      LockKeys keys, String token, String metadata, Duration ttl, boolean fenced, Turn turn) {
    return store.acquire(keys, token, metadata, ttl, fenced, turn);
  }

  @Override
  public Mono<Grant> park(
      LockKeys keys, String token, String metadata, Duration ttl, boolean fenced) {
    return store.park(keys, token, metadata, ttl, fenced);
  }

  @Override
  public Mono<Transfer> transfer(
      LockKeys keys, String from, String to, String metadata, Duration ttl, boolean fenced) {
    return store.transfer(keys, from, to, metadata, ttl, fenced);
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
    return store.transfer(keys, from, to, metadata, ttl, fenced, next);
  }

  /**
   * Forwards the batch, unless that would bypass an interceptor of {@code extend}. If a subclass
   * overrides {@code extend} but not this method, or the delegate is a generated proxy class,
   * {@code extend} is called for each lock instead.
   */
  @Override
  public Flux<Extension.Result> extendAll(List<Extension> extensions) {
    boolean isIntercepted = OVERRIDES_ONLY_EXTEND.get(getClass()) || !Extension.canBatch(store);
    return isIntercepted ? super.extendAll(extensions) : store.extendAll(extensions);
  }
}
