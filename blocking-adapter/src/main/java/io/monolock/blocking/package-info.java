// SPDX-License-Identifier: Apache-2.0
/**
 * Distributed locks for JDBC calls, scheduled jobs and other code that blocks its thread.
 *
 * <p>Start with {@link io.monolock.blocking.BlockingLocker}. It parks the calling thread while a
 * {@link io.monolock.ReactiveLocker} does the waiting, refreshing and releasing.
 */
@NullMarked
package io.monolock.blocking;

import org.jspecify.annotations.NullMarked;
