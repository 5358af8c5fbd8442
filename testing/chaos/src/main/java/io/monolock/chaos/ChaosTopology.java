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
  /** A primary and a replica that must have each grant. */
  REPLICATED(Duration.ofMinutes(2)),
  /** A master with two replicas, watched by three sentinels. */
  SENTINEL(Duration.ofSeconds(10)),
  /** Three masters, each with a replica. */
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

  /** Few keys, so that the workers contend. The keys of one list have one hash slot. */
  List<List<String>> keys() {
    return this == CLUSTER ? Keys.OF_THREE_MASTERS : Keys.OF_ONE_SERVER;
  }

  /** The keys for which all callers wait in the order of arrival; a quorum keeps none. */
  List<String> keysInTurn() {
    return this == QUORUM
        ? List.of()
        : keys().stream().map(together -> together.get(together.size() - 1)).toList();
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
  boolean parks(Breakage breakage) {
    return this != QUORUM && this != REPLICATED && breakage == Breakage.NONE;
  }

  /**
   * The longest ttl of a lock: so long that a key that was left behind still exists at the end of
   * the run. A server that has lost data may grant a lock twice until it has passed.
   */
  Duration longestTtl() {
    return longestTtl;
  }

  private static final class Keys {

    static final List<List<String>> OF_ONE_SERVER =
        List.of(List.of("chaos:a", "chaos:b", "chaos:c", "chaos:d"));

    /** The slots of a, b and c are in different thirds. */
    static final List<List<String>> OF_THREE_MASTERS =
        List.of(
            List.of("chaos:{a}1", "chaos:{a}2"),
            List.of("chaos:{b}1", "chaos:{b}2"),
            List.of("chaos:{c}1", "chaos:{c}2"));
  }
}
