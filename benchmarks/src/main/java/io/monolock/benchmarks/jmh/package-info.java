// SPDX-License-Identifier: Apache-2.0
/**
 * The free-key and hot-key workloads as JMH benchmarks, for profiling. {@link
 * io.monolock.benchmarks.jmh.JmhRun} is the main class of {@code benchmarks.jar}, and {@link
 * io.monolock.benchmarks.jmh.WindowProfiler} adds server and client resource use to JMH's report.
 */
@NullMarked
package io.monolock.benchmarks.jmh;

import org.jspecify.annotations.NullMarked;
