// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.engine.ScriptedStore.StoreOperation;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.store.DelegatingLockStore;
import io.monolock.store.Grant;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.time.Duration;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;
import reactor.util.retry.Retry;

/** The store gets a report when a call had no answer in time (B101). */
class OverdueTest {

  private static final Duration TTL = Duration.ofSeconds(30);
  private static final Duration LIMIT = Duration.ofSeconds(1);

  private final VirtualLocker v = new VirtualLocker(builder -> builder.commandTimeout(LIMIT));

  @Test
  @DisplayName("B101: an acquisition without an answer is reported to the store")
  void unansweredAcquisition() {
    v.store.next(StoreOperation.ACQUIRE, ScriptedStore.swallowed());
    v.run(v.locker.tryAcquire("a", TTL));

    v.pass(Duration.ofMillis(999));
    assertThat(v.store.overdue()).isEmpty();
    v.pass(Duration.ofMillis(1));
    assertThat(v.store.overdue()).containsExactly(LIMIT);
  }

  private SignalProbe<Lock> endedByTheStoreWhenReported(Reason reason) {
    Sinks.One<Grant> answer = Sinks.one();
    SignalProbe<Lock> probe =
        askInVain(
            answer,
            timeout -> {
              answer.tryEmitError(new StoreFailure(reason, true, "by test", null));
              return Duration.ZERO;
            });
    v.pass(LIMIT);
    return probe;
  }

  @Test
  void aCallThatTheStoreEndsWhenItIsReportedEndsInTheWayOfTheStore() {
    SignalProbe<Lock> probe = endedByTheStoreWhenReported(Reason.UNAVAILABLE);

    assertThat(probe.error(LockStoreException.class).reason()).isEqualTo(Reason.UNAVAILABLE);
  }

  /** A store may close the connection of the call, which is not why there was no answer. */
  @Test
  void aCallThatTheStoreGivesUpWhenItIsReportedHadNoAnswerInTime() {
    SignalProbe<Lock> probe = endedByTheStoreWhenReported(Reason.UNKNOWN_OUTCOME);

    assertThat(probe.error(LockStoreException.class))
        .hasMessageContaining("did not respond in time");
  }

  @Test
  void aStoreThatThrowsWhenACallIsReportedDoesNotKeepTheCallFromEnding() {
    SignalProbe<Lock> probe =
        askInVain(
            Sinks.one(),
            timeout -> {
              throw new IllegalStateException("by test");
            });
    v.pass(LIMIT);

    assertThat(probe.error(LockStoreException.class).reason()).isEqualTo(Reason.UNKNOWN_OUTCOME);
  }

  @Test
  @DisplayName("G8: a command has all of its time, whenever its connection was opened")
  void theTimeWithoutAConnectionDoesNotCount() {
    Duration openedAfter = LIMIT.multipliedBy(3).dividedBy(4);

    SignalProbe<Lock> probe = askInVain(Sinks.one(), timeout -> openedAfter);
    v.pass(LIMIT.plus(openedAfter).minusMillis(1));
    assertThat(probe.isPending()).isTrue();
    v.pass(Duration.ofMillis(1));

    assertThat(probe.error(LockStoreException.class).reason()).isEqualTo(Reason.UNKNOWN_OUTCOME);
  }

  @Test
  @DisplayName("G8: a call ends though the store has never had a connection")
  void theTimeWithoutAConnectionIsGivenOnce() {
    SignalProbe<Lock> probe = askInVain(Sinks.one(), timeout -> timeout);
    v.pass(LIMIT.multipliedBy(2));

    assertThat(probe.error(LockStoreException.class).reason()).isEqualTo(Reason.UNKNOWN_OUTCOME);
  }

  /**
   * Tries to get a lock from a store that gives this answer, and does this when that is overdue.
   */
  private SignalProbe<Lock> askInVain(Sinks.One<Grant> answer, UnaryOperator<Duration> overdue) {
    LockStore silent =
        new DelegatingLockStore(InMemoryLockStore.create()) {
          @Override
          public Mono<Grant> acquire(
              LockKeys keys, String token, String metadata, Duration ttl, boolean fenced) {
            return answer.asMono();
          }

          @Override
          public Duration overdue(Duration timeout) {
            return overdue.apply(timeout);
          }
        };
    return v.run(
        ReactiveLocker.builder(silent)
            .timer(v.time)
            .publishOn(v.time)
            .commandTimeout(LIMIT)
            .build()
            .acquire("a", LockOptions.of(TTL).retry(Retry.max(0))));
  }

  @Test
  void unansweredRelease() {
    v.store.always(StoreOperation.RELEASE, ScriptedStore.swallowed());
    v.run(v.locker.acquire("a", TTL).flatMap(Lock::release));

    v.pass(LIMIT);

    assertThat(v.store.overdue()).isNotEmpty();
  }

  @Test
  void unansweredRefresh() {
    v.store.always(StoreOperation.EXTEND, ScriptedStore.swallowed());
    v.run(v.locker.acquire("a", TTL).flatMap(Lock::keepAlive));

    v.pass(TTL.dividedBy(3).plus(LIMIT));

    assertThat(v.store.overdue()).isNotEmpty();
  }

  @Test
  void unansweredRead() {
    v.store.next(StoreOperation.INSPECT, ScriptedStore.swallowed());
    v.run(v.locker.inspect("a"));

    v.pass(LIMIT);

    assertThat(v.store.overdue()).containsExactly(LIMIT);
  }

  @Test
  void answersInTimeAreNotReported() {
    v.run(v.locker.withLock("a", TTL, lock -> v.locker.inspect("a")));

    v.pass(TTL);

    assertThat(v.store.overdue()).isEmpty();
  }

  @Test
  void theCommandTimeoutIsReportedAlsoWhenTheTtlIsShorter() {
    v.store.next(StoreOperation.ACQUIRE, ScriptedStore.swallowed());
    v.run(v.locker.acquire("a", Duration.ofMillis(20)));

    v.pass(Duration.ofMillis(20));

    assertThat(v.store.overdue()).containsExactly(LIMIT);
  }
}
