// SPDX-License-Identifier: Apache-2.0
/**
 * The rules that choose the primary, without I/O, threads, clocks or logging. Internal API.
 *
 * <p>A {@link PrimaryPolicy} keeps the latest {@link Observation} from each source and derives a
 * {@link Decision} from them. {@link ServerRoles} decides among configured servers and {@link
 * SentinelVotes} among the answers of Sentinels.
 */
@NullMarked
package io.monolock.redis.primary.policy;

import org.jspecify.annotations.NullMarked;
