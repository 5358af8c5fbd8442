// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import io.monolock.LockOptions;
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

  /** Returns the options that reenter the lender, if its mode covers the requested one. */
  static Optional<LockOptions> reentering(Hold lender, LockOptions requested) {
    LockOptions held = lender.options();
    boolean covers =
        held.permits() == 1
            || (held.permits() == requested.permits() && held.weight() >= requested.weight());
    return covers
        ? Optional.of(
            requested.permits(held.permits()).weight(held.weight()).token(lender.lease().token()))
        : Optional.empty();
  }
}
