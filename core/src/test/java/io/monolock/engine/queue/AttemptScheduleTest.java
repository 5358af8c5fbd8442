// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.engine.runtime.Nanos;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class AttemptScheduleTest {

  private static final long MS = 1_000_000;

  private final AttemptSchedule schedule = new AttemptSchedule();

  private void refuse(long now) {
    schedule.onAttemptStarted();
    schedule.onRefused(now, Nanos.NEVER, QueuePosition.NOT_QUEUED);
  }

  @Test
  void earliestTimeWins() {
    schedule.attemptBy(5 * MS);
    schedule.attemptBy(9 * MS);

    assertThat(schedule.nextAttemptAt()).isEqualTo(5 * MS);
  }

  @Test
  void wakeUpGapDoublesWithEachRefusalUpToLimit() {
    List<Long> gapsInMicros = new ArrayList<>();
    for (int i = 0; i < 7; i++) {
      refuse(0);
      schedule.onWakeUp(0, false);
      gapsInMicros.add(schedule.nextAttemptAt() / 1_000);
    }

    assertThat(gapsInMicros).containsExactly(250L, 500L, 1_000L, 2_000L, 4_000L, 5_000L, 5_000L);
  }

  @Test
  void wakeUpDuringAttemptTakesEffectAfterRefusal() {
    schedule.onAttemptStarted();
    schedule.onWakeUp(0, true);
    assertThat(schedule.isDue(MS)).isFalse();

    schedule.onRefused(MS, Nanos.NEVER, QueuePosition.NOT_QUEUED);

    assertThat(schedule.isDue(2 * MS)).isTrue();
    assertThat(schedule.isUncounted()).isTrue();
  }

  private long gapAfterRefusalAt(int ahead, long now) {
    schedule.onAttemptStarted();
    schedule.onRefused(now, Nanos.NEVER, ahead);
    schedule.onWakeUp(now, false);
    return schedule.nextAttemptAt() - now;
  }

  @Test
  void waiterFurtherBackDefersWakeUpsForLonger() {
    assertThat(gapAfterRefusalAt(11, 0)).isEqualTo(1_250_000);
    gapAfterRefusalAt(10, 1_000 * MS);
    assertThat(gapAfterRefusalAt(3, 1_500 * MS)).isEqualTo(35_839_284);
    assertThat(gapAfterRefusalAt(1, 2_000 * MS)).isEqualTo(250_000);
  }

  @Test
  void waitBeforeFirstMoveDoesNotWidenGap() {
    gapAfterRefusalAt(8, 0);

    assertThat(gapAfterRefusalAt(7, 10_000 * MS)).isEqualTo(750_000);
  }

  @Test
  void spuriousWakeUpsWidenGapUntilWaiterMovesUp() {
    for (int i = 0; i < 100; i++) {
      gapAfterRefusalAt(1, 0);
    }

    assertThat(gapAfterRefusalAt(1, 0)).isEqualTo(64 * MS);
    assertThat(gapAfterRefusalAt(0, 0)).isLessThanOrEqualTo(250_000);
  }

  @Test
  void onlyQuietTimeNarrowsGap() {
    for (int i = 0; i < 100; i++) {
      gapAfterRefusalAt(1, 0);
    }
    for (int retry = 1; retry <= 5; retry++) {
      refuse(retry * MS);
    }
    assertThat(gapAfterRefusalAt(1, 5 * MS)).isEqualTo(64 * MS);

    refuse(5 * MS);
    refuse(1_000 * MS);

    assertThat(gapAfterRefusalAt(1, 1_000 * MS)).isEqualTo(5 * MS);
  }

  private int attemptsWithoutGap(long now) {
    int attempts = 0;
    while (gapAfterRefusalAt(0, now) == 0) {
      attempts++;
    }
    return attempts;
  }

  @Test
  void newHeadOfFastQueueSpinsBriefly() {
    gapAfterRefusalAt(1, 0);

    assertThat(attemptsWithoutGap(MS)).isEqualTo(3);
  }

  @Test
  void yieldIsNotShortenedByAnyEvent() {
    schedule.yieldUntil(10 * MS);

    schedule.onWakeUp(0, false);
    schedule.onRetryDue(0);
    schedule.onNewHead(0);

    assertThat(schedule.nextAttemptAt()).isEqualTo(10 * MS);
  }

  @Test
  void headsLeavingInQuickSuccessionAreThrottled() {
    refuse(0);
    schedule.onNewHead(0);
    assertThat(schedule.isDue(0)).isTrue();
    refuse(0);

    schedule.onNewHead(0);

    assertThat(schedule.nextAttemptAt()).isEqualTo(MS);
  }
}
