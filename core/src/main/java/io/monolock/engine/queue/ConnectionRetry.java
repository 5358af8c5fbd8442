// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import io.monolock.store.StoreFailure;
import org.jspecify.annotations.Nullable;

/** Sends a single attempt once more if it gets no response, as an idle connection may be dead. */
final class ConnectionRetry {

  private final QueueState state;
  private @Nullable StoreFailure firstFailure;

  ConnectionRetry(QueueState state) {
    this.state = state;
  }

  boolean isAvailable() {
    return state.isSingleAttempt() && firstFailure == null;
  }

  /** Returns whether to send the attempt again, which uses up the retry. */
  boolean tryRetry(StoreFailure unreachable) {
    boolean available = isAvailable();
    firstFailure = available ? unreachable : firstFailure;
    return available;
  }

  /** Returns the failure to report. The caller must not conclude that nothing was sent. */
  StoreFailure toReport(StoreFailure unreachable) {
    return firstFailure != null && firstFailure.isInDoubt() ? firstFailure : unreachable;
  }
}
