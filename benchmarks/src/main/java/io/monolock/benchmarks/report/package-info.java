// SPDX-License-Identifier: Apache-2.0
/**
 * Results and their presentation. Each {@link io.monolock.benchmarks.report.Round} is stored in the
 * {@link io.monolock.benchmarks.report.ResultsFile}, from which the tables and charts of the {@link
 * io.monolock.benchmarks.report.PerformancePage} are generated.
 */
@NullMarked
package io.monolock.benchmarks.report;

import org.jspecify.annotations.NullMarked;
