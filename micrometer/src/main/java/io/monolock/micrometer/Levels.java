// SPDX-License-Identifier: Apache-2.0
package io.monolock.micrometer;

import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import java.util.Collections;
import java.util.Map;
import java.util.WeakHashMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * The values of the gauges that have the same registry and tags.
 *
 * <p>A registry keeps the first gauge with a given name and tags, and ignores later ones. The
 * observers of several lockers therefore share these values.
 */
final class Levels {

  private static final Map<MeterRegistry, Map<Tags, Levels>> ALL =
      Collections.synchronizedMap(new WeakHashMap<>());

  final AtomicInteger waiting = new AtomicInteger();
  final AtomicInteger held = new AtomicInteger();
  private final AtomicBoolean isClaimed = new AtomicBoolean();

  private Levels() {}

  static Levels of(MeterRegistry registry, Tags tags) {
    return ALL.computeIfAbsent(registry, any -> new ConcurrentHashMap<>())
        .computeIfAbsent(tags, any -> new Levels());
  }

  /** Returns true for the first caller, which registers the gauges. */
  boolean claim() {
    return isClaimed.compareAndSet(false, true);
  }
}
