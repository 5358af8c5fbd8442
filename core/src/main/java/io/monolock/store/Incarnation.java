// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

import java.time.Duration;

/**
 * Identifies a server and how long it has retained its data. A quorum uses this to exclude members
 * that recently lost locks.
 *
 * @param server an identifier that is equal for stores backed by the same server
 * @param age the time since the last possible data loss, on the server's clock
 */
public record Incarnation(String server, Duration age) {}
