// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.NANOSECONDS;

import io.monolock.store.LockKeys;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** When {@code holdAtLeast} ends, for each key of a token that has one. */
final class MinimumHolds {

  private final Map<String, Long> ends = new HashMap<>();

  void add(LockKeys keys, long end, long now) {
    ends.values().removeIf(known -> known <= now);
    keys.asList().forEach(key -> ends.merge(key, end, Math::max));
  }

  void addAll(MinimumHolds other) {
    other.ends.forEach((key, end) -> ends.merge(key, end, Math::max));
  }

  /** Returns the longest time that is left among the keys, rounded up to whole milliseconds. */
  Duration remaining(LockKeys keys, long now) {
    long remaining = lastEnd(keys, now) - now;
    return Duration.ofMillis(NANOSECONDS.toMillis(remaining + MILLISECONDS.toNanos(1) - 1));
  }

  /** Groups the keys by their end. */
  List<LockKeys> groupByEnd(LockKeys keys, long now) {
    return keys.asList().stream()
        .collect(Collectors.groupingBy(key -> end(key, now), TreeMap::new, Collectors.toList()))
        .values()
        .stream()
        .map(LockKeys::of)
        .toList();
  }

  private long lastEnd(LockKeys keys, long now) {
    return keys.asList().stream().mapToLong(key -> end(key, now)).max().orElse(now);
  }

  private long end(String key, long now) {
    return Math.max(now, ends.getOrDefault(key, now));
  }
}
