// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.jobs;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.reactor.internal.JobTrigger;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import org.junit.jupiter.api.Test;
import org.springframework.scheduling.support.CronTrigger;
import org.springframework.scheduling.support.SimpleTriggerContext;

class ObservedCronTest {

  private static final Instant NOON = Instant.parse("2030-01-04T12:00:00Z");

  private final ObservedCron cron = new ObservedCron(new CronTrigger("0 0 12 * * MON-FRI"));

  private static Clock at(Instant time) {
    return Clock.fixed(time, ZoneOffset.UTC);
  }

  private void askAt(Instant time) {
    cron.nextExecution(new SimpleTriggerContext(at(time)));
  }

  @Test
  void taskThatStartsEarlyBelongsToItsScheduledTime() {
    askAt(NOON.minusSeconds(5));

    JobTrigger friday = cron.fire();

    assertThat(friday.scheduledAt()).isEqualTo(NOON);
    assertThat(friday.period()).isEqualTo(Duration.ofDays(3));
  }

  @Test
  void taskOnItsOwnThreadMayStartAfterTheNextTimeIsComputed() {
    askAt(NOON.minusSeconds(5));
    askAt(NOON.plusMillis(1));

    assertThat(cron.fire().scheduledAt()).isEqualTo(NOON);
    assertThat(cron.fire().scheduledAt()).isEqualTo(NOON.plus(Duration.ofDays(3)));
  }

  @Test
  void longestPeriodSpansTheWeekend() {
    assertThat(cron.longestPeriod(at(NOON.plus(Duration.ofDays(3))))).isEqualTo(Duration.ofDays(3));
  }
}
