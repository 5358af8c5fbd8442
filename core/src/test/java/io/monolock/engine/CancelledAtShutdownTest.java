// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.LockOptions;
import io.monolock.test.CapturedLog;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** The warning about work that a shutdown cancels while {@code holdAtLeast} keeps its key. */
class CancelledAtShutdownTest {
  private static final LockOptions JOB =
      LockOptions.of(Duration.ofMinutes(2)).holdAtLeast(Duration.ofMinutes(30));

  private final VirtualLocker env = new VirtualLocker();
  private final CapturedLog log = new CapturedLog();

  @AfterEach
  void restoreLog() {
    log.close();
  }

  private List<String> warningsAfterClose() {
    env.run(env.locker.close());
    env.advanceTime(Duration.ofSeconds(10));
    return log.lines("WARN").stream().filter(line -> line.contains("Shutdown cancelled")).toList();
  }

  private void assertWarnedOnce() {
    assertThat(warningsAfterClose())
        .singleElement()
        .asString()
        .contains("report", "finishOnCancel", "closeTimeout");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void closeWarnsAboutBodyThatItCancels(boolean finishOnCancel) {
    env.run(env.locker.withLock("report", JOB.finishOnCancel(finishOnCancel), Mono.never()));

    assertWarnedOnce();
  }

  @Test
  void cancellationAfterAnnouncementIsReported() {
    var job = env.run(env.locker.withLockMany("report", JOB, lock -> Flux.never()));

    env.locker.announceShutdown();
    env.cancel(job);
    env.advanceTime(Duration.ofMinutes(1));

    assertWarnedOnce();
  }

  @Test
  void cancellationJustBeforeCloseIsReported() {
    env.cancel(env.run(env.locker.withLock("report", JOB, Mono.never())));

    assertWarnedOnce();
  }

  @Test
  void ordinaryCancellationIsNotReported() {
    env.cancel(env.run(env.locker.withLock("report", JOB, Mono.never())));
    env.advanceTime(Duration.ofSeconds(2));

    assertThat(warningsAfterClose()).isEmpty();
  }

  @Test
  void workThatFinishesOrCanBeRepeatedIsNotReported() {
    env.run(env.locker.withLock("free", JOB.holdAtLeast(Duration.ZERO), Mono.never()));
    env.run(env.locker.withLock("over", JOB.holdAtLeast(Duration.ofSeconds(1)), Mono.never()));
    env.run(
        env.locker.withLock(
            "finishes", JOB.finishOnCancel(true), Mono.delay(Duration.ofSeconds(4), env.time)));
    env.advanceTime(Duration.ofSeconds(2));

    assertThat(warningsAfterClose()).isEmpty();
  }
}
