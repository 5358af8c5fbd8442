// SPDX-License-Identifier: Apache-2.0
/**
 * The invariants. The {@link io.monolock.simulation.check.Checker} records each {@link
 * io.monolock.simulation.check.Call}, {@link io.monolock.simulation.check.Handle} and command, and
 * passes it to every {@link io.monolock.simulation.check.Invariant}. Each invariant is one class,
 * whose first sentence states the guarantee. {@link io.monolock.simulation.check.DataLosses}
 * records the data that servers have lost, which excuses many violations.
 */
@NullMarked
package io.monolock.simulation.check;

import org.jspecify.annotations.NullMarked;
