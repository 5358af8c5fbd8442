// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.monolock.LockOptions;
import io.monolock.LockerClosedException;
import io.monolock.test.CapturedLog;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;
import reactor.core.publisher.SignalType;
import reactor.core.publisher.Sinks;

class DrainTest {

  private final VirtualLocker env = new VirtualLocker();
  private final LockOptions finishing = env.locker.defaults().finishOnCancel(true);
  private final Sinks.Empty<Void> work = Sinks.empty();

  @Test
  void waitsOnlyForFinishingBodiesThatWereAlreadyRunning() {
    env.run(env.locker.withLock("running", finishing, work.asMono()));
    env.run(env.locker.withLock("cancellable", Mono.never()));
    env.run(env.locker.acquire("handle", finishing));

    var drain = env.run(env.locker.drain());
    var later = env.run(env.locker.withLock("later", finishing, Mono.never()));
    env.advanceTime(Duration.ofSeconds(1));
    assertThat(drain.isPending()).isTrue();
    work.tryEmitEmpty();
    env.advanceTime(Duration.ofMillis(100));

    assertThat(drain.end).isEqualTo(SignalType.ON_COMPLETE);
    assertThat(later.isPending()).isTrue();
    assertThat(env.isFree("later")).isFalse();
  }

  @Test
  void drainAndCloseEachHaveCloseTimeout() {
    var body = env.run(env.locker.withLock("a", finishing, Mono.never()));

    var closed = env.run(env.locker.drain().then(env.locker.close()));
    env.advanceTime(Duration.ofMillis(9_900));
    assertThat(body.isPending()).isTrue();
    env.advanceTime(Duration.ofMillis(200));

    assertThat(body.error).isInstanceOf(LockerClosedException.class);
    assertThat(closed.end).isEqualTo(SignalType.ON_COMPLETE);
  }

  @Test
  void defaultTimeoutLimitsDrainButNotClose() {
    var body = env.run(env.locker.withLock("a", finishing, Mono.never()));

    assertEndsAfter(env, env.locker.drain(Duration.ofSeconds(25)), Duration.ofSeconds(25));
    assertEndsAfter(env, env.locker.close(), Duration.ofSeconds(5));

    assertThat(body.error).isInstanceOf(LockerClosedException.class);
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 5, 40})
  void closeTimeoutOverridesDefaultTimeout(int seconds) {
    Duration closeTimeout = Duration.ofSeconds(seconds);
    VirtualLocker configured = new VirtualLocker(builder -> builder.closeTimeout(closeTimeout));
    configured.run(configured.locker.withLock("a", finishing, Mono.never()));

    assertEndsAfter(configured, configured.locker.drain(Duration.ofSeconds(25)), closeTimeout);
  }

  @Test
  void invalidDefaultTimeoutIsRejected() {
    assertThatIllegalArgumentException().isThrownBy(() -> env.locker.drain(null));
    assertThatIllegalArgumentException().isThrownBy(() -> env.locker.drain(Duration.ofNanos(-1)));
  }

  private static void assertEndsAfter(VirtualLocker env, Mono<Void> step, Duration time) {
    var probe = env.run(step);
    env.advanceTime(time.minusMillis(100));
    assertThat(probe.isPending()).isTrue();
    env.advanceTime(Duration.ofMillis(200));
    assertThat(probe.end).isEqualTo(SignalType.ON_COMPLETE);
  }

  @Test
  void timeoutIsReportedOnceWithKeysOfRemainingWork() {
    env.run(env.locker.withLock("slow", finishing, Mono.never()));
    env.run(env.locker.withLock("quick", finishing, work.asMono()));
    env.run(env.locker.withLock("cancellable", Mono.never()));

    try (CapturedLog log = new CapturedLog()) {
      env.run(env.locker.drain().then(env.locker.drain()));
      work.tryEmitEmpty();
      env.advanceTime(Duration.ofSeconds(11));

      assertThat(log.lines("WARN"))
          .singleElement()
          .asString()
          .contains("[slow]", "5000 ms", "closeTimeout", "monolock.close-timeout");
    }
  }

  @Test
  void workThatEndsInTimeIsNotReported() {
    env.run(env.locker.withLock("a", finishing, work.asMono()));

    try (CapturedLog log = new CapturedLog()) {
      var closed = env.run(env.locker.drain().then(env.locker.close()));
      env.advanceTime(Duration.ofMillis(4_990));
      work.tryEmitEmpty();
      env.advanceTime(Duration.ofSeconds(10));

      assertThat(closed.end).isEqualTo(SignalType.ON_COMPLETE);
      assertThat(log.lines("WARN")).isEmpty();
    }
  }

  @Test
  void timeBetweenDrainAndCloseDoesNotCountTowardTimeout() {
    env.run(env.locker.drain());
    var body = env.run(env.locker.withLock("a", finishing, Mono.never()));
    env.advanceTime(Duration.ofMinutes(1));

    env.run(env.locker.close());
    env.advanceTime(Duration.ofMillis(4_900));

    assertThat(body.isPending()).isTrue();
  }

  @Test
  void secondScopeOfHandleDelaysReleaseDrainAndClose() {
    var first =
        env.run(
            env.locker.withLock(
                "a",
                lock ->
                    Mono.never().doOnCancel(() -> lock.releaseAfter(work.asMono()).subscribe())));
    env.cancel(first);

    var drain = env.run(env.locker.drain());
    var closed = env.run(env.locker.close());
    env.advanceTime(Duration.ofSeconds(1));
    assertThat(drain.isPending()).isTrue();
    assertThat(env.isFree("a")).isFalse();
    work.tryEmitEmpty();
    env.advanceTime(Duration.ZERO);

    assertThat(List.of(drain.end, closed.end)).containsOnly(SignalType.ON_COMPLETE);
  }
}
