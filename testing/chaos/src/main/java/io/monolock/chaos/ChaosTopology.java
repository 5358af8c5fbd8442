// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The servers that the clients use, and the keys that they lock. */
enum ChaosTopology {
  /** One server. */
  STANDALONE(Duration.ofMinutes(2)),
  /** A primary and a replica that must acknowledge each grant. */
  REPLICATED(Duration.ofMinutes(2)),
  /** A primary with two replicas, monitored by three sentinels. */
  SENTINEL(Duration.ofSeconds(10)),
  /** Three primaries, each with a replica. */
  CLUSTER(Duration.ofSeconds(10)),
  /** Three independent servers. */
  QUORUM(Duration.ofSeconds(6));

  // These two keys have one worker per client and one mode each, so that waiters are often first in
  // the queue and park their attempts.
  static final String FAIR_KEY = "chaos:fair";
  static final String SEMAPHORE_KEY = "chaos:permits";

  private final Duration longestTtl;

  ChaosTopology(Duration longestTtl) {
    this.longestTtl = longestTtl;
  }

  /** Returns the keys, grouped by hash slot. There are few, so that the workers contend. */
  List<List<String>> keys() {
    return this == CLUSTER ? Keys.CLUSTERED : Keys.UNCLUSTERED;
  }

  /** Returns the keys for which all callers wait in FIFO order. A quorum has none. */
  List<String> fifoKeys() {
    return this == QUORUM
        ? List.of()
        : keys().stream().map(sameSlot -> sameSlot.get(sameSlot.size() - 1)).toList();
  }

  /** Returns every key that a run may lock. */
  Set<String> allKeys() {
    return Stream.concat(keys().stream().flatMap(List::stream), Stream.of(FAIR_KEY, SEMAPHORE_KEY))
        .collect(Collectors.toUnmodifiableSet());
  }

  /**
   * Returns whether a run exercises parked attempts. They need a single server per grant, and the
   * broken stores do not cover them.
   */
  boolean parksAttempts(InjectedBug bug) {
    return this != QUORUM && bug == InjectedBug.NONE;
  }

  /**
   * Returns the longest TTL of any lock. It is long enough that a leaked key still exists at the
   * end of the run. A server that has lost data may grant a lock twice within this time.
   */
  Duration longestTtl() {
    return longestTtl;
  }

  private static final class Keys {

    static final List<List<String>> UNCLUSTERED =
        List.of(List.of("chaos:a", "chaos:b", "chaos:c", "chaos:d"));

    /** The hash tags a, b and c map to different thirds of the slot range. */
    static final List<List<String>> CLUSTERED =
        List.of(
            List.of("chaos:{a}1", "chaos:{a}2"),
            List.of("chaos:{b}1", "chaos:{b}2"),
            List.of("chaos:{c}1", "chaos:{c}2"));
  }
}
