// SPDX-License-Identifier: Apache-2.0
/**
 * Values and utilities that the layers of the Redis store share. Internal API.
 *
 * <p>{@link ErrorMapping} and {@link ErrorReply} classify failures, and {@link RedactedError}
 * removes secrets from them.
 */
@NullMarked
package io.monolock.redis.support;

import org.jspecify.annotations.NullMarked;
