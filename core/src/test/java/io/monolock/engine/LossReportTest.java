// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.RELEASE;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.store.Grant;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;

/** The observer receives each loss once, whichever command detects it. */
class LossReportTest {

  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofSeconds(30));

  private final VirtualLocker v = new VirtualLocker();

  static Stream<LockOptions> variants() {
    return Stream.of(
        OPTIONS,
        OPTIONS.fair(true),
        OPTIONS.shared(true),
        OPTIONS.permits(2),
        OPTIONS.holdAtLeast(Duration.ofMinutes(1)),
        OPTIONS.token("t".repeat(22)));
  }

  @ParameterizedTest
  @MethodSource("variants")
  void releaseReportsAMissingKey(LockOptions options) {
    Lock lock = v.get(v.locker.acquire(List.of("a", "b"), options));
    v.get(v.memory.forceRelease("b"));

    assertThat(v.get(lock.release())).isFalse();

    assertThat(v.observed.events).containsOnlyOnce("lost [a, b] TAKEN");
  }

  @Test
  void transferReportsAMissingKey() {
    Lock lock = v.get(v.locker.acquire("a", OPTIONS.fenced(true)));
    var waiter = v.run(v.locker.acquire("a", OPTIONS.fenced(true)));
    v.get(v.memory.forceRelease("a"));

    assertThat(v.get(lock.release())).isFalse();

    assertThat(waiter.value().isValid()).isTrue();
    assertThat(v.observed.events).containsOnlyOnce("lost [a] TAKEN");
  }

  @Test
  void releaseAtTheDeadlineReportsTheExpiryBeforeItsTimerRuns() {
    // Subscribed first, so that it precedes the locker's timer at the same instant.
    Sinks.One<Lock> granted = Sinks.one();
    v.run(
        Mono.delay(Grant.trustedFor(OPTIONS.ttl()), v.time)
            .then(granted.asMono().flatMap(Lock::release)));
    granted.tryEmitValue(v.get(v.locker.acquire("a", OPTIONS)));

    v.pass(OPTIONS.ttl());

    assertThat(v.observed.events).containsOnlyOnce("lost [a] EXPIRED");
  }

  @Test
  void retriedReleaseThatFindsItsOwnEffectIsNotALoss() {
    Lock lock = v.get(v.locker.acquire("a", OPTIONS));
    v.store.next(RELEASE, ScriptedStore.answerLost());

    var released = v.run(lock.release());
    v.pass(Duration.ofSeconds(1));

    assertThat(released.value()).isTrue();
    assertThat(v.observed.count("lost")).isZero();
  }
}
