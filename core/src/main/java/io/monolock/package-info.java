// SPDX-License-Identifier: Apache-2.0
/**
 * The API for non-blocking distributed locks.
 *
 * <ul>
 *   <li>{@link io.monolock.ReactiveLocker} is the entry point. Its {@code withLock} methods run
 *       work under a lock and release the lock on completion, error or cancellation.
 *   <li>{@link io.monolock.LockOptions} sets the TTL, timeouts, retries, fencing and lock type.
 *   <li>{@link io.monolock.Lock} is the handle to an acquired lock.
 *   <li>{@link io.monolock.LockException} is the base class of all lock errors.
 *   <li>{@link io.monolock.LockObserver} and {@link io.monolock.LockActivity} support monitoring.
 * </ul>
 *
 * <p>A locker keeps its locks in a {@link io.monolock.store.LockStore}: {@link
 * io.monolock.redis.RedisLockStore} in production, or {@link io.monolock.memory.InMemoryLockStore}
 * in tests and single-process applications. {@code io.monolock.engine} and its subpackages are
 * internal.
 */
@NullMarked
package io.monolock;

import org.jspecify.annotations.NullMarked;
