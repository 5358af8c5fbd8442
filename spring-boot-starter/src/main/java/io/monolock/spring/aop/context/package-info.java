// SPDX-License-Identifier: Apache-2.0
/**
 * Carries the caller's thread-local values to the thread that runs an asynchronous locked method.
 * This package is internal.
 *
 * <p>A {@code ThreadState} is a snapshot with one value for each {@code ThreadSlot}.
 */
@NullMarked
package io.monolock.spring.aop.context;

import org.jspecify.annotations.NullMarked;
