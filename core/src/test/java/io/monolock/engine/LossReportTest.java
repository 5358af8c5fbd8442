// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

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

  private final VirtualLocker env = new VirtualLocker();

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
  void releaseReportsMissingKey(LockOptions options) {
    Lock lock = env.get(env.locker.acquire(List.of("a", "b"), options));
    env.get(env.memory.forceRelease("b"));

    assertThat(env.get(lock.release())).isFalse();

    assertThat(env.observed.events).containsOnlyOnce("lost [a, b] TAKEN");
  }

  @Test
  void transferReportsMissingKey() {
    Lock lock = env.get(env.locker.acquire("a", OPTIONS.fenced(true)));
    var waiter = env.run(env.locker.acquire("a", OPTIONS.fenced(true)));
    env.get(env.memory.forceRelease("a"));

    assertThat(env.get(lock.release())).isFalse();

    assertThat(waiter.value().isValid()).isTrue();
    assertThat(env.observed.events).containsOnlyOnce("lost [a] TAKEN");
  }

  @Test
  void releaseAtDeadlineReportsExpiryBeforeTimerRuns() {
    // Subscribed first, so that it precedes the locker's timer at the same instant.
    Sinks.One<Lock> granted = Sinks.one();
    env.run(
        Mono.delay(Grant.trustedFor(OPTIONS.ttl()), env.time)
            .then(granted.asMono().flatMap(Lock::release)));
    granted.tryEmitValue(env.get(env.locker.acquire("a", OPTIONS)));

    env.advanceTime(OPTIONS.ttl());

    assertThat(env.observed.events).containsOnlyOnce("lost [a] EXPIRED");
  }
}
