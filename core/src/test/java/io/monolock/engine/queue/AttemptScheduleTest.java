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
    schedule.onRefused(now, Nanos.NEVER, 0);
  }

  @Test
  void earliestTimeWins() {
    schedule.attemptBy(5 * MS);
    schedule.attemptBy(9 * MS);

    assertThat(schedule.nextAttemptAt()).isEqualTo(5 * MS);
  }

  @Test
  void wakeUpGapDoublesWithEachRefusalUpToALimit() {
    List<Long> gapsInMicros = new ArrayList<>();
    for (int i = 0; i < 7; i++) {
      refuse(0);
      schedule.onWakeUp(0, false);
      gapsInMicros.add(schedule.nextAttemptAt() / 1_000);
    }

    assertThat(gapsInMicros).containsExactly(250L, 500L, 1_000L, 2_000L, 4_000L, 5_000L, 5_000L);
  }

  @Test
  void wakeUpDuringAnAttemptTakesEffectAfterItsRefusal() {
    schedule.onAttemptStarted();
    schedule.onWakeUp(0, true);
    assertThat(schedule.isDue(MS)).isFalse();

    schedule.onRefused(MS, Nanos.NEVER, 0);

    assertThat(schedule.isDue(2 * MS)).isTrue();
    assertThat(schedule.isSubscriptionRepeat()).isTrue();
  }

  @Test
  void nothingShortensAYield() {
    schedule.yieldUntil(10 * MS);

    schedule.onWakeUp(0, false);
    schedule.onRetryDue(0);
    schedule.onHeadLeft(0);

    assertThat(schedule.nextAttemptAt()).isEqualTo(10 * MS);
  }

  @Test
  void headsLeavingInQuickSuccessionAreThrottled() {
    schedule.onHeadLeft(0);
    assertThat(schedule.isDue(0)).isTrue();
    refuse(0);

    schedule.onHeadLeft(0);

    assertThat(schedule.nextAttemptAt()).isEqualTo(MS);
  }
}
