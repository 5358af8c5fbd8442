// SPDX-License-Identifier: Apache-2.0
package io.monolock.blocking;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.blocking.BlockingLocker.Body;
import java.util.Collection;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;

/** What the starter needs from this package for transactions. Internal API. */
public final class Internals {

  /** Runs the scopes of a locker. */
  public interface ScopeInterceptor {
    /**
     * Decides whether to run a scope. Other scopes run as they do without an interceptor.
     *
     * @param locker the underlying locker
     * @param keys the requested keys
     * @param options the requested options
     * @return whether {@link #withLock} is called next
     */
    boolean appliesTo(ReactiveLocker locker, Collection<String> keys, LockOptions options);

    /**
     * Runs a body like {@link BlockingLocker#withLock(Collection, LockOptions, Body)}.
     *
     * @param next the same view without this interceptor
     * @param keys the requested keys
     * @param options the requested options; {@code waitAtMost} is zero for {@code tryWithLock}
     * @param body the work to protect
     * @param <T> the type of the result
     * @param <E> the checked exception of the body
     * @return the body's result
     * @throws E if the body throws it
     */
    <T extends @Nullable Object, E extends Throwable> T withLock(
        BlockingLocker next, Collection<String> keys, LockOptions options, Body<T, E> body)
        throws E;

    /**
     * Runs before a standard lock waits without a limit, and throws if that wait cannot end.
     *
     * @param locker the underlying locker
     * @param key the requested key
     * @param options the requested options
     */
    default void beforeUnlimitedWait(ReactiveLocker locker, String key, LockOptions options) {}
  }

  private Internals() {}

  /**
   * Creates a view whose {@code withLock} and {@code tryWithLock} calls are intercepted.
   *
   * @param locker the underlying locker
   * @param interceptor runs each scope on the calling thread
   * @return the view
   */
  public static BlockingLocker intercepted(ReactiveLocker locker, ScopeInterceptor interceptor) {
    return BlockingLocker.of(locker, interceptor);
  }

  /**
   * Runs a body like {@code withLock}, under the lock that a {@code Mono} acquires.
   *
   * @param view the view whose settings apply
   * @param keys the keys of the lock, for error messages
   * @param acquisition emits a lock of the view's locker that has {@link
   *     LockOptions#finishOnCancel}; it is cancelled if the thread is interrupted
   * @param body the work to protect
   * @param <T> the type of the result
   * @param <E> the checked exception of the body
   * @return the body's result
   * @throws E if the body throws it
   */
  public static <T extends @Nullable Object, E extends Throwable> T withLockFrom(
      BlockingLocker view, Collection<String> keys, Mono<Lock> acquisition, Body<T, E> body)
      throws E {
    return view.withLockFrom(keys, acquisition, body);
  }
}
