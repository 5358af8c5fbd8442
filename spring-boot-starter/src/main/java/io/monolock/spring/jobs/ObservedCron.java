// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.jobs;

import static java.util.Objects.requireNonNull;

import io.monolock.reactor.internal.JobTrigger;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.scheduling.TriggerContext;
import org.springframework.scheduling.support.CronTrigger;
import org.springframework.scheduling.support.SimpleTriggerContext;

/** Remembers the times that a cron trigger has given to its scheduler. */
final class ObservedCron extends CronTrigger {

  private static final int SAMPLED_PERIODS = 100;

  private final CronTrigger cron;

  // Guarded by this.
  private Clock clock = Clock.systemUTC();
  private @Nullable Instant previous;
  private @Nullable Instant next;
  private long pending;

  ObservedCron(CronTrigger cron) {
    super(cron.getExpression());
    this.cron = cron;
  }

  @Override
  public synchronized @Nullable Instant nextExecution(TriggerContext context) {
    Instant time = cron.nextExecution(context);
    if (time != null) {
      clock = context.getClock();
      previous = next;
      next = time;
      pending++;
    }
    return time;
  }

  /**
   * Returns the trigger of the task that starts now. A scheduler that gives each task a thread of
   * its own may have asked for the next time already.
   */
  synchronized JobTrigger fire() {
    Instant now = clock.instant();
    Instant latest = requireNonNull(next);
    Instant time = pending-- > 1 && previous != null && now.isBefore(latest) ? previous : latest;
    return new JobTrigger(
        JobTrigger.Kind.OCCURRENCE, time, periodAfter(time, clock), Duration.between(time, now));
  }

  Duration longestPeriod(Clock now) {
    Instant first = now.instant().plus(periodAfter(now.instant(), now));
    return Stream.iterate(first, time -> time.plus(periodAfter(time, now)))
        .limit(SAMPLED_PERIODS)
        .map(time -> periodAfter(time, now))
        .max(Comparator.naturalOrder())
        .orElseThrow();
  }

  private Duration periodAfter(Instant time, Clock withZone) {
    SimpleTriggerContext context = new SimpleTriggerContext(withZone);
    context.update(time, time, time);
    Instant following = cron.nextExecution(context);
    return following == null ? JobTrigger.LONGEST : Duration.between(time, following);
  }
}
