// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import io.monolock.store.LockKeys;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reports work that a lock does not protect, once for each place in the application. */
final class TransactionWarnings {

  /** Limits the log and the memory if keys or transaction names follow no pattern. */
  static final int MAX_PER_TRANSACTION = 10;

  private static final int MAX_PLACES = 1_000;

  private static final Logger LOG = LoggerFactory.getLogger(TransactionWarnings.class);

  /** A callback may be slow for other reasons, so an application can silence this warning alone. */
  private static final Logger DELAYED_RELEASE =
      LoggerFactory.getLogger("io.monolock.spring.warnings.delayed-release");

  /** The word before a key's first separator, as in order:42. Hexadecimal text is an ID. */
  private static final Pattern KIND =
      Pattern.compile("\\{?(?![a-fA-F]{8})([a-zA-Z]{1,64})(?![a-zA-Z0-9])");

  private record Place(String message, @Nullable String name) {}

  private final Map<Place, Set<String>> reportedKinds = new HashMap<>(); // guarded by this

  static String kindOf(Collection<String> keys) {
    Matcher word = KIND.matcher(keys.iterator().next());
    return word.lookingAt() ? word.group(1) : "";
  }

  void releasedBeforeCommit(TransactionLocks transaction, Collection<String> keys) {
    String message =
        "The lock on {} ended before the transaction {} in which it was taken, so the next holder"
            + " can miss that transaction's writes. Start that transaction inside the lock, or use"
            + " @Locked, which holds the lock until the commit.";
    warnOnce(message, transaction, keys);
  }

  void releasedBeforeCacheWrite(TransactionLocks transaction) {
    Set<String> keys = transaction.heldKeys();
    if (!keys.isEmpty()) {
      warnOnce(
          "The lock on {} ended before a cache write of the transaction {}, because an afterCommit"
              + " callback took a lock or started a transaction. The next holder can read a stale"
              + " entry. Move that callback's work to a @TransactionalEventListener.",
          transaction,
          keys);
    }
  }

  void callbackDelayedRelease(
      TransactionLocks transaction, Class<?> callback, String outcome, Duration time) {
    String message =
        "The afterCommit callback {} {} after {} ms. The transaction {} kept its lock on {}"
            + " meanwhile, because a cache write follows that callback. If the callback waits for"
            + " another holder of the key, move its work to a @TransactionalEventListener, which"
            + " runs after the release.";
    if (isFirst(new Place(message, transaction.name()), callback.getName())) {
      DELAYED_RELEASE.warn(
          message,
          callback.getName(),
          outcome,
          time.toMillis(),
          nameOf(transaction),
          LockKeys.shown(transaction.heldKeys()));
    }
  }

  private void warnOnce(String message, TransactionLocks transaction, Collection<String> keys) {
    if (isFirst(new Place(message, transaction.name()), kindOf(keys))) {
      LOG.warn(message, LockKeys.shown(keys), nameOf(transaction));
    }
  }

  private static String nameOf(TransactionLocks transaction) {
    String name = transaction.name();
    return name == null ? "(unnamed)" : LockKeys.escaped(name);
  }

  void readLockGivenUp(LockRequest writer, TransactionLock readLock) {
    warnOnce(
        "{}: the transaction gave up its read lock on {} to take the write lock. Another writer"
            + " can get in between, so data that was read earlier may be stale, including cached"
            + " JPA entities. Take the write lock first, or read again with EntityManager.refresh.",
        writer,
        readLock);
  }

  void lentAcrossTransactions(LockRequest borrower, TransactionLock lent) {
    warnOnce(
        "{} reuses the lock on {} of a suspended transaction, and cannot see that transaction's"
            + " uncommitted writes. With JPA, that transaction can also overwrite this call's"
            + " writes when it commits. If the lock protects that data, make the call in that"
            + " transaction."
            + " Otherwise set holdUntilCommit = false on the method that took the lock.",
        borrower,
        lent);
  }

  void joinsOuterTransaction(LockRequest request) {
    warnOnce(
        "{} joins a transaction of its own manager, but runs inside one of another manager. The lock"
            + " on {} ends with that inner transaction, so the next holder can miss the method's"
            + " writes. Call the method outside the inner transaction, or move the lock to the method"
            + " that starts the outer one. If another lock covers that transaction, set"
            + " holdUntilCommit = false.",
        request);
  }

  void defersCacheWrite(LockRequest request) {
    warnOnce(
        "{}: the lock on {} ends with the method, but a transaction-aware cache defers the method's"
            + " write until the caller's transaction commits. The next holder can read a stale"
            + " entry. Call the method outside that transaction, or let it join one with"
            + " holdUntilCommit = true. If the lock protects no data, set holdUntilCommit = false.",
        request);
  }

  private void warnOnce(String message, LockRequest request) {
    if (isFirst(new Place(message, request.callerName()), "")) {
      LOG.warn(message, request.callerName(), LockKeys.shown(request.keys()));
    }
  }

  private void warnOnce(String message, LockRequest request, TransactionLock held) {
    String kind = request.declaration() == null ? kindOf(request.keys()) : "";
    if (isFirst(new Place(message, request.callerName()), kind)) {
      LOG.warn(message, request.callerName(), LockKeys.shown(held.keys()));
    }
  }

  private synchronized boolean isFirst(Place place, String kind) {
    if (reportedKinds.size() >= MAX_PLACES) {
      return false;
    }
    Set<String> kinds = reportedKinds.computeIfAbsent(place, first -> new HashSet<>());
    return kinds.size() < MAX_PER_TRANSACTION && kinds.add(kind);
  }
}
