// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import io.monolock.store.LockKeys;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeSet;

/** Makes random choices that depend only on a seed. */
final class SeededRandom {

  private static final String ALPHABET =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

  private final SplittableRandom random;

  SeededRandom(long seed) {
    this.random = new SplittableRandom(seed);
  }

  /** Returns an independent generator. */
  SplittableRandom split() {
    return random.split();
  }

  /** Returns a random seed. */
  long seed() {
    return random.nextLong();
  }

  /** Returns a number from zero (inclusive) to the bound (exclusive). */
  int below(int bound) {
    return random.nextInt(bound);
  }

  /** Returns a number in the range, including both ends. */
  int between(int min, int max) {
    return min + random.nextInt(max - min + 1);
  }

  /** Returns true with a probability of {@code 1 / times}. */
  boolean oneIn(int times) {
    return random.nextInt(times) == 0;
  }

  /** Returns a random element. */
  <T> T pick(List<T> all) {
    return all.get(random.nextInt(all.size()));
  }

  /** Returns a log-uniformly distributed duration. All values are in nanoseconds. */
  long duration(long min, long max) {
    return (long) (min * StrictMath.pow((double) max / min, random.nextDouble()));
  }

  /** Like {@link #duration}, with the bounds in milliseconds and the result in nanoseconds. */
  long time(long minMillis, long maxMillis) {
    return duration(minMillis * 1_000_000, maxMillis * 1_000_000);
  }

  /** Returns a clock rate. Any two rates differ by less than one percent. */
  double rate() {
    return 1 + (random.nextDouble() - 0.5) * 0.0095;
  }

  /** Returns one of the keys or, less often, a random subset. */
  LockKeys some(Collection<String> keys) {
    List<String> all = new ArrayList<>(new TreeSet<>(keys));
    if (all.size() == 1 || !oneIn(3)) {
      return LockKeys.of(pick(all));
    }
    Set<String> some = new TreeSet<>();
    int size = between(1, all.size());
    while (some.size() < size) {
      some.add(pick(all));
    }
    return LockKeys.of(some);
  }

  /** Includes each element with the given probability, and always at least one. */
  <E> List<E> subset(List<E> all, int percent) {
    List<E> subset = all.stream().filter(element -> random.nextInt(100) < percent).toList();
    return subset.isEmpty() ? List.of(pick(all)) : subset;
  }

  /** Returns a non-empty subset of the durations. */
  List<Duration> some(Duration... all) {
    List<Duration> some = new ArrayList<>();
    for (Duration element : all) {
      if (oneIn(3)) {
        some.add(element);
      }
    }
    return some.isEmpty() ? List.of(all[random.nextInt(all.length)]) : List.copyOf(some);
  }

  /** Returns a random owner token. */
  String token() {
    StringBuilder token = new StringBuilder();
    for (int i = 0; i < 22; i++) {
      token.append(ALPHABET.charAt(random.nextInt(ALPHABET.length())));
    }
    return token.toString();
  }
}
