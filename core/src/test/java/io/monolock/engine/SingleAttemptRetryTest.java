// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import reactor.core.publisher.Mono;
import reactor.core.publisher.SignalType;

/** A call that does not wait still survives one dead connection. */
class SingleAttemptRetryTest {

  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofSeconds(30));
  private static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(2);

  private final VirtualLocker env = new VirtualLocker();

  static Stream<LockOptions> variants() {
    return Stream.of(
        OPTIONS,
        OPTIONS.ttl(Duration.ofMillis(200)),
        OPTIONS.fair(true),
        OPTIONS.shared(true),
        OPTIONS.permits(2),
        OPTIONS.fenced(true),
        OPTIONS.token("t".repeat(22)));
  }

  @ParameterizedTest
  @MethodSource("variants")
  void attemptIsRetriedWithSameTokenAfterConnectionReset(LockOptions options) {
    env.store.next(ACQUIRE, ScriptedStore.replyLost());

    Lock lock = env.get(env.locker.tryAcquire("a", options));

    assertThat(env.store.tokens()).containsExactly(lock.token(), lock.token());
  }

  @ParameterizedTest
  @MethodSource("variants")
  void attemptIsRetriedAfterCommandTimeout(LockOptions options) {
    env.store.next(ACQUIRE, ScriptedStore.neverReplies());
    SignalProbe<Integer> job =
        env.run(env.locker.withLock("a", options.waitAtMost(Duration.ZERO), Mono.just(1)));

    env.advanceTime(COMMAND_TIMEOUT.minusNanos(1));
    assertThat(env.store.count(ACQUIRE)).isOne();
    env.advanceTime(Duration.ofSeconds(2));

    assertThat(job.value()).isOne();
  }

  @Test
  void retryCompletesEmptyIfKeyIsBusy() {
    env.get(env.otherLocker().acquire("a", OPTIONS));
    env.store.next(ACQUIRE, ScriptedStore.replyLost());

    SignalProbe<Lock> probe = env.run(env.locker.tryAcquire("a", OPTIONS));

    assertThat(probe.end).isEqualTo(SignalType.ON_COMPLETE);
    assertThat(probe.values).isEmpty();
  }

  @Test
  void outcomeStaysUnknownIfRetryCannotConnect() {
    env.store.next(
        ACQUIRE,
        ScriptedStore.replyLost(),
        ScriptedStore.fails(StoreProblem.Reason.UNAVAILABLE, true));

    SignalProbe<Lock> probe = env.run(env.locker.tryAcquire("a", OPTIONS));

    assertThat(probe.error(LockStoreException.class).reason())
        .isEqualTo(StoreProblem.Reason.UNKNOWN_OUTCOME);
  }

  @Test
  void cancelledCallIsNotRetried() {
    env.store.next(ACQUIRE, ScriptedStore.neverReplies());
    env.cancel(env.run(env.locker.tryAcquire("a", OPTIONS)));

    env.advanceTime(COMMAND_TIMEOUT.multipliedBy(2));

    assertThat(env.store.count(ACQUIRE)).isOne();
  }
}
