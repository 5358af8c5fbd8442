// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import io.monolock.internal.Text;
import io.monolock.reactor.CurrentLock;
import io.monolock.reactor.ReentrantLocker;
import io.monolock.spring.transaction.LockRequest.Declaration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import org.springframework.transaction.TransactionManager;
import reactor.util.context.ContextView;

/** Refuses a call whose lock would not cover its transaction, or that would wait for its caller. */
record CallChecks(TransactionRules rules, NestedManagers nestedManagers) {

  private static final String OPT_OUT =
      " If the lock does not protect that transaction's data, set holdUntilCommit = false on the"
          + " call that took it.";

  /** Returns the locks that a blocking call borrows from suspended transactions. */
  List<TransactionLock> borrow(
      LockRequest request, Participation participation, CallerTransactions caller) {
    TransactionLocks joined = caller.current();
    // The two transactions would not see each other's writes, and could overwrite them.
    boolean writesSeparately =
        joined != null
            && !joined.isReadOnly()
            && !request.isShared()
            && participation.retention() != null;
    List<TransactionLock> borrowed = new ArrayList<>();
    for (TransactionLock held : caller.suspendedLocksFor(request)) {
      if (participation.mayBorrow() && !writesSeparately && held.canBeLentTo(request)) {
        borrowed.add(held);
      } else {
        requireNoDeadlock(request, held, held.canBeLentTo(request));
      }
    }
    return borrowed;
  }

  /** Fails if a call would wait for a lock of a transaction that is suspended for that call. */
  static void requireNoDeadlock(LockRequest request, TransactionLock held, boolean mayLend) {
    if (waitsFor(request, held)) {
      throw new IllegalStateException(
          request.callerName()
              + ": a suspended transaction of the caller holds the lock on "
              + Text.shown(held.keys())
              + " until it completes. Make this call in that transaction."
              + OPT_OUT
              + (mayLend ? " If this call does not touch that data, set it on this call." : ""));
    }
  }

  /** Fails if a standard lock would wait indefinitely for a transaction of its own thread. */
  static void requireWaitCanEnd(LockRequest request, CallerTransactions caller) {
    for (TransactionLock held : caller.withoutJoining().suspendedLocksFor(request)) {
      if (waitsFor(request, held)) {
        throw new IllegalStateException(
            "Lock.lock() would wait indefinitely: a transaction of this thread holds the lock on "
                + Text.shown(held.keys())
                + " until it completes. Use withLock of the BlockingLocker bean or @Locked, which"
                + " reuse that lock."
                + OPT_OUT);
      }
    }
  }

  private static boolean waitsFor(LockRequest request, TransactionLock held) {
    boolean compatible = held.isShared() && request.isShared();
    boolean skipped = request.mayBeSkipped() && !held.remainingMinimumHold(request.keys()).isZero();
    // Inside a running call, a reentrant or skippable call does not wait: it reenters or is
    // skipped.
    boolean mayNest = request.locker() instanceof ReentrantLocker || request.mayBeSkipped();
    return !compatible && !skipped && !(mayNest && held.isUsedBy(anyCall -> true));
  }

  /**
   * Fails if the method joins a transaction other than the innermost, which would keep its lock.
   *
   * @param scopes has the locks around the call
   * @param isOuter tells whether a manager's writable transaction encloses that of another
   */
  void requireInnermost(
      LockRequest request,
      CallerTransactions caller,
      ContextView scopes,
      Predicate<TransactionManager> isOuter) {
    Declaration method = request.declaration();
    if (method == null || !nestedManagers.arePossible() || isCovered(request, caller, scopes)) {
      return;
    }
    TransactionManager manager = rules.joinedManager(method, request.options());
    if (manager != null && isOuter.test(manager)) {
      throw new IllegalStateException(
          request.callerName()
              + " joins a transaction of its own manager, but runs inside one of another manager."
              + " The lock on "
              + Text.shown(request.keys())
              + " would end with that inner transaction, so the next holder could miss the method's"
              + " writes. Call the method outside the inner transaction, or move the lock to the"
              + " method that starts the outer one. If another lock covers that transaction, set"
              + " holdUntilCommit = false.");
    }
  }

  /** Returns whether the keys are held by something other than the innermost transaction. */
  private static boolean isCovered(
      LockRequest request, CallerTransactions caller, ContextView scopes) {
    TransactionLocks innermost = caller.current();
    return (innermost == null || innermost.locksFor(request).isEmpty())
        && (request.keys().stream().allMatch(key -> CurrentLock.of(scopes, key).isPresent())
            || !caller.suspendedLocksFor(request).isEmpty());
  }
}
