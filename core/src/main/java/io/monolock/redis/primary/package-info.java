// SPDX-License-Identifier: Apache-2.0
/**
 * Finding and following the primary outside a cluster. Internal API.
 *
 * <p>Each {@link Monitor} only reports. {@link PrimaryTracker} passes the reports to the policy and
 * applies its decision, and {@link PrimaryConnector} opens connections only to the chosen server.
 * {@link PrimaryTopology} is the entry point.
 *
 * <p>Mutable state is confined to the thread of {@code SharedTimer} unless a field says otherwise.
 */
@NullMarked
package io.monolock.redis.primary;

import org.jspecify.annotations.NullMarked;
