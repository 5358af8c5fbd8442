// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

import java.util.Optional;

/**
 * The result of a successful health check.
 *
 * @param topology a short description of the deployment, such as {@code standalone}
 * @param wakeUps whether waiters receive wake-up notifications rather than only polling; empty
 *     while this is unknown because there are no waiters
 */
public record StoreHealth(String topology, Optional<Boolean> wakeUps) {}
