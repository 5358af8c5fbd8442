// SPDX-License-Identifier: Apache-2.0
/**
 * The Spring AOP implementation of {@link io.monolock.spring.Locked}. {@code LockedMethods}
 * validates annotations at startup, and {@code LockedInterceptor} runs each call under its lock.
 */
@NullMarked
package io.monolock.spring.aop;

import org.jspecify.annotations.NullMarked;
