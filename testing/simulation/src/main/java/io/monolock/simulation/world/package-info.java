// SPDX-License-Identifier: Apache-2.0
/**
 * Time, processes, servers and the network. {@link World} orders events, and a {@link
 * SimulatedProcess} has a clock and schedulers. A {@link SimulatedStore} is the production Redis
 * store on a {@link SimulatedTransport}, which sends scripts over the {@link Connection}s of a
 * {@link Link} to a {@link Server}. {@link Request} and {@link LockState} decode scripts and keys
 * for the {@link StoreListener}, which receives every event.
 */
@NullMarked
package io.monolock.simulation.world;

import org.jspecify.annotations.NullMarked;
