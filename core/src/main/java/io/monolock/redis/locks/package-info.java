// SPDX-License-Identifier: Apache-2.0
/**
 * The lock operations of each mode. Internal API.
 *
 * <p>{@link ScriptStore} is the entry point, and {@link FairLocks} and {@link SharedLocks} are its
 * views, which share {@link QueuedLocks}. This package reaches Redis only through a {@code
 * ScriptTransport} and takes its time from an injected scheduler.
 */
@NullMarked
package io.monolock.redis.locks;

import org.jspecify.annotations.NullMarked;
