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
    Counter unused = of(method);
  }

  @Override
  public void skipped(Method method) {
    of(method).increment();
  }

  private Counter of(Method method) {
    return Counter.builder("monolock.skipped")
        .description("@Locked calls that were skipped because the lock was busy")
        .tag("class", method.getDeclaringClass().getName())
        .tag("method", method.getName())
        .register(meters);
  }
}
