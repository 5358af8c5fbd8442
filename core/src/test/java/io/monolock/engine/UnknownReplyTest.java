// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static io.monolock.engine.ScriptedStore.StoreOperation.EXTEND;
import static io.monolock.engine.ScriptedStore.StoreOperation.RELEASE;
import static io.monolock.engine.ScriptedStore.StoreOperation.TRANSFER;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.engine.ScriptedStore.CallOutcome;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;

/** Error replies that the store cannot classify, which may or may not pass. */
class UnknownReplyTest {
  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofSeconds(30));
  private static final CallOutcome UNKNOWN =
      new CallOutcome() {
        @Override
        public <T> Mono<T> of(Mono<T> call) {
          return Mono.error(
              new StoreFailure(Reason.SERVER_STATE, false, "ERR odd", null).halfDone());
        }
      };

  private final VirtualLocker env = new VirtualLocker();

  static Stream<LockOptions> lockTypes() {
    return Stream.of(OPTIONS, OPTIONS.fair(true), OPTIONS.shared(true), OPTIONS.permits(3));
  }

  private static void assertReported(SignalProbe<Lock> call) {
    LockStoreException error = call.error(LockStoreException.class);
    assertThat(error.reason()).isEqualTo(Reason.SERVER_STATE);
    assertThat(error.isTransient()).isFalse();
    assertThat(error).hasMessageContaining("ERR odd");
  }

  @ParameterizedTest
  @MethodSource("lockTypes")
  void waiterSurvivesThreeWithSameToken(LockOptions options) {
    env.store.next(ACQUIRE, UNKNOWN, UNKNOWN, UNKNOWN);

    SignalProbe<Lock> call = env.run(env.locker.acquire("a", options));
    env.advanceTime(Duration.ofSeconds(1));

    assertThat(call.values).singleElement().matches(Lock::isValid);
    assertThat(env.store.tokens()).hasSize(4).containsOnly(call.values.get(0).token());
  }

  @ParameterizedTest
  @MethodSource("lockTypes")
  void fourthIsReportedAsPermanent(LockOptions options) {
    env.store.always(ACQUIRE, UNKNOWN);

    SignalProbe<Lock> call = env.run(env.locker.acquire("a", options));
    env.advanceTime(Duration.ofSeconds(1));

    assertReported(call);
    assertThat(env.store.count(ACQUIRE)).isEqualTo(4);
  }

  @Test
  void lastingErrorDoesNotDelayEachQueuedWaiter() {
    env.store.always(ACQUIRE, UNKNOWN);

    List<SignalProbe<Lock>> calls =
        Stream.generate(() -> env.run(env.locker.acquire("a", OPTIONS))).limit(20).toList();
    env.advanceTime(Duration.ofSeconds(1));

    calls.forEach(UnknownReplyTest::assertReported);
  }

  @Test
  void waitThatEndsBetweenRepeatsReportsError() {
    env.store.always(ACQUIRE, UNKNOWN);

    SignalProbe<Lock> call =
        env.run(env.locker.acquire("a", OPTIONS.waitAtMost(Duration.ofMillis(50))));
    env.advanceTime(Duration.ofMillis(50));

    assertReported(call);
  }

  @Test
  void longWaitSurvivesSeparateErrors() {
    Lock holder = env.get(env.otherLocker().acquire("a", OPTIONS));
    SignalProbe<Lock> call =
        env.run(env.locker.acquire("a", OPTIONS.fair(true).waitAtMost(Duration.ofMinutes(1))));

    for (int i = 0; i < 6; i++) {
      env.store.next(ACQUIRE, UNKNOWN);
      env.advanceTime(Duration.ofSeconds(3));
    }
    env.get(holder.release());
    env.advanceTime(Duration.ofSeconds(2));

    assertThat(call.values).hasSize(1);
  }

  @Test
  void singleAttemptIsRepeatedOnlyWithWaitForStore() {
    env.store.next(ACQUIRE, UNKNOWN, UNKNOWN);

    assertReported(env.run(env.locker.tryAcquire("a", OPTIONS)));
    SignalProbe<Lock> patient =
        env.run(env.locker.tryAcquire("b", OPTIONS.waitForStore(Duration.ofSeconds(5))));
    env.advanceTime(Duration.ofSeconds(1));

    assertThat(patient.values).hasSize(1);
  }

  @Test
  void releaseIsRepeatedThreeTimes() {
    Lock first = env.get(env.locker.acquire("a", OPTIONS));
    Lock second = env.get(env.locker.acquire("b", OPTIONS));

    env.store.next(RELEASE, UNKNOWN, UNKNOWN, UNKNOWN);
    SignalProbe<Boolean> released = env.run(first.release());
    env.advanceTime(Duration.ofMillis(500));
    env.store.always(RELEASE, UNKNOWN);
    SignalProbe<Boolean> failed = env.run(second.release());
    env.advanceTime(Duration.ofMillis(500));

    assertThat(released.values).containsExactly(true);
    assertThat(failed.error(LockStoreException.class)).hasMessageContaining("ERR odd");
    assertThat(env.store.count(RELEASE)).isEqualTo(8);
  }

  @Test
  void ownershipCheckIsRepeated() {
    Lock lock = env.get(env.locker.acquire("a", OPTIONS));
    env.get(env.memory.forceRelease("a"));
    env.store.next(EXTEND, UNKNOWN);

    env.store.changePrimary();
    env.advanceTime(Duration.ofSeconds(1));

    assertThat(lock.isValid()).isFalse();
  }

  @Test
  void replyToAttemptThatTransferHasSupersededFailsNoWaiter() {
    LockOptions permit = OPTIONS.permits(2);
    Lock holder = env.get(env.locker.acquire("a", permit));
    env.get(env.otherLocker().acquire("a", permit));
    Sinks.Empty<Void> late = Sinks.empty();
    env.store.next(
        ACQUIRE,
        new CallOutcome() {
          @Override
          public <T> Mono<T> of(Mono<T> call) {
            return late.asMono().then(UNKNOWN.of(call));
          }
        });
    env.store.next(TRANSFER, ScriptedStore.repliesAfter(Duration.ofMillis(50), env.time));
    SignalProbe<Lock> waiter = env.run(env.locker.acquire("a", permit.metadata("next")));

    env.run(holder.release());
    late.tryEmitEmpty();
    env.advanceTime(Duration.ofSeconds(1));

    assertThat(waiter.values).hasSize(1);
  }
}
