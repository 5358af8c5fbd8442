// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import io.monolock.LockOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import reactor.util.retry.Retry;

/**
 * A random call of a worker.
 *
 * @param way how it takes the lock
 * @param keys the keys
 * @param options the options
 * @param hold how long its body takes
 * @param cancelAfter when it cancels, if it does
 */
record CallPlan(
    Way way,
    List<String> keys,
    LockOptions options,
    Duration hold,
    Optional<Duration> cancelAfter) {

  /** Has the shortest TTL with which attempts are parked. */
  private static final LockOptions PARKING = LockOptions.of(Duration.ofSeconds(2));

  static final LockOptions PARKING_FAIR = PARKING.fair(true).fenced(true);
  static final LockOptions PARKING_PERMITS = PARKING.permits(2);

  private static final int PERMITS = 3;

  /** How to take a lock. */
  enum Way {
    /** A scope around a Mono. */
    SCOPE,
    /** A scope around a Flux. */
    SCOPE_OF_MANY,
    /** A handle that is kept alive. */
    KEPT_HANDLE,
    /** A handle that its owner polls and does not prolong. */
    HANDLE,
    /** A handle that its owner releases only after its end. */
    FORGOTTEN_HANDLE,
    /** One attempt, not prolonged. */
    TRIED_HANDLE;

    boolean isScope() {
      return this == SCOPE || this == SCOPE_OF_MANY;
    }
  }

  static CallPlan random(Random random, ChaosTopology topology, Breakage breakage) {
    int permits = permits(random, topology, breakage);
    boolean joinsForLong = breakage == Breakage.EXPIRY && permits > 1;
    Way way = breakage == Breakage.DEADLINE || joinsForLong ? wayOfOwners(random) : anyWay(random);
    boolean isForgotten = way == Way.FORGOTTEN_HANDLE;
    boolean outlastsItsLease = isForgotten || random.nextInt(20) == 0;
    Duration ttl = ttl(random, topology, outlastsItsLease);
    LockOptions options =
        LockOptions.of(ttl)
            .fenced(true)
            .waitAtMost(Duration.ofMillis(between(random, 200, 4_000)))
            .autoRefresh(!outlastsItsLease && random.nextInt(6) != 0)
            .finishOnCancel(random.nextInt(4) == 0);
    if (random.nextBoolean()) {
      options = options.retry(Retry.fixedDelay(Long.MAX_VALUE, Duration.ofMillis(15)));
    }
    List<String> keys =
        breakage == Breakage.DOOR || breakage == Breakage.EXPIRY
            ? topology.keysInTurn().subList(0, 1)
            : keys(random, topology);
    return new CallPlan(
        way,
        keys,
        inMode(permits, options, keys, topology),
        outlastsItsLease ? ttl.plusMillis(between(random, 20, 150)) : hold(random, joinsForLong),
        !isForgotten && random.nextInt(6) == 0
            ? Optional.of(Duration.ofMillis(random.nextInt(250)))
            : Optional.empty());
  }

  /** Returns a call whose hold is short enough for the next waiter to park its attempt. */
  static CallPlan parking(Random random, String key, LockOptions options) {
    return new CallPlan(
        Way.SCOPE,
        List.of(key),
        options.waitAtMost(Duration.ofMillis(between(random, 200, 4_000))),
        Duration.ofMillis(between(random, 10, 60)),
        random.nextInt(6) == 0
            ? Optional.of(Duration.ofMillis(random.nextInt(60)))
            : Optional.empty());
  }

  /** How many may hold the keys at a time. */
  private static int permits(Random random, ChaosTopology topology, Breakage breakage) {
    if (breakage == Breakage.LIMIT) {
      return PERMITS;
    }
    int dice = random.nextInt(100);
    if (breakage == Breakage.EXPIRY) {
      return dice < 20 ? 1 : LockOptions.UNLIMITED;
    }
    if (dice < 60) {
      return 1;
    }
    boolean isShared = dice < 85 || topology == ChaosTopology.QUORUM; // which has no permits
    return isShared ? LockOptions.UNLIMITED : PERMITS;
  }

  /**
   * In the order of arrival if one of the keys is granted so, and without a fencing token where
   * there is none.
   */
  private static LockOptions inMode(
      int permits, LockOptions options, List<String> keys, ChaosTopology topology) {
    boolean isFenced =
        (permits == 1 && topology.keys().stream().anyMatch(together -> together.containsAll(keys)))
            || (permits == LockOptions.UNLIMITED
                && keys.size() == 1
                && topology != ChaosTopology.QUORUM);
    boolean isFair = permits == 1 && !Collections.disjoint(keys, topology.keysInTurn());
    return options.permits(permits).fair(isFair).fenced(isFenced);
  }

  private static Way wayOfOwners(Random random) {
    return random.nextInt(3) == 0 ? Way.FORGOTTEN_HANDLE : Way.HANDLE;
  }

  private static Way anyWay(Random random) {
    int dice = random.nextInt(40);
    if (dice < 18) {
      return Way.SCOPE;
    } else if (dice < 22) {
      return Way.SCOPE_OF_MANY;
    } else if (dice < 28) {
      return Way.KEPT_HANDLE;
    } else if (dice < 33) {
      return Way.HANDLE;
    }
    return dice < 38 ? Way.TRIED_HANDLE : Way.FORGOTTEN_HANDLE;
  }

  private static Duration ttl(Random random, ChaosTopology topology, boolean outlastsIt) {
    if (outlastsIt) {
      return Duration.ofMillis(between(random, 250, 500));
    }
    return switch (random.nextInt(6)) {
      case 0 -> topology.longestTtl();
      case 1, 2 -> Duration.ofSeconds(2); // the shortest with which attempts are parked
      default -> Duration.ofMillis(between(random, 250, 1_200));
    };
  }

  /** Mostly short; sometimes so long that many a lease has to be prolonged. */
  private static Duration hold(Random random, boolean isLong) {
    return Duration.ofMillis(
        isLong || random.nextInt(20) == 0 ? between(random, 200, 1_000) : random.nextInt(20));
  }

  private static List<String> keys(Random random, ChaosTopology topology) {
    List<List<String>> all = topology.keys();
    List<String> together = all.size() == 1 ? all.get(0) : all.get(random.nextInt(all.size()));
    int first = random.nextInt(together.size());
    if (random.nextInt(4) != 0) {
      return List.of(together.get(first));
    }
    if (all.size() > 1 && random.nextBoolean()) {
      return keysOfSeveralMasters(random, all);
    }
    int second = (first + 1) % together.size();
    return List.of(together.get(first), together.get(second));
  }

  /** Returns one key each of two or three masters, in any order. */
  private static List<String> keysOfSeveralMasters(Random random, List<List<String>> all) {
    List<List<String>> masters = new ArrayList<>(all);
    Collections.shuffle(masters, random);
    return masters.subList(0, between(random, 2, all.size())).stream()
        .map(together -> together.get(random.nextInt(together.size())))
        .toList();
  }

  private static int between(Random random, int least, int most) {
    return least + random.nextInt(most - least + 1);
  }
}
