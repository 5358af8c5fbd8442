// SPDX-License-Identifier: Apache-2.0
/**
 * Waiting: who is next, when to ask the store, and when to hand keys to a local waiter. Internal
 * API.
 *
 * <p>An {@link AcquireRequest} waits in the {@link WaitQueue} of its key set, whose {@link Place}s
 * send {@link AcquireCommand}s. {@link WaitQueues} owns the queues, and {@link OverlapArbiter}
 * coordinates those that have keys in common. Read them in that order. {@link AttemptSchedule},
 * {@link QueueingPolicy}, {@link TimeSlice}, {@link RecentSlices}, {@link HandOffPolicy} and {@link
 * WaitLimits} are policies: they take values and return decisions.
 *
 * <p>All mutable state is guarded by the engine lock, and methods require it unless they say
 * otherwise.
 */
@NullMarked
package io.monolock.engine.queue;

import org.jspecify.annotations.NullMarked;
