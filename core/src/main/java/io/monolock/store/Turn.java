// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

import java.time.Duration;

/**
 * The information that a store needs to queue a waiter in FIFO order across processes.
 *
 * @param waited the time waited so far; a duration, so that process clocks need not be synchronized
 * @param hasPlace whether an earlier call already queued this token for the same waiter
 */
public record Turn(Duration waited, boolean hasPlace) {}
