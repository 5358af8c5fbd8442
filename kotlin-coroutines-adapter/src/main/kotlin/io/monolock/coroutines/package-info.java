// SPDX-License-Identifier: Apache-2.0
/**
 * Distributed locks for suspend functions and flows.
 *
 * <p>Start with {@code locker.suspending()}, which turns a {@link io.monolock.ReactiveLocker} into
 * a {@code SuspendingLocker}. Its {@code withLock} runs a block and releases the lock only after
 * the block and its child coroutines have completed. {@code Flow.withLock} collects a flow under a
 * lock, {@code lockOptions} builds options, and {@code HeldLock} finds the lock of the current
 * coroutine.
 */
@NullMarked
package io.monolock.coroutines;

import org.jspecify.annotations.NullMarked;
