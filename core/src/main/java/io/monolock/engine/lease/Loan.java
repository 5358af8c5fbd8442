// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import io.monolock.store.LockKeys;
import java.util.Optional;

/**
 * Marks, in its context, an acquisition that reenters another hold of its lease: the lender. While
 * the lender is valid, releasing the loan frees no key.
 *
 * @param onEnd called without the engine lock when a delivered loan has ended
 */
public record Loan(Runnable onEnd) {

  static Optional<Hold> lenderOf(Lease lease, LockKeys keys) {
    return lease.holds().stream()
        .filter(hold -> !hold.isLoan() && hold.isValid())
        .filter(hold -> hold.keys().asSet().containsAll(keys.asSet()))
        .findFirst();
  }
}
