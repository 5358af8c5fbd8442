// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;

/**
 * Makes the calls of one transaction exclude each other, which the store cannot do while they share
 * a lock. Thread-safe; calls start outside the monitor.
 */
final class CallGate {

  private final List<TransactionCall> running = new ArrayList<>(); // guarded by this

  /** In FIFO order. Guarded by this. */
  private final Map<TransactionCall, Sinks.Empty<Void>> waiting = new LinkedHashMap<>();

  /** Above zero while a thread admits calls, so that synchronous calls cause no recursion. */
  private final AtomicInteger pendingAdmissions = new AtomicInteger();

  /** Completes when the call may start. It must {@link #leave} afterwards, whatever the outcome. */
  synchronized Mono<Void> enter(TransactionCall call, Duration maxWait) {
    if (!isBlocked(call)) {
      running.add(call);
      return Mono.empty();
    }
    Mono<Void> busy = Mono.error(() -> call.notAcquired(null));
    if (maxWait.isZero()
        && !running.stream().filter(call::mustWaitFor).allMatch(TransactionCall::hasEnded)) {
      return busy;
    }
    Sinks.Empty<Void> admitted = Sinks.empty();
    waiting.put(call, admitted);
    // As in the locker, a single attempt allows time for cancelled work to stop.
    Duration limit = maxWait.isZero() ? call.request().locker().commandTimeout() : maxWait;
    return admitted.asMono().timeout(limit, busy);
  }

  void leave(TransactionCall call) {
    synchronized (this) {
      running.remove(call);
      waiting.remove(call);
    }
    admitWaitingCalls();
  }

  void admitWaitingCalls() {
    if (pendingAdmissions.getAndIncrement() == 0) {
      do {
        for (Sinks.Empty<Void> next = admitNext(); next != null; next = admitNext()) {
          next.tryEmitEmpty();
        }
      } while (pendingAdmissions.decrementAndGet() > 0);
    }
  }

  private synchronized Sinks.@Nullable Empty<Void> admitNext() {
    for (TransactionCall call : waiting.keySet()) {
      if (!isBlocked(call)) {
        running.add(call);
        return waiting.remove(call);
      }
    }
    return null;
  }

  private boolean isBlocked(TransactionCall call) {
    return running.stream().anyMatch(call::mustWaitFor);
  }

  synchronized boolean isIdle() {
    return running.stream().allMatch(TransactionCall::hasEnded) && waiting.isEmpty();
  }
}
