// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import io.monolock.LockNotAcquiredException;
import io.monolock.internal.Text;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The transactions around a call, none of which can end before the call does.
 *
 * @param current the transaction in which the call runs, if any
 */
record CallerTransactions(@Nullable TransactionLocks current, List<TransactionLocks> suspended) {

  static final CallerTransactions NONE = new CallerTransactions(null, List.of());

  boolean isEmpty() {
    return current == null && suspended.isEmpty();
  }

  /** Returns the transactions as they appear to a call that does not join the current one. */
  CallerTransactions withoutJoining() {
    return new CallerTransactions(
        null, Stream.concat(Stream.ofNullable(current), suspended.stream()).toList());
  }

  /** Returns the locks of the suspended transactions on any of the requested keys. */
  List<TransactionLock> suspendedLocksFor(LockRequest request) {
    return suspended.stream().flatMap(each -> each.locksFor(request).stream()).toList();
  }

  /** Adds what these transactions hold to a timeout, as the holder may be waiting for that. */
  LockNotAcquiredException explain(LockNotAcquiredException timeout) {
    Set<String> held = new TreeSet<>();
    withoutJoining().suspended.forEach(each -> held.addAll(each.heldKeys()));
    String rowsAndPool =
        " The holder may be waiting for a row that the transaction has locked, or for a pooled connection. Take the lock"
            + " before the transaction begins; for the pool, @EnableTransactionManagement(order ="
            + " 0) also helps.";
    if (held.isEmpty()) {
      return timeout.withHint("The caller has an open transaction." + rowsAndPool);
    }
    String holds = "The caller's transaction holds " + Text.shown(held) + " until it completes";
    return timeout.withHint(
        Collections.disjoint(held, timeout.keys())
            ? holds
                + ". If the holder needs one of these keys, list all keys in the first call, or"
                + " set holdUntilCommit = false where a lock protects no data."
                + rowsAndPool
            : holds
                + ", so this call may be waiting for its own caller. Make it from a @Locked method"
                + " in that transaction, or set holdUntilCommit = false on the call that took"
                + " the lock.");
  }
}
