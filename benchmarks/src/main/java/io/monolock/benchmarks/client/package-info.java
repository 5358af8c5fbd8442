// SPDX-License-Identifier: Apache-2.0
/**
 * The client processes. {@link io.monolock.benchmarks.client.ClientMain} reads commands from a
 * scenario and runs one of the {@link io.monolock.benchmarks.client.Workloads}, which records
 * throughput, latency and resource use for each measurement window.
 */
@NullMarked
package io.monolock.benchmarks.client;

import org.jspecify.annotations.NullMarked;
