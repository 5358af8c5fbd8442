// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static io.monolock.engine.ScriptedStore.StoreOperation.RELEASE;
import static io.monolock.engine.ScriptedStore.fails;
import static io.monolock.engine.ScriptedStore.neverReplies;
import static io.monolock.engine.ScriptedStore.replies;
import static io.monolock.engine.ScriptedStore.succeeds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import io.monolock.Lock;
import io.monolock.LockException;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.engine.ScriptedStore.CallOutcome;
import io.monolock.engine.ScriptedStore.HeldBack;
import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.store.Grant;
import io.monolock.store.InVirtualTime;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.StoreProblem.Reason;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;
import reactor.util.retry.Retry;

/**
 * Checks how store errors are retried and reported, and that they are distinct from a busy lock.
 */
class StoreErrorTest {

  private static final LockOptions OPTIONS =
      LockOptions.of(Duration.ofSeconds(10))
          .retry(Retry.fixedDelay(Long.MAX_VALUE, Duration.ofMillis(100)))
          .waitAtMost(Duration.ofSeconds(3));

  private static final CallOutcome BUSY =
      replies(new Grant.Busy(Optional.of(Duration.ofSeconds(30))));

  private final VirtualLocker env = new VirtualLocker();

  @Test
  void failedWakeUpsAreResubscribedAtNextRefusal() {
    List<Sinks.Many<LockKeys>> subscriptions = new ArrayList<>();
    LockStore store =
        new DelegatingLockStore(env.memory) {
          @Override
          public Flux<LockKeys> wakeUps(LockKeys keys, String token) {
            subscriptions.add(Sinks.many().multicast().directBestEffort());
            return subscriptions.get(subscriptions.size() - 1).asFlux();
          }
        };
    ReactiveLocker locker =
        ReactiveLocker.builder(store).timer(env.time).publishOn(env.time).build();
    Lock holder = env.get(env.otherLocker().acquire("a", OPTIONS));
    SignalProbe<Lock> waiter =
        env.run(locker.acquire("a", OPTIONS.retry(Retry.fixedDelay(9, Duration.ofSeconds(1)))));

    subscriptions.get(0).tryEmitError(new IllegalStateException("by test"));
    env.advanceTime(Duration.ofMillis(1100));
    assertThat(subscriptions).hasSize(2);
    env.get(holder.release());
    subscriptions.get(1).tryEmitNext(LockKeys.of("a"));
    env.advanceTime(Duration.ofMillis(10));

    assertThat(waiter.value().isValid()).isTrue();
  }

  @Test
  @Timeout(value = 30, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  void wakeUpsThatThrowOnCancelDoNotBlockLaterCallers() {
    LockStore store =
        new DelegatingLockStore(env.memory) {
          @Override
          public Flux<LockKeys> wakeUps(LockKeys keys, String token) {
            return Flux.from(InVirtualTime.neverAndThrowOnCancel());
          }
        };
    ReactiveLocker locker =
        ReactiveLocker.builder(store).timer(env.time).publishOn(env.time).build();
    Lock holder = env.get(env.otherLocker().acquire("a", OPTIONS));
    SignalProbe<Lock> first = env.run(locker.acquire("a", OPTIONS));
    env.advanceTime(OPTIONS.waitAtMost());
    assertThat(first.error).isInstanceOf(LockNotAcquiredException.class);
    env.get(holder.release());

    assertThat(env.get(locker.acquire("a", OPTIONS)).isValid()).isTrue();
  }

  @ParameterizedTest
  @EnumSource
  void tryAcquireReportsTransientErrorWithoutWaiting(Reason reason) {
    env.store.always(ACQUIRE, fails(reason, true));
    SignalProbe<Lock> probe = env.run(env.locker.tryAcquire("a", OPTIONS));

    assertStoreError(probe, reason);
    boolean retried =
        List.of(Reason.UNAVAILABLE, Reason.TIMEOUT, Reason.UNKNOWN_OUTCOME).contains(reason);
    assertThat(env.store.count(ACQUIRE)).isEqualTo(retried ? 2 : 1);
  }

  @ParameterizedTest
  @EnumSource
  void acquireRetriesTransientErrors(Reason reason) {
    env.store.next(ACQUIRE, fails(reason, true), fails(reason, true));
    SignalProbe<Lock> probe = env.run(env.locker.acquire("a", OPTIONS));
    env.advanceTime(Duration.ofMillis(200));

    assertThat(probe.value().isValid()).isTrue();
    assertThat(env.observed.events).containsExactly("waiting [a]", "acquired [a] attempts=3");
  }

  @ParameterizedTest
  @EnumSource
  void permanentErrorEndsWaitImmediately(Reason reason) {
    env.store.next(ACQUIRE, BUSY, fails(reason, false));
    SignalProbe<Lock> probe = env.run(env.locker.acquire("a", OPTIONS));
    env.advanceTime(Duration.ofMillis(100));

    assertStoreError(probe, reason);
    assertThat(((LockStoreException) probe.error).isTransient()).isFalse();
  }

  @Test
  void transientErrorsAreRetriedOnlyUntilWaitAtMost() {
    env.store.always(ACQUIRE, fails(Reason.SERVER_STATE, true));
    SignalProbe<Lock> probe = env.run(env.locker.acquire("a", OPTIONS));
    env.advanceTime(Duration.ofMillis(2_999));
    assertThat(probe.isPending()).isTrue();
    env.advanceTime(Duration.ofMillis(1));

    assertStoreError(probe, Reason.SERVER_STATE);
  }

  static Stream<Arguments> replySequences() {
    CallOutcome loading = fails(Reason.SERVER_STATE, true);
    CallOutcome unreachable = fails(Reason.UNAVAILABLE, true);
    CallOutcome lost = fails(Reason.UNKNOWN_OUTCOME, true);
    return Stream.of(
        arguments("busy, then unreachable", BUSY, unreachable, null),
        arguments("busy, then reply lost", BUSY, lost, null),
        arguments("busy, then no reply", BUSY, neverReplies(), null),
        arguments("busy, then loading", BUSY, loading, Reason.SERVER_STATE),
        arguments("loading, then busy", loading, BUSY, null),
        arguments("loading, then unreachable", loading, unreachable, Reason.SERVER_STATE),
        arguments("unreachable, then busy", unreachable, BUSY, null),
        arguments("never reached", unreachable, unreachable, Reason.UNAVAILABLE),
        arguments("unreachable, then reply lost", unreachable, lost, Reason.UNKNOWN_OUTCOME),
        arguments("no reply", neverReplies(), neverReplies(), Reason.UNKNOWN_OUTCOME));
  }

  @ParameterizedTest(name = "{0}")
  @MethodSource("replySequences")
  void lastReplyDeterminesTimeoutError(
      String name, CallOutcome first, CallOutcome later, Reason expected) {
    env.store.next(ACQUIRE, first).always(ACQUIRE, later);
    SignalProbe<Lock> probe = env.run(env.locker.acquire("a", OPTIONS));
    env.advanceTime(Duration.ofSeconds(3));

    if (expected == null) {
      assertThat(probe.error).isInstanceOf(LockNotAcquiredException.class);
    } else {
      assertStoreError(probe, expected);
    }
  }

  /** Otherwise an outage would look like a busy key for as long as new callers arrive. */
  @Test
  void outageIsNotReportedAsBusyAfterLastKnownLeaseExpires() {
    CallOutcome busy = replies(new Grant.Busy(Optional.of(Duration.ofSeconds(5))));
    env.store.next(ACQUIRE, busy).always(ACQUIRE, fails(Reason.UNAVAILABLE, true));
    SignalProbe<Lock> first = env.run(env.locker.acquire("a", OPTIONS));
    env.advanceTime(Duration.ofSeconds(2));
    SignalProbe<Lock> next =
        env.run(env.locker.acquire("a", OPTIONS.waitAtMost(Duration.ofSeconds(4))));
    env.advanceTime(Duration.ofSeconds(4));

    assertThat(first.error).isInstanceOf(LockNotAcquiredException.class);
    assertStoreError(next, Reason.UNAVAILABLE);
  }

  @Test
  void lateRefusalDoesNotDisturbAttemptInFlight() {
    HeldBack late = HeldBack.reply();
    env.get(env.otherLocker().tryAcquire("a", Duration.ofHours(1)));
    env.store.next(ACQUIRE, late).always(ACQUIRE, neverReplies());
    env.run(env.locker.acquire("a", OPTIONS));
    env.advanceTime(Duration.ofMillis(2_100));
    late.letThrough();
    env.advanceTime(Duration.ofMillis(800));

    assertThat(env.store.count(ACQUIRE)).isEqualTo(2);
  }

  @Test
  void attemptThatWasNeverSentIsNotReleased() {
    env.store.always(ACQUIRE, fails(Reason.UNAVAILABLE, true));
    env.run(env.locker.acquire("a", OPTIONS));
    env.advanceTime(Duration.ofMinutes(1));

    assertThat(env.store.count(RELEASE)).isZero();
  }

  @Test
  void errorNamesOperationAndKeysAndKeepsDriverCause() {
    IllegalStateException driver = new IllegalStateException("boom");
    env.store.next(ACQUIRE, failingWith(driver));
    SignalProbe<Lock> probe = env.run(env.locker.acquire("a", OPTIONS));

    assertThat(probe.error)
        .isInstanceOf(LockStoreException.class)
        .hasMessageContaining("could not lock [a]")
        .hasMessageContaining("boom")
        .hasCause(driver);
    assertThat(((LockException) probe.error).keys()).containsExactly("a");
  }

  @Test
  void timeoutErrorNamesTimeoutAndWhatToCheck() {
    env.store.always(ACQUIRE, neverReplies());
    SignalProbe<Lock> probe = env.run(env.locker.tryAcquire("a", OPTIONS));
    env.advanceTime(Duration.ofSeconds(4));

    assertThat(probe.error).hasMessageContaining("2000 ms").hasMessageContaining("check the");
  }

  @Test
  void errorThrownByStoreIsUnknownOutcomeAndTriggersRelease() {
    env.store.next(
        ACQUIRE,
        new CallOutcome() {
          @Override
          public <T> Mono<T> of(Mono<T> call) {
            throw new NoClassDefFoundError("gone");
          }
        });
    SignalProbe<Lock> probe = env.run(env.locker.acquire("a", OPTIONS));

    assertStoreError(probe, Reason.UNKNOWN_OUTCOME);
    env.time.advanceTime();
    assertThat(env.store.count(RELEASE)).isEqualTo(1);
  }

  @Test
  void emptyReplyIsUnknownOutcome() {
    env.store.next(
        ACQUIRE,
        new CallOutcome() {
          @Override
          public <T> Mono<T> of(Mono<T> call) {
            return Mono.empty();
          }
        });

    assertStoreError(env.run(env.locker.tryAcquire("a", OPTIONS)), Reason.UNKNOWN_OUTCOME);
  }

  @Test
  void replyOfWrongTypeIsUnknownOutcome() {
    env.store.next(ACQUIRE, ScriptedStore.replies("no grant"));
    SignalProbe<Lock> first = env.run(env.locker.acquire("a", OPTIONS));
    SignalProbe<Lock> next = env.run(env.locker.acquire("a", OPTIONS));

    assertStoreError(first, Reason.UNKNOWN_OUTCOME);
    assertThat(next.value().isValid()).isTrue();
  }

  @Test
  @Timeout(value = 30, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  void negativeHolderTtlCausesAtMostOneAttemptPerMillisecond() {
    env.store.always(
        ACQUIRE, ScriptedStore.replies(new Grant.Busy(Optional.of(Duration.ofMillis(-2)))));
    env.run(env.locker.acquire("a", OPTIONS));
    env.advanceTime(Duration.ofMillis(100));

    assertThat(env.store.count(ACQUIRE)).isBetween(2L, 101L);
  }

  @Test
  void releaseReturnsTrueIfUnreplicatedTryTookEffect() {
    Lock lock = env.get(env.locker.acquire("a", OPTIONS));
    env.store.next(
        RELEASE, ScriptedStore.executedButFails(Reason.NOT_REPLICATED, true), succeeds());
    SignalProbe<Boolean> release = env.run(lock.release());
    env.advanceTime(Duration.ofSeconds(1));

    assertThat(release.value()).isTrue();
  }

  private static CallOutcome failingWith(RuntimeException e) {
    return new CallOutcome() {
      @Override
      public <T> Mono<T> of(Mono<T> call) {
        return Mono.error(e);
      }
    };
  }

  private static void assertStoreError(SignalProbe<Lock> probe, Reason reason) {
    assertThat(probe.error)
        .isInstanceOfSatisfying(
            LockStoreException.class, e -> assertThat(e.reason().name()).isEqualTo(reason.name()));
  }
}
