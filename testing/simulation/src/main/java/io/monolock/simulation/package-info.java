// SPDX-License-Identifier: Apache-2.0
/**
 * A deterministic simulation: real lockers and stores, with simulated time, servers, links and
 * callers. One seed decides everything, and invariants are checked after each event.
 *
 * <p>{@link io.monolock.simulation.Simulation} is the command line. It runs a {@code Batch} of
 * seeds, each as a {@code SimulationRun} of a {@code Plan}. A plan is either a {@code Workload} on
 * one key, or random calls and faults from the subset that its {@code Swarm} enables. {@code
 * Catalog} keeps the plans of regression seeds stable.
 *
 * <p>A {@code Caller} runs one {@code Operation} after another, each in an {@code
 * OperationContext}, with random {@code CallOptions}, {@code Use}, {@code Body} and {@code Ending}.
 * {@code Fault} lists what can go wrong, {@code Shrinker} minimizes a failing plan, and {@code
 * InjectedBug} lists the bugs that the invariants must find.
 *
 * <p>Subpackages: {@code redis} executes the scripts, {@code world} has time, servers and links,
 * and {@code check} has one class for each invariant.
 */
@NullMarked
package io.monolock.simulation;

import org.jspecify.annotations.NullMarked;
