// SPDX-License-Identifier: Apache-2.0

/**
 * Test fixtures that run real Redis servers without Docker or a Redis installation, and inject
 * faults. Start with {@link io.monolock.test.RedisServer}, or let {@link
 * io.monolock.test.RedisExtension} manage one for a JUnit class.
 *
 * <ul>
 *   <li>Topologies: {@link io.monolock.test.RedisCluster}, {@link io.monolock.test.RedisSentinels},
 *       {@link io.monolock.test.ReplicaPair} and the independent servers of {@link
 *       io.monolock.test.RedisMasters}. {@link io.monolock.test.Certificates} supports TLS.
 *   <li>Network faults: {@link io.monolock.test.FaultProxy} disrupts connections, {@link
 *       io.monolock.test.CommandProxy} rejects or delays commands, and {@link
 *       io.monolock.test.Stranger} is a stub server.
 *   <li>Client faults: {@link io.monolock.test.ClientJvm} pauses or kills a client process, {@link
 *       io.monolock.test.LatePublisher} signals after cancellation, and {@link
 *       io.monolock.test.Race} runs two actions concurrently.
 *   <li>Assertions: {@link io.monolock.test.CommandRecorder}, {@link io.monolock.test.KeyScanner},
 *       {@link io.monolock.test.DroppedSignals} and {@link io.monolock.test.CapturedLog}.
 *   <li>Command-line tools: {@link io.monolock.test.CommandLineProgram} and {@link
 *       io.monolock.test.ClassPath}.
 * </ul>
 *
 * <p>The binaries come from Maven artifacts: Redis 7.0 by default, or 6.2 with the system property
 * {@code monolock.redis=6.2}. For another version, set the environment variable {@code
 * MONOLOCK_REDIS_SERVER} to the path of a {@code redis-server} or {@code valkey-server}. A watchdog
 * process stops the servers and deletes their files when the JVM exits, even if it is killed.
 */
@NullMarked
package io.monolock.test;

import org.jspecify.annotations.NullMarked;
