// SPDX-License-Identifier: Apache-2.0
/**
 * The Redis lock store, built on Lettuce. {@link io.monolock.redis.RedisLockStore} is the only
 * public type.
 *
 * <p>Each operation is an atomic Lua script that can safely be repeated with the same token.
 * Retries belong to the engine, which knows whether the caller is still waiting, so commands are
 * never buffered across a reconnect.
 *
 * <p>A suggested reading order:
 *
 * <ol>
 *   <li>Scripts: {@code acquire.lua} and {@code release.lua} in this package's resources. Each
 *       script documents its keys, arguments and reply. {@code LuaScript} resolves the modules that
 *       a script includes.
 *   <li>Operations: {@code RedisLockStore} and its views {@code FairLocks} and {@code SharedLocks}.
 *       {@code KeyNames} names the keys, {@code ScriptSender} picks the connection and {@code
 *       ScriptReplies} decodes the result. {@code ExtensionBatches} and {@code SharedBatches}
 *       combine concurrent calls. {@code Inspection} and {@code Listing} serve administrators.
 *   <li>Wake-ups: {@code ClientTracking} receives invalidations, {@code WakeUps} routes them, and
 *       {@code QueueWatch} chooses the key that a queued waiter watches.
 *   <li>Connections: a {@code ScriptCall} gets a {@code PipelinedConnection} from its {@code
 *       Route}. {@code ReconnectingConnection} replaces failed connections, and {@code ReplicaAcks}
 *       shares one {@code WAIT} among grants.
 *   <li>Servers: a {@code Topology} is one {@code RedisNode}, located by a {@code
 *       ConnectionFactory}, or a {@code ClusterTopology} with one node per primary.
 *   <li>Errors: {@code ErrorMapping} and {@code ErrorReply} classify failures, and {@code
 *       RedactedError} removes secrets from them.
 * </ol>
 *
 * <p>Calls signal on Lettuce's I/O threads, and timers run on the thread of {@code SharedTimer}.
 * Only threads that are started to open a connection may block.
 */
@NullMarked
package io.monolock.redis;

import org.jspecify.annotations.NullMarked;
