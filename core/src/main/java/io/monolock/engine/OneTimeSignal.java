// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import reactor.core.publisher.Mono;
import reactor.core.publisher.MonoSink;

/**
 * An event for any number of subscribers. Unlike {@code Sinks.Empty}, it does not copy them all
 * whenever one subscribes or cancels. Thread-safe.
 */
final class OneTimeSignal {

  // Guarded by this, which is not held while a subscriber is signalled.
  private final Set<MonoSink<Void>> subscribers = new LinkedHashSet<>();
  private boolean emitted;

  /** Completes when the signal is emitted, or at once if it has been. */
  Mono<Void> asMono() {
    return Mono.create(
        subscriber -> {
          if (tryAdd(subscriber)) {
            subscriber.onCancel(() -> remove(subscriber));
          } else {
            subscriber.success();
          }
        });
  }

  /** Completes the subscribers, oldest first. Idempotent. */
  void emit() {
    takeSubscribers().forEach(MonoSink::success);
  }

  private synchronized boolean tryAdd(MonoSink<Void> subscriber) {
    return !emitted && subscribers.add(subscriber);
  }

  private synchronized void remove(MonoSink<Void> subscriber) {
    subscribers.remove(subscriber);
  }

  private synchronized List<MonoSink<Void>> takeSubscribers() {
    emitted = true;
    List<MonoSink<Void>> all = List.copyOf(subscribers);
    subscribers.clear();
    return all;
  }
}
