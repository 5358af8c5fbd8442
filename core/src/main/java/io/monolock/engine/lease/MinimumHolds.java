// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.NANOSECONDS;

import io.monolock.store.LockKeys;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** When {@code holdAtLeast} ends, for each key of a token that has one. */
final class MinimumHolds {

  /**
   * The end of one key's minimum hold.
   *
   * @param detaches whether the key is kept for another process; see {@link Ownership}
   */
  record End(long time, boolean detaches) {

    static final Comparator<End> ORDER =
        Comparator.comparingLong(End::time).thenComparing(End::detaches);

    End and(End other) {
      return new End(Math.max(time, other.time), detaches || other.detaches);
    }
  }

  private final Map<String, End> ends = new HashMap<>();

  void add(LockKeys keys, End end, long now) {
    ends.values().removeIf(known -> known.time <= now);
    keys.asList().forEach(key -> ends.merge(key, end, End::and));
  }

  void addAll(MinimumHolds other) {
    other.ends.forEach((key, end) -> ends.merge(key, end, End::and));
  }

  boolean detaches(LockKeys keys, long now) {
    return keys.asList().stream().anyMatch(key -> end(key, now).detaches);
  }

  /** Returns the longest time that is left among the keys, rounded up to whole milliseconds. */
  Duration remaining(LockKeys keys, long now) {
    long remaining = lastEnd(keys, now) - now;
    return Duration.ofMillis(NANOSECONDS.toMillis(remaining + MILLISECONDS.toNanos(1) - 1));
  }

  /** Groups the keys by their end. */
  List<LockKeys> groupByEnd(LockKeys keys, long now) {
    return keys.asList().stream()
        .collect(
            Collectors.groupingBy(
                key -> end(key, now), () -> new TreeMap<>(End.ORDER), Collectors.toList()))
        .values()
        .stream()
        .map(LockKeys::of)
        .toList();
  }

  private long lastEnd(LockKeys keys, long now) {
    return keys.asList().stream().mapToLong(key -> end(key, now).time).max().orElse(now);
  }

  private End end(String key, long now) {
    End end = ends.get(key);
    return end != null && end.time > now ? end : new End(now, false);
  }
}
