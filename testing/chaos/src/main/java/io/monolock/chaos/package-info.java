// SPDX-License-Identifier: Apache-2.0

/**
 * A program that injects faults into servers, connections and clients while locks are used, and
 * checks that no guarantee of Monolock is violated.
 *
 * <p>Read it in this order:
 *
 * <ul>
 *   <li>{@link io.monolock.chaos.Chaos} is the command line, {@code Experiment} one run: it starts
 *       servers and client JVMs, injects faults, shuts down, and checks the history;
 *   <li>{@link io.monolock.chaos.ChaosClient} is a client JVM with several {@code ChaosWorker}s.
 *       Each makes random calls ({@code CallPlan}); a {@code RecordingSubscriber} and a {@code
 *       HandleWatch} turn what the caller sees into {@code CallEvent}s, which the {@code Journal}
 *       prints for the experiment;
 *   <li>{@code ChaosServers} are the servers of a {@code ChaosTopology} behind proxies. {@code
 *       FailoverMonitor} detects which keys have a new primary that may lack writes;
 *   <li>the {@code FaultInjector} chooses each {@code Fault} from a seed: faults of the servers,
 *       {@code NetworkFaults}, and paused clients;
 *   <li>the {@code Checker} finds a {@code Violation} in the {@code History} of all events, and
 *       {@code ChaosReport} prints the result.
 * </ul>
 *
 * <p>{@code LateDeadline}, {@code ReleaseWithoutToken} and {@code BrokenSharingStore} break the
 * library on purpose, to show that the checker detects it.
 */
@NullMarked
package io.monolock.chaos;

import org.jspecify.annotations.NullMarked;
