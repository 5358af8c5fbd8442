// SPDX-License-Identifier: Apache-2.0
/**
 * The rules that decide whether Redis will keep a grant, without I/O, threads, clocks or logging.
 * Internal API.
 *
 * <p>A {@link GrantPolicy} keeps what the {@link Observation}s of one primary have shown, and
 * applies a store's {@link GrantRules} to that.
 */
@NullMarked
package io.monolock.redis.durability;

import org.jspecify.annotations.NullMarked;
