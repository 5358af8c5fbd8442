// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import io.monolock.Lock;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Finds locks that a transaction takes directly from a locker and gives up before it ends. A
 * release in an after-completion callback is correct, so the acquisition alone proves nothing.
 */
final class DirectLocks {

  private record Sample(Lock lock, Runnable warning) {}

  /** One lock per kind of key is enough, because each kind causes one warning. */
  private final Map<String, Sample> samples = new ConcurrentHashMap<>();

  void watch(Lock lock, Runnable warning) {
    if (samples.size() < TransactionWarnings.MAX_PER_TRANSACTION) {
      samples.putIfAbsent(TransactionWarnings.kindOf(lock.keys()), new Sample(lock, warning));
    }
  }

  void warnIfReleased() {
    samples.values().stream()
        .filter(sample -> !sample.lock().isValid())
        .forEach(sample -> sample.warning().run());
  }
}
