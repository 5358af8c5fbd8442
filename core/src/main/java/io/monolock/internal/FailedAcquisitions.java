// SPDX-License-Identifier: Apache-2.0
package io.monolock.internal;

import static java.util.concurrent.TimeUnit.SECONDS;

import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;
import java.util.function.Predicate;

/**
 * Remembers each node's last failed acquisition for a store's warnings, until that node grants a
 * lock or 30 seconds have passed. Thread-safe.
 */
public final class FailedAcquisitions {

  /** Stands for the only node, or for the whole store if the node is unknown. */
  public static final String WHOLE_STORE = "";

  private static final long RETENTION = SECONDS.toNanos(30);

  private record Entry(String node, Throwable failure, long time) {
    String warning() {
      String where = node.isEmpty() ? "" : " on " + node;
      return "An acquisition" + where + " has failed: " + failure.getMessage();
    }
  }

  private final Map<String, Entry> byNode = new ConcurrentHashMap<>();
  private final LongSupplier nanoTime;

  public FailedAcquisitions(LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
  }

  public boolean isEmpty() {
    if (!byNode.isEmpty()) {
      removeExpired();
    }
    return byNode.isEmpty();
  }

  public void onFailure(String node, Throwable failure) {
    byNode.put(node, new Entry(node, failure, nanoTime.getAsLong()));
  }

  /**
   * Forgets the failure of a node that has granted a lock.
   *
   * @param isUnaffected whether the grant would have been possible in spite of a failure
   */
  public void onGrant(String node, Predicate<Throwable> isUnaffected) {
    byNode
        .values()
        .removeIf(
            entry ->
                (entry.node.equals(node) || entry.node.equals(WHOLE_STORE))
                    && !isUnaffected.test(entry.failure));
  }

  public void clear() {
    byNode.clear();
  }

  /** Returns one message for each node. */
  public List<String> warnings() {
    removeExpired();
    return byNode.values().stream().map(Entry::warning).toList();
  }

  private void removeExpired() {
    long now = nanoTime.getAsLong();
    byNode.values().removeIf(entry -> now - entry.time >= RETENTION);
  }
}
