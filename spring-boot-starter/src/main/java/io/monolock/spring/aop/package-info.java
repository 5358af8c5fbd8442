// SPDX-License-Identifier: Apache-2.0
/**
 * The Spring AOP implementation of {@link io.monolock.spring.Locked}. {@code LockedMethods}
 * validates annotations at startup, {@code LockedInterceptor} runs each call under its lock, and
 * {@code CommitGuard} rolls back blocking transactions whose lock was lost.
 */
@NullMarked
package io.monolock.spring.aop;

import org.jspecify.annotations.NullMarked;
