// SPDX-License-Identifier: Apache-2.0
/**
 * The Redis lock store, built on Lettuce. {@link io.monolock.redis.RedisLockStore} is the only
 * public API; the subpackages are internal.
 *
 * <p>Each operation is an atomic Lua script that can safely be repeated with the same token.
 * Retries belong to the engine, which knows whether the caller is still waiting, so commands are
 * never buffered across a reconnect.
 *
 * <p>A suggested reading order:
 *
 * <ol>
 *   <li>{@code acquire.lua} and {@code release.lua} in this package's resources. Each script
 *       documents its keys, arguments and reply.
 *   <li>{@code waiting} and {@code command}: the lock operations, which know nothing about
 *       connections.
 *   <li>{@code TopologyTransport}, which joins them to {@code connection}.
 *   <li>{@code primary} or {@code cluster}: how the server is found.
 * </ol>
 *
 * <p>Calls signal on Lettuce's I/O threads, and timers run on the thread of {@code SharedTimer}.
 * Only threads that are started to open a connection may block.
 */
@NullMarked
package io.monolock.redis;

import org.jspecify.annotations.NullMarked;
