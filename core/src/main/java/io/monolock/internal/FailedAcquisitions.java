// SPDX-License-Identifier: Apache-2.0
package io.monolock.internal;

import static java.util.concurrent.TimeUnit.SECONDS;

import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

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

  /** Leads from a failure to its list. As a suppressed exception, it passes through decorators. */
  private static final class Listed extends Exception {
    private static final long serialVersionUID = 1L;

    private final transient @Nullable FailedAcquisitions list;

    Listed(FailedAcquisitions list) {
      super("The store's warnings list this failure", null, false, false);
      this.list = list;
    }
  }

  private final Map<String, Entry> byNode = new ConcurrentHashMap<>();
  private final LongSupplier nanoTime;

  public FailedAcquisitions(LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
  }

  /** Returns whether the list that has {@linkplain #mark marked} a failure still has an entry. */
  public static boolean isStoreStillFailing(Throwable failure) {
    return Stream.of(failure.getSuppressed())
        .anyMatch(
            other ->
                other instanceof Listed mark
                    && mark.list != null
                    && mark.list.recent().findAny().isPresent());
  }

  /** Marks a failure, which several calls may share, that a grant does not always end. */
  public void mark(Throwable failure) {
    if (Stream.of(failure.getSuppressed()).noneMatch(Listed.class::isInstance)) {
      failure.addSuppressed(new Listed(this));
    }
  }

  public boolean isEmpty() {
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
                isExpired(entry)
                    || ((entry.node.equals(node) || entry.node.equals(WHOLE_STORE))
                        && !isUnaffected.test(entry.failure)));
  }

  /** Returns one message for each node. */
  public List<String> warnings() {
    return recent().map(Entry::warning).toList();
  }

  private Stream<Entry> recent() {
    return byNode.values().stream().filter(entry -> !isExpired(entry));
  }

  private boolean isExpired(Entry entry) {
    return nanoTime.getAsLong() - entry.time >= RETENTION;
  }
}
