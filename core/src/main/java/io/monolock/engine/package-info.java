// SPDX-License-Identifier: Apache-2.0
/**
 * The implementation of {@link io.monolock.ReactiveLocker}. Internal API: applications use {@link
 * io.monolock.ReactiveLocker#builder}.
 *
 * <p>A {@link io.monolock.store.LockStore} offers single atomic operations. The engine adds
 * everything that involves time, once for all stores: waiting, retries, handoff, refresh, expiry
 * and cleanup. This package validates input, wires the parts together and shuts them down. Each
 * subpackage depends only on those listed after it:
 *
 * <ol>
 *   <li>{@code handle}: the {@code Lock} implementation and scopes
 *   <li>{@code queue}: waiters, attempts and handoff
 *   <li>{@code multikey}: overlapping key sets, and locks across partitions
 *   <li>{@code lease}: ownership, command order, refresh and release
 *   <li>{@code runtime}: the engine lock, timers, store commands and callback dispatch
 * </ol>
 *
 * <p>See docs/contributing/architecture.md for the threading rules and a walk through one call.
 */
@NullMarked
package io.monolock.engine;

import org.jspecify.annotations.NullMarked;
