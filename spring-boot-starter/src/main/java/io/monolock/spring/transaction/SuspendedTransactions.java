// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The suspended transactions with locks on one thread or in one reactive flow. It is bound as a
 * transaction resource, because Spring hides the synchronizations of a suspended transaction.
 */
record SuspendedTransactions(TransactionLocks latest, @Nullable SuspendedTransactions earlier) {

  static final Object KEY = SuspendedTransactions.class;

  static SuspendedTransactions push(TransactionLocks locks, @Nullable Object resource) {
    return new SuspendedTransactions(locks, (SuspendedTransactions) resource);
  }

  /** Returns the resource to bind once the latest transaction has resumed, if any. */
  static @Nullable SuspendedTransactions pop(@Nullable Object resource) {
    return resource instanceof SuspendedTransactions suspended ? suspended.earlier : null;
  }

  static List<TransactionLocks> toList(@Nullable Object resource) {
    return resource instanceof SuspendedTransactions suspended
        ? Stream.concat(Stream.of(suspended.latest), toList(suspended.earlier).stream()).toList()
        : List.of();
  }
}
