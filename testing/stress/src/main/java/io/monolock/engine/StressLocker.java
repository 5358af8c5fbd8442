// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.store.LockKeys;
import java.time.Duration;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;
import reactor.util.retry.Retry;

/**
 * A locker for one race. All its work runs on the actors' threads, so nothing is in flight once
 * they have finished. Its waiters never retry, so that nothing compensates for a lost wake-up or
 * handoff.
 */
final class StressLocker {

  static final Duration TTL = Duration.ofSeconds(60);
  static final LockKeys KEYS = LockKeys.of("a");

  private static final Duration SETTLE_TIME = Duration.ofMillis(50);
  private static final LockOptions WAITING =
      LockOptions.of(TTL)
          .retry(Retry.from(failures -> Flux.never()))
          .waitAtMost(Duration.ofSeconds(50));

  final ManualScheduler timer = new ManualScheduler();
  final OneLockStore store = new OneLockStore();
  private final StoreLocker tested =
      (StoreLocker)
          ReactiveLocker.builder(store).timer(timer).publishOn(Schedulers.immediate()).build();

  RecordingSubscriber<Lock> waiter() {
    return waiter(WAITING);
  }

  /** Has another TTL, which rules out a local handoff. */
  RecordingSubscriber<Lock> waiterNeedingTransfer() {
    return waiter(WAITING.ttl(TTL.multipliedBy(2)));
  }

  RecordingSubscriber<Lock> waiterFor(Duration limit) {
    return waiter(WAITING.waitAtMost(limit));
  }

  private RecordingSubscriber<Lock> waiter(LockOptions options) {
    return subscribed(tested.acquire("a", options));
  }

  /** Like {@link #waiter}, with a subscriber that another thread may already know. */
  void acquire(RecordingSubscriber<Lock> subscriber) {
    tested.acquire("a", WAITING).subscribe(subscriber);
  }

  RecordingSubscriber<Void> close() {
    return subscribed(tested.close());
  }

  static void release(RecordingSubscriber<Lock> holder) {
    subscribed(holder.value().release());
  }

  private static <T> RecordingSubscriber<T> subscribed(Mono<T> mono) {
    RecordingSubscriber<T> subscriber = new RecordingSubscriber<>();
    mono.subscribe(subscriber);
    return subscriber;
  }

  /** Advances the time enough for pending follow-up work to run. */
  void settle() {
    timer.advance(SETTLE_TIME);
  }

  /** Returns "served" if the waiter holds the lock and its release leaves nothing behind. */
  String outcome(RecordingSubscriber<Lock> waiter) {
    settle();
    if (!isServed(waiter)) {
      return "not served exactly once";
    }
    release(waiter);
    return ifNothingLeaked("served");
  }

  /** Returns "served" if the two waiters get the lock one after the other, and nothing is left. */
  String outcome(RecordingSubscriber<Lock> first, RecordingSubscriber<Lock> second) {
    settle();
    if (!isServed(first)) {
      return "not served exactly once";
    }
    if (!second.gotNothing()) {
      return "two holders";
    }
    release(first);
    return outcome(second);
  }

  /** Checks that the waiter holds the lock, and that its queue still serves a later waiter. */
  String outcomeWithLaterWaiter(RecordingSubscriber<Lock> waiter) {
    settle();
    if (!isServed(waiter)) {
      return "not served exactly once";
    }
    RecordingSubscriber<Lock> later = waiter();
    release(waiter);
    return outcome(later);
  }

  /** Checks two waiters, of which the first has cancelled before or after getting the lock. */
  String outcomeAfterCancel(RecordingSubscriber<Lock> first, RecordingSubscriber<Lock> next) {
    settle();
    return first.gotNothing() ? "cancelled, then " + outcome(next) : outcome(first, next);
  }

  /** Returns the outcome if the key is free, no queue is left and the locker can be closed. */
  String ifNothingLeaked(String outcome) {
    settle();
    boolean isClean = store.isFree() && tested.queues().size() == 0 && close().gotCompletion();
    return isClean ? outcome : "leaked";
  }

  private boolean isServed(RecordingSubscriber<Lock> waiter) {
    return waiter.gotOneValue() && waiter.value().isValid() && store.isHeldBy(waiter.value());
  }
}
