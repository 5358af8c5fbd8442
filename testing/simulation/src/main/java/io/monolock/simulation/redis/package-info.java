// SPDX-License-Identifier: Apache-2.0
/**
 * The subset of Redis that the lock scripts use, on any clock. {@link LuaInterpreter} runs a
 * script, whose calls {@link RedisCommands} applies to a {@link Keyspace}. Nothing here knows about
 * locks.
 */
@NullMarked
package io.monolock.simulation.redis;

import org.jspecify.annotations.NullMarked;
