// SPDX-License-Identifier: Apache-2.0
/**
 * The store's half of waiting. Internal API.
 *
 * <p>{@link WakeUps} routes invalidations to waiters, and {@link QueueWatch} chooses the key that a
 * queued waiter watches. {@link QueueGate} limits a store's queue entries, and {@link
 * ParkedAttempts} sends attempts ahead of a release.
 */
@NullMarked
package io.monolock.redis.waiting;

import org.jspecify.annotations.NullMarked;
