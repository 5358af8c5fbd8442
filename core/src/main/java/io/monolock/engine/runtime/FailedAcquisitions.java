// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.runtime;

import static java.util.concurrent.TimeUnit.SECONDS;

import io.monolock.store.StoreFailure;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * Remembers each node's last failed acquisition, until that node works or 30 seconds have passed.
 */
final class FailedAcquisitions {

  private static final long RETENTION = SECONDS.toNanos(30);

  private record Entry(String node, StoreFailure failure, long time) {
    String warning() {
      return "An acquisition"
          + (node.isEmpty() ? "" : " on " + node)
          + " has failed: "
          + failure.getMessage();
    }
  }

  private final Map<String, Entry> byNode = new TreeMap<>();

  void add(String node, StoreFailure failure, long now) {
    byNode.put(node, new Entry(node, failure, now));
  }

  /** Forgets the failures of a node, and of an unknown one, that a response shows to be over. */
  void remove(String node, Predicate<StoreFailure> isOver) {
    byNode
        .values()
        .removeIf(
            entry ->
                (entry.node.equals(node) || entry.node.isEmpty()) && isOver.test(entry.failure));
  }

  /** Returns one message for each node. */
  List<String> warnings(long now) {
    return isEmpty(now) ? List.of() : byNode.values().stream().map(Entry::warning).toList();
  }

  boolean isEmpty(long now) {
    byNode.values().removeIf(entry -> now - entry.time >= RETENTION);
    return byNode.isEmpty();
  }
}
