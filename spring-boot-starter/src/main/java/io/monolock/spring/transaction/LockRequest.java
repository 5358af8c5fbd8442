// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.reactor.ReentrantLocker;
import io.monolock.store.LockKeys;
import java.lang.reflect.Method;
import java.util.Collection;
import org.jspecify.annotations.Nullable;
import org.springframework.core.KotlinDetector;

/**
 * The lock that one call asks for.
 *
 * @param declaration null for a direct call to a locker
 */
public record LockRequest(
    ReactiveLocker locker,
    Collection<String> keys,
    LockOptions options,
    @Nullable Declaration declaration) {

  /**
   * A locked method.
   *
   * @param name for messages
   */
  public record Declaration(String name, Method method, Class<?> beanClass, boolean mayBeSkipped) {}

  static LockRequest direct(ReactiveLocker locker, Collection<String> keys, LockOptions options) {
    return new LockRequest(locker, LockKeys.of(keys).asSet(), options, null);
  }

  /** Returns a view that is equal for all reentrant and plain views of one locker. */
  ReentrantLocker reentrantLocker() {
    return ReentrantLocker.wrap(locker);
  }

  boolean isShared() {
    return options.permits() > 1;
  }

  boolean mayBeSkipped() {
    return declaration != null ? declaration.mayBeSkipped() : options.waitAtMost().isZero();
  }

  /** Returns whether this is the call of a Kotlin suspend function. */
  boolean isOfCoroutine() {
    return declaration != null && KotlinDetector.isSuspendingFunction(declaration.method());
  }

  String callerName() {
    return declaration != null ? declaration.name() : "BlockingLocker.withLock";
  }
}
