// SPDX-License-Identifier: Apache-2.0
package io.monolock.shedlock;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockStoreException;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;
import reactor.util.retry.Retry;

/** The minimum and maximum hold time of a job, on a monotonic clock. */
final class JobLimits {

  // The range of a lock's TTL.
  static final Duration SHORTEST = Duration.ofMillis(10);
  private static final Duration LONGEST = Duration.ofDays(365);

  private static final Duration SHORTEST_REFRESH_PERIOD = Duration.ofMillis(100);

  private final JobSettings settings;
  private final long startedAt;
  private final Duration minimum;
  private final Duration maximum;

  private JobLimits(JobSettings settings, Duration minimum, Duration maximum) {
    this.settings = settings;
    this.startedAt = settings.now();
    this.minimum = minimum;
    this.maximum = maximum;
  }

  static JobLimits of(LockConfiguration configuration, JobSettings settings) {
    Instant now = ClockProvider.now();
    return new JobLimits(
        settings,
        Duration.between(now, configuration.getLockAtLeastUntil()),
        Duration.between(now, configuration.getLockAtMostUntil()));
  }

  /** Returns the limits of a run that starts now, with the whole minimum or what is left of it. */
  JobLimits fromGrant(boolean wholeMinimum) {
    return new JobLimits(settings, wholeMinimum ? minimum : untilMinimum(), maximum);
  }

  JobLimits withoutMinimum() {
    return new JobLimits(settings, Duration.ZERO, maximum);
  }

  JobSettings settings() {
    return settings;
  }

  Duration untilMinimum() {
    return clamp(minimum.minus(elapsed()), Duration.ZERO, LONGEST);
  }

  private Duration untilMaximum() {
    return clamp(maximum.minus(elapsed()), Duration.ZERO, LONGEST);
  }

  /** Returns the TTL to request now. It covers the minimum, which must survive a crash. */
  Duration lease() {
    Duration wanted = settings.shortLease() ? settings.options().ttl() : LONGEST;
    return clamp(clamp(wanted, untilMinimum(), untilMaximum()), SHORTEST, LONGEST);
  }

  /** Returns the TTL for the acquisition, which must outlast its round trip. */
  Duration firstLease() {
    Duration roundTrip =
        clamp(
            settings.locker().reactive().commandTimeout().dividedBy(2),
            SHORTEST,
            settings.options().ttl());
    return clamp(lease(), roundTrip, LONGEST);
  }

  /**
   * Extends the lock until the maximum is reached, and then completes. For a lease that covers the
   * maximum, this finds a loss and makes up for the handle's margin for clock drift.
   */
  Mono<Void> refresh(Lock lock) {
    Scheduler timer = settings.timer();
    Duration period = settings.options().ttl().dividedBy(3);
    Mono<Void> extension =
        Mono.defer(() -> lock.extend(lease()))
            .retryWhen(
                Retry.fixedDelay(Long.MAX_VALUE, period.dividedBy(8))
                    .scheduler(timer)
                    .filter(LockStoreException.class::isInstance));
    return Mono.defer(
            () ->
                extension.delaySubscription(
                    clamp(
                        Duration.ofMillis(lock.remaining().toMillis() / 2),
                        SHORTEST_REFRESH_PERIOD,
                        period),
                    timer))
        .repeat()
        .onErrorComplete(LockLostException.class)
        .then(Mono.<Void>never())
        .or(Mono.delay(untilMaximum(), timer).then());
  }

  Duration elapsed() {
    return settings.since(startedAt);
  }

  private static Duration clamp(Duration value, Duration least, Duration most) {
    return Collections.min(List.of(Collections.max(List.of(value, least)), most));
  }
}
