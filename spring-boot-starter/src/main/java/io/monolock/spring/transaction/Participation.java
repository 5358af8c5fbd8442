// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import io.monolock.spring.transaction.TransactionLock.State;
import org.jspecify.annotations.Nullable;

/**
 * How a call takes part in its caller's transaction.
 *
 * @param retention the state in which the transaction keeps the call's locks, or null if the call
 *     reuses the transaction's locks but releases all other keys itself
 * @param transactional whether the method declares that it works in a transaction
 * @param mayBorrow whether the call may use a lendable lock of another transaction
 */
record Participation(@Nullable State retention, boolean transactional, boolean mayBorrow) {

  static final Participation BORROWER = new Participation(null, false, true);

  /**
   * Returns whether the call's {@code maxHold} or fixed lease ends with it, if the lock lasts
   * longer.
   */
  boolean limitsOnlyItself() {
    return retention != null && retention != State.UNTIL_COMMIT;
  }
}
