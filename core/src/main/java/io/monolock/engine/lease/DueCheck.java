// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import io.monolock.engine.runtime.Nanos;
import io.monolock.store.StoreFailure;
import java.util.Optional;

/**
 * A hold that waits for an ownership check.
 *
 * @param changedAt the time of the change that made it due
 * @param node what tells the node on which its checks fail from others, if anything does
 * @param number its position among all that are due
 */
record DueCheck(Hold hold, long changedAt, State state, Optional<String> node, long number) {

  enum State {
    NEW,
    FAILED,
    /** The last check took long to fail. */
    SILENT
  }

  DueCheck(Hold hold, long changedAt, long number) {
    this(hold, changedAt, State.NEW, Optional.empty(), number);
  }

  /**
   * Keeps the first node, because later failures may say only that the cluster is down.
   *
   * @param named the store's name for the node. If it has none, the message stands in, except that
   *     all timeouts read alike.
   */
  DueCheck after(StoreFailure failure, String named, State state, long number) {
    String failing = named.isEmpty() && !failure.isInDoubt() ? "" + failure.getMessage() : named;
    Optional<String> first = node.or(() -> Optional.of(failing).filter(name -> !name.isEmpty()));
    return new DueCheck(hold, changedAt, state, first, number);
  }

  boolean wasSilent() {
    return state == State.SILENT;
  }

  long failingSince() {
    return state == State.NEW ? Nanos.NEVER : changedAt;
  }
}
