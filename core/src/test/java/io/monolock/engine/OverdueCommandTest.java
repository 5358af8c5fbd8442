// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.engine.ScriptedStore.StoreOperation;
import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.store.LockStore;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.time.Duration;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;
import reactor.util.retry.Retry;

/** The store is notified through {@code overdue} when a command gets no reply in time. */
class OverdueCommandTest {

  private static final Duration TTL = Duration.ofSeconds(30);
  private static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(1);

  private final VirtualLocker env =
      new VirtualLocker(builder -> builder.commandTimeout(COMMAND_TIMEOUT));

  @Test
  void overdueAcquisitionIsReported() {
    env.store.next(StoreOperation.ACQUIRE, ScriptedStore.neverReplies());
    env.run(env.locker.tryAcquire("a", TTL));

    env.advanceTime(Duration.ofMillis(999));
    assertThat(env.store.overdue()).isEmpty();
    env.advanceTime(Duration.ofMillis(1));
    assertThat(env.store.overdue()).containsExactly(COMMAND_TIMEOUT);
  }

  private SignalProbe<Lock> acquireWithStoreFailingOnOverdue(Reason reason) {
    Sinks.One<Grant> reply = Sinks.one();
    SignalProbe<Lock> probe =
        acquireOnce(
            reply,
            timeout -> {
              reply.tryEmitError(new StoreFailure(reason, true, "by test", null));
              return Duration.ZERO;
            });
    env.advanceTime(COMMAND_TIMEOUT);
    return probe;
  }

  @Test
  void errorRaisedByStoreOnOverdueIsPropagated() {
    SignalProbe<Lock> probe = acquireWithStoreFailingOnOverdue(Reason.UNAVAILABLE);

    assertThat(probe.error(LockStoreException.class).reason()).isEqualTo(Reason.UNAVAILABLE);
  }

  /** The store may close the command's connection, but the cause to report is the timeout. */
  @Test
  void commandAbortedByStoreOnOverdueIsReportedAsTimeout() {
    SignalProbe<Lock> probe = acquireWithStoreFailingOnOverdue(Reason.UNKNOWN_OUTCOME);

    assertThat(probe.error(LockStoreException.class))
        .hasMessageContaining("did not respond in time");
  }

  @Test
  void commandTimesOutEvenIfOverdueThrows() {
    SignalProbe<Lock> probe =
        acquireOnce(
            Sinks.one(),
            timeout -> {
              throw new IllegalStateException("by test");
            });
    env.advanceTime(COMMAND_TIMEOUT);

    assertThat(probe.error(LockStoreException.class).reason()).isEqualTo(Reason.UNKNOWN_OUTCOME);
  }

  @Test
  void connectTimeDoesNotCountTowardCommandTimeout() {
    Duration openedAfter = COMMAND_TIMEOUT.multipliedBy(3).dividedBy(4);

    SignalProbe<Lock> probe = acquireOnce(Sinks.one(), timeout -> openedAfter);
    env.advanceTime(COMMAND_TIMEOUT.plus(openedAfter).minusMillis(1));
    assertThat(probe.isPending()).isTrue();
    env.advanceTime(Duration.ofMillis(1));

    assertThat(probe.error(LockStoreException.class).reason()).isEqualTo(Reason.UNKNOWN_OUTCOME);
  }

  @Test
  void timeoutIsExtendedByConnectTimeOnlyOnce() {
    SignalProbe<Lock> probe = acquireOnce(Sinks.one(), timeout -> timeout);
    env.advanceTime(COMMAND_TIMEOUT.multipliedBy(2));

    assertThat(probe.error(LockStoreException.class).reason()).isEqualTo(Reason.UNKNOWN_OUTCOME);
  }

  /** Makes one attempt on a store with the given reply and {@code overdue} implementation. */
  private SignalProbe<Lock> acquireOnce(Sinks.One<Grant> reply, UnaryOperator<Duration> overdue) {
    LockStore silent =
        new DelegatingLockStore(InMemoryLockStore.create()) {
          @Override
          public Mono<Grant> acquire(AcquireRequest request) {
            return reply.asMono();
          }

          @Override
          public Duration overdue(Duration timeout) {
            return overdue.apply(timeout);
          }
        };
    return env.run(
        ReactiveLocker.builder(silent)
            .timer(env.time)
            .publishOn(env.time)
            .commandTimeout(COMMAND_TIMEOUT)
            .build()
            .acquire("a", LockOptions.of(TTL).retry(Retry.max(0))));
  }

  @Test
  void overdueReleaseIsReported() {
    env.store.always(StoreOperation.RELEASE, ScriptedStore.neverReplies());
    env.run(env.locker.acquire("a", TTL).flatMap(Lock::release));

    env.advanceTime(COMMAND_TIMEOUT);

    assertThat(env.store.overdue()).isNotEmpty();
  }

  @Test
  void overdueRefreshIsReported() {
    env.store.always(StoreOperation.EXTEND, ScriptedStore.neverReplies());
    env.run(env.locker.acquire("a", TTL).flatMap(Lock::keepAlive));

    env.advanceTime(TTL.dividedBy(3).plus(COMMAND_TIMEOUT));

    assertThat(env.store.overdue()).isNotEmpty();
  }

  @Test
  void overdueInspectIsReported() {
    env.store.next(StoreOperation.INSPECT, ScriptedStore.neverReplies());
    env.run(env.locker.inspect("a"));

    env.advanceTime(COMMAND_TIMEOUT);

    assertThat(env.store.overdue()).containsExactly(COMMAND_TIMEOUT);
  }

  @Test
  void timelyRepliesAreNotReported() {
    env.run(env.locker.withLock("a", TTL, lock -> env.locker.inspect("a")));

    env.advanceTime(TTL);

    assertThat(env.store.overdue()).isEmpty();
  }

  @Test
  void commandTimeoutIsReportedEvenIfTtlIsShorter() {
    env.store.next(StoreOperation.ACQUIRE, ScriptedStore.neverReplies());
    env.run(env.locker.acquire("a", Duration.ofMillis(20)));

    env.advanceTime(Duration.ofMillis(20));

    assertThat(env.store.overdue()).containsExactly(COMMAND_TIMEOUT);
  }
}
