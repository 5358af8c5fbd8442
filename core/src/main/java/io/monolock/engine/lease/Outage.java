// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import io.monolock.engine.runtime.Nanos;
import io.monolock.store.StoreFailure;
import org.jspecify.annotations.Nullable;

/**
 * Why a hold's checks fail. The engine knows no nodes, but checks that began to fail after the same
 * change and with the same message are probably for the same node.
 *
 * @param since the time of the change that made the first failed check due
 * @param message the message of the first failure that was not in doubt, as a timeout is, or null
 */
record Outage(long since, @Nullable String message) {

  static final Outage NONE = new Outage(Nanos.NEVER, null);

  /** Keeps the first message, because all nodes may later report that the cluster is down. */
  Outage after(StoreFailure failure, long changedAt) {
    if (message != null) {
      return this;
    }
    return new Outage(
        Math.min(since, changedAt), failure.isInDoubt() ? null : failure.getMessage());
  }
}
