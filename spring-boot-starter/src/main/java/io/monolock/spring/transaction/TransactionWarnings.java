// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import io.monolock.internal.Text;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports callbacks that collide with a cache write after the commit, when it is too late to refuse
 * them. Each place in the application is reported once.
 */
final class TransactionWarnings {

  /** Limits the log and the memory if transaction names follow no pattern. */
  private static final int MAX_PLACES = 1_000;

  private static final Logger LOG = LoggerFactory.getLogger(TransactionWarnings.class);

  private record Place(String transaction, Class<?> cause) {}

  private final Set<Place> reported = ConcurrentHashMap.newKeySet();

  void releasedBeforeCacheWrite(TransactionLocks transaction) {
    Set<String> keys = transaction.heldKeys();
    if (!keys.isEmpty() && isFirst(transaction, CacheWrites.class)) {
      LOG.warn(
          "The lock on {} ended before a cache write of the transaction {}, because an afterCommit"
              + " callback took a lock or started a transaction. The next holder can read a stale"
              + " entry. Move that callback's work to a @TransactionalEventListener.",
          Text.shown(keys),
          transaction.shownName());
    }
  }

  void callbackDelayedRelease(
      TransactionLocks transaction, Class<?> callback, String outcome, Duration time) {
    if (isFirst(transaction, callback)) {
      LOG.warn(
          "The afterCommit callback {} {} after {} ms. The transaction {} kept its lock on {}"
              + " meanwhile, because a cache write follows that callback. If the callback waits for"
              + " another holder of the key, move its work to a @TransactionalEventListener, which"
              + " runs after the release.",
          callback.getName(),
          outcome,
          time.toMillis(),
          transaction.shownName(),
          Text.shown(transaction.heldKeys()));
    }
  }

  private boolean isFirst(TransactionLocks transaction, Class<?> cause) {
    return reported.size() < MAX_PLACES && reported.add(new Place(transaction.shownName(), cause));
  }
}
