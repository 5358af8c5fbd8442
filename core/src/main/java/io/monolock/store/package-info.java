// SPDX-License-Identifier: Apache-2.0
/**
 * The service provider interface (SPI) for lock storage.
 *
 * <p>A {@link io.monolock.store.LockStore} implements a few atomic operations on {@link
 * io.monolock.store.LockKeys} and reports errors as {@link io.monolock.store.StoreFailure}. The
 * locker adds waiting, timeouts, refreshes and cancellation on top. To decorate an existing store,
 * extend {@link io.monolock.store.ForwardingLockStore}.
 *
 * <p>Verify an implementation with {@code LockStoreContract}, a JUnit test interface in this
 * artifact's test JAR. See {@code docs/contributing/custom-store.md} for an example.
 */
@NullMarked
package io.monolock.store;

import org.jspecify.annotations.NullMarked;
