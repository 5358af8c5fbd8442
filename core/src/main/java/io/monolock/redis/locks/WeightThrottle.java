// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.locks;

import static java.util.Objects.requireNonNull;

import io.monolock.redis.command.Batcher;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;
import reactor.core.publisher.MonoSink;

/**
 * Bounds the total weight of the extensions, transfers and releases in flight. Attempts are not
 * counted, because a refused one writes nothing and must not delay a refresh.
 *
 * <p>A script's time grows with the weights that it writes. Small scripts alone would not protect
 * other clients, because Redis runs all that it has read from one connection before it turns to the
 * next. Calls beyond the bound therefore wait here, in FIFO order. Each hash slot has its own
 * bound, so that a silent node delays only its own keys.
 */
final class WeightThrottle {

  /** Four full batches, so that a distant server is not idle. A heavier call is sent alone. */
  static final long MAX_WEIGHT = 4L * Batcher.MAX_WEIGHT;

  private record Waiter(long weight, MonoSink<Boolean> admission) {}

  private static final class Slot {
    private final Deque<Waiter> waiters = new ArrayDeque<>(1);
    private long inFlight;

    boolean tryAdd(long weight) {
      boolean fits = inFlight == 0 || inFlight + weight <= MAX_WEIGHT;
      inFlight += fits ? weight : 0;
      return fits;
    }
  }

  private final Map<Integer, Slot> slots = new HashMap<>(); // guarded by this

  /** Makes a call once there is room for it. Like any store call, it outlives a cancellation. */
  <T> Mono<T> limit(int slot, long weight, Mono<T> call) {
    return Mono.create(
        sink ->
            Mono.<Boolean>create(admission -> enqueue(slot, new Waiter(weight, admission)))
                .then(
                    call.doOnSuccess(any -> onEnded(slot, weight, null))
                        .doOnError(error -> onEnded(slot, weight, error)))
                .contextWrite(sink.contextView())
                .subscribe(sink::success, sink::error, sink::success));
  }

  private void enqueue(int number, Waiter waiter) {
    synchronized (this) {
      Slot slot = slots.computeIfAbsent(number, first -> new Slot());
      if (!slot.waiters.isEmpty() || !slot.tryAdd(waiter.weight)) {
        slot.waiters.add(waiter);
        return;
      }
    }
    waiter.admission.success();
  }

  /** After an outage, waiting calls fail unsent. Otherwise retries would pile up behind them. */
  private void onEnded(int number, long weight, @Nullable Throwable error) {
    StoreFailure outage =
        error instanceof StoreFailure failure && isOutage(failure) ? failure : null;
    List<Waiter> next = new ArrayList<>();
    synchronized (this) {
      Slot slot = requireNonNull(slots.get(number));
      slot.inFlight -= weight;
      while (!slot.waiters.isEmpty()
          && (outage != null || slot.tryAdd(slot.waiters.element().weight))) {
        next.add(slot.waiters.remove());
      }
      if (slot.inFlight == 0) {
        slots.remove(number);
      }
    }
    for (Waiter waiter : next) {
      if (outage == null) {
        waiter.admission.success();
      } else {
        waiter.admission.error(
            new StoreFailure(
                Reason.UNAVAILABLE,
                outage.isTransient(),
                "" + outage.getMessage(),
                outage.getCause()));
      }
    }
  }

  private static boolean isOutage(StoreFailure failure) {
    return switch (failure.reason()) {
      case UNAVAILABLE, TIMEOUT, UNKNOWN_OUTCOME -> true;
      case SERVER_STATE, PERMISSION, MISUSE, NOT_REPLICATED, NOT_DURABLE -> false;
    };
  }
}
