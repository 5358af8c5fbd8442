// SPDX-License-Identifier: Apache-2.0
/**
 * The measurements. Each of the {@link io.monolock.benchmarks.scenario.Scenarios} starts client
 * processes on a {@code Bench}, measures them in alternating rounds, and presents the stored rounds
 * as a section of the performance page.
 */
@NullMarked
package io.monolock.benchmarks.scenario;

import org.jspecify.annotations.NullMarked;
