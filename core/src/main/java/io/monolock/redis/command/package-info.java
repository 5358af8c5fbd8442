// SPDX-License-Identifier: Apache-2.0
/**
 * Script calls: key names, batching and the decoding of replies. Internal API.
 *
 * <p>{@link ScriptSender} sends everything through a {@link ScriptTransport}. Nothing here uses
 * Lettuce or the system clock.
 */
@NullMarked
package io.monolock.redis.command;

import org.jspecify.annotations.NullMarked;
