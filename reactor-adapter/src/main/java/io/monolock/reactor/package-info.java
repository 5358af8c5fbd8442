// SPDX-License-Identifier: Apache-2.0
/**
 * Lock operators, reentrant locks and leader election for Project Reactor. Held locks are tracked
 * in the Reactor context, never per thread.
 *
 * <p>Start with {@link io.monolock.reactor.LockOperators}, which locks a publisher or each of its
 * elements. {@link io.monolock.reactor.CurrentLock} finds the lock of the enclosing scope, {@link
 * io.monolock.reactor.ReentrantLocker} allows nested scopes on the same key, and {@link
 * io.monolock.reactor.Leadership} runs work on one application instance at a time.
 */
@NullMarked
package io.monolock.reactor;

import org.jspecify.annotations.NullMarked;
