// SPDX-License-Identifier: Apache-2.0
/**
 * A lock store without a server, for tests and single-process applications.
 *
 * <p>{@link io.monolock.memory.InMemoryLockStore} passes the same contract tests as the Redis store
 * and supports virtual time. Each call runs under one monitor, and subscribers are signalled after
 * the monitor is released.
 */
@NullMarked
package io.monolock.memory;

import org.jspecify.annotations.NullMarked;
