// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.report;

import io.monolock.benchmarks.contender.Contenders;

/**
 * One measurement window of one contender.
 *
 * @param setting the variant of the scenario, such as the number of callers
 * @param contender what was measured
 * @param sample the measured values
 */
public record Round(String setting, Contenders contender, Sample sample) {}
