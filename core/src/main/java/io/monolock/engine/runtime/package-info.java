// SPDX-License-Identifier: Apache-2.0
/**
 * The engine's infrastructure: the engine lock, timers, store commands and callback dispatch.
 * Internal API.
 *
 * <p>Start with {@link EngineLock}, which defines the threading rules. This package knows nothing
 * about leases or wait queues.
 */
@NullMarked
package io.monolock.engine.runtime;

import org.jspecify.annotations.NullMarked;
