// SPDX-License-Identifier: Apache-2.0
/**
 * What callers see: the {@code Lock} implementation and the operators that run work under a lock.
 * Internal API.
 *
 * <p>{@link LockHandle} wraps a hold. {@link GuardedSubscriber} runs a body while the lock is
 * valid, and {@link LockScope} adds the release that makes it {@code withLock}.
 *
 * <p>This package calls application code, so its methods run without the engine lock and take it
 * where needed, unless they say otherwise.
 */
@NullMarked
package io.monolock.engine.handle;

import org.jspecify.annotations.NullMarked;
