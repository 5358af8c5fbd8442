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
 * @param style how it acquires and holds the lock
 * @param keys the keys
 * @param options the options
 * @param hold how long its body takes
 * @param cancelAfter when it cancels, if it does
 */
record CallPlan(
    Style style,
    List<String> keys,
    LockOptions options,
    Duration hold,
    Optional<Duration> cancelAfter) {

  /** Has the shortest TTL with which attempts are parked. */
  private static final LockOptions PARKING = LockOptions.of(Duration.ofSeconds(2));

  static final LockOptions PARKING_FAIR = PARKING.fair(true).fenced(true);
  static final LockOptions PARKING_PERMITS = PARKING.permits(2);

  private static final int PERMITS = 3;

  /** The API through which a call acquires and holds its lock. */
  enum Style {
    /** A scope around a Mono. */
    SCOPE,
    /** A scope around a Flux. */
    FLUX_SCOPE,
    /** A handle that is kept alive. */
    KEPT_ALIVE_HANDLE,
    /** A handle that its owner polls and does not extend. */
    HANDLE,
    /** A handle that its owner releases only after it has expired. */
    LATE_RELEASED_HANDLE,
    /** A handle from a single attempt, which is not extended. */
    SINGLE_ATTEMPT_HANDLE;

    boolean isScope() {
      return this == SCOPE || this == FLUX_SCOPE;
    }
  }

  static CallPlan random(Random random, ChaosTopology topology, InjectedBug bug) {
    int permits = permits(random, topology, bug);
    boolean holdsLong = bug == InjectedBug.EXPIRY && permits > 1;
    Style style =
        bug == InjectedBug.DEADLINE || holdsLong
            ? unrefreshedHandleStyle(random)
            : randomStyle(random);
    boolean isReleasedLate = style == Style.LATE_RELEASED_HANDLE;
    boolean outlastsLease = isReleasedLate || random.nextInt(20) == 0;
    Duration ttl = ttl(random, topology, outlastsLease);
    LockOptions options =
        LockOptions.of(ttl)
            .fenced(true)
            .waitAtMost(Duration.ofMillis(between(random, 200, 4_000)))
            .autoRefresh(!outlastsLease && random.nextInt(6) != 0)
            .finishOnCancel(random.nextInt(4) == 0);
    if (random.nextBoolean()) {
      options = options.retry(Retry.fixedDelay(Long.MAX_VALUE, Duration.ofMillis(15)));
    }
    List<String> keys =
        bug == InjectedBug.DOOR || bug == InjectedBug.EXPIRY
            ? topology.fifoKeys().subList(0, 1)
            : keys(random, topology);
    return new CallPlan(
        style,
        keys,
        withMode(permits, options, keys, topology),
        outlastsLease ? ttl.plusMillis(between(random, 20, 150)) : hold(random, holdsLong),
        !isReleasedLate && random.nextInt(6) == 0
            ? Optional.of(Duration.ofMillis(random.nextInt(250)))
            : Optional.empty());
  }

  /** Returns a call whose hold is short enough for the next waiter to park its attempt. */
  static CallPlan parking(Random random, String key, LockOptions options) {
    return new CallPlan(
        Style.SCOPE,
        List.of(key),
        options.waitAtMost(Duration.ofMillis(between(random, 200, 4_000))),
        Duration.ofMillis(between(random, 10, 60)),
        random.nextInt(6) == 0
            ? Optional.of(Duration.ofMillis(random.nextInt(60)))
            : Optional.empty());
  }

  /** Returns the maximum number of concurrent holders. */
  private static int permits(Random random, ChaosTopology topology, InjectedBug bug) {
    if (bug == InjectedBug.LIMIT) {
      return PERMITS;
    }
    int roll = random.nextInt(100);
    if (bug == InjectedBug.EXPIRY) {
      return roll < 20 ? 1 : LockOptions.UNLIMITED;
    }
    if (roll < 60) {
      return 1;
    }
    boolean isShared = roll < 85 || topology == ChaosTopology.QUORUM; // no semaphores
    return isShared ? LockOptions.UNLIMITED : PERMITS;
  }

  /**
   * Makes an exclusive lock fair if one of its keys is a FIFO key, and enables fencing only where
   * the mode supports it.
   */
  private static LockOptions withMode(
      int permits, LockOptions options, List<String> keys, ChaosTopology topology) {
    boolean isFenced =
        (permits == 1 && topology.keys().stream().anyMatch(sameSlot -> sameSlot.containsAll(keys)))
            || (permits == LockOptions.UNLIMITED
                && keys.size() == 1
                && topology != ChaosTopology.QUORUM);
    boolean isFair = permits == 1 && !Collections.disjoint(keys, topology.fifoKeys());
    return options.permits(permits).fair(isFair).fenced(isFenced);
  }

  private static Style unrefreshedHandleStyle(Random random) {
    return random.nextInt(3) == 0 ? Style.LATE_RELEASED_HANDLE : Style.HANDLE;
  }

  private static Style randomStyle(Random random) {
    int roll = random.nextInt(40);
    if (roll < 18) {
      return Style.SCOPE;
    } else if (roll < 22) {
      return Style.FLUX_SCOPE;
    } else if (roll < 28) {
      return Style.KEPT_ALIVE_HANDLE;
    } else if (roll < 33) {
      return Style.HANDLE;
    }
    return roll < 38 ? Style.SINGLE_ATTEMPT_HANDLE : Style.LATE_RELEASED_HANDLE;
  }

  private static Duration ttl(Random random, ChaosTopology topology, boolean outlastsLease) {
    if (outlastsLease) {
      return Duration.ofMillis(between(random, 250, 500));
    }
    return switch (random.nextInt(6)) {
      case 0 -> topology.longestTtl();
      case 1, 2 -> Duration.ofSeconds(2); // the shortest TTL that allows parking
      default -> Duration.ofMillis(between(random, 250, 1_200));
    };
  }

  /** Returns a hold time that is usually short, but sometimes long enough to need a refresh. */
  private static Duration hold(Random random, boolean isLong) {
    return Duration.ofMillis(
        isLong || random.nextInt(20) == 0 ? between(random, 200, 1_000) : random.nextInt(20));
  }

  private static List<String> keys(Random random, ChaosTopology topology) {
    List<List<String>> all = topology.keys();
    List<String> sameSlot = all.size() == 1 ? all.get(0) : all.get(random.nextInt(all.size()));
    int first = random.nextInt(sameSlot.size());
    if (random.nextInt(4) != 0) {
      return List.of(sameSlot.get(first));
    }
    if (all.size() > 1 && random.nextBoolean()) {
      return keysOnSeveralPrimaries(random, all);
    }
    int second = (first + 1) % sameSlot.size();
    return List.of(sameSlot.get(first), sameSlot.get(second));
  }

  /** Returns one key from each of two or three primaries, in random order. */
  private static List<String> keysOnSeveralPrimaries(Random random, List<List<String>> all) {
    List<List<String>> primaries = new ArrayList<>(all);
    Collections.shuffle(primaries, random);
    return primaries.subList(0, between(random, 2, all.size())).stream()
        .map(sameSlot -> sameSlot.get(random.nextInt(sameSlot.size())))
        .toList();
  }

  private static int between(Random random, int min, int max) {
    return min + random.nextInt(max - min + 1);
  }
}
