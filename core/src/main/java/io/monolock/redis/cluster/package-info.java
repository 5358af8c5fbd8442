// SPDX-License-Identifier: Apache-2.0
/**
 * Routing in Redis Cluster. Internal API.
 *
 * <p>{@link ClusterTopology} has one node per primary. {@link ClusterMonitor} holds the current
 * {@link SlotMap}, which a {@link ClusterRefresh} replaces, and {@link SlotRoute} follows
 * redirections.
 */
@NullMarked
package io.monolock.redis.cluster;

import org.jspecify.annotations.NullMarked;
