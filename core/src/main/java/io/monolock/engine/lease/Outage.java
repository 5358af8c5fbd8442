// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import io.monolock.engine.runtime.Nanos;
import io.monolock.store.StoreFailure;
import org.jspecify.annotations.Nullable;

/**
 * Why a hold's checks fail. The engine knows no nodes, but checks that began to fail after the same
 * change and with the same message are probably for the same one.
 *
 * @param since the time of the change after which the first check failed
 * @param message that of the first failure that was not a missing reply, which names no node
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
