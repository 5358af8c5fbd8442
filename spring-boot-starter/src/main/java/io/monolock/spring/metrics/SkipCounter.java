// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.metrics;

import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import io.monolock.spring.SkipObserver;
import java.lang.reflect.Method;

/**
 * Counts skipped calls by method. An application has few such methods, so the tag's cardinality is
 * low.
 */
record SkipCounter(MeterRegistry meters) implements SkipObserver {

  /** Registers the counter at zero, so that the first skip appears as an increase. */
  @Override
  public void maySkip(Method method) {
    Counter unused = skips(method);
  }

  @Override
  public void skipped(Method method) {
    skips(method).increment();
  }

  @Override
  public void paused(Method method) {
    of(method, "monolock.job.paused", "Triggers that were skipped because the job was paused")
        .increment();
  }

  private Counter skips(Method method) {
    return of(
        method,
        "monolock.skipped",
        "@Locked calls that were skipped because the lock was busy or the job had run");
  }

  private Counter of(Method method, String name, String description) {
    return Counter.builder(name)
        .description(description)
        .tag("class", method.getDeclaringClass().getName())
        .tag("method", method.getName())
        .register(meters);
  }
}
