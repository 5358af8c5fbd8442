// SPDX-License-Identifier: Apache-2.0
/**
 * Connections to one server. Internal API.
 *
 * <p>A {@link ScriptCall} gets a {@link PipelinedConnection} from the {@link Route} that a {@link
 * Topology} gives it. A {@link RedisNode} has one {@link ReconnectingConnection} for each purpose,
 * which replaces failed connections through a {@link ConnectionFactory}.
 */
@NullMarked
package io.monolock.redis.connection;

import org.jspecify.annotations.NullMarked;
