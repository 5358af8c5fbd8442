// SPDX-License-Identifier: Apache-2.0
/**
 * Waiting: who is next, when to ask the store, and when to hand keys to a local waiter. Internal
 * API.
 *
 * <p>An {@link AcquireRequest} waits in the {@link WaitQueue} of its key set, whose {@link Place}s
 * send {@link AcquireCommand}s. Read them in that order, beside the {@link WaitStrategy} of one
 * lock type. {@link LocalHandOff} decides what happens when a local holder releases.
 *
 * <p>No class refers to one that uses it. A queue's collaborators read its {@link QueueState} and
 * return decisions, and the store's responses reach it through listeners.
 *
 * <p>All mutable state is guarded by the engine lock, and methods require it unless they say
 * otherwise.
 */
@NullMarked
package io.monolock.engine.queue;

import org.jspecify.annotations.NullMarked;
