// SPDX-License-Identifier: Apache-2.0
package io.monolock.shedlock;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockStoreException;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.TimeUnit;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;
import reactor.util.retry.Retry;

/** The minimum and maximum hold time of a job, on a monotonic clock. */
final class JobLimits {

  // The range of a lock's TTL.
  private static final Duration SHORTEST = Duration.ofMillis(10);
  private static final Duration LONGEST = Duration.ofDays(365);

  private static final Duration SLOW_ROUND_TRIP = Duration.ofSeconds(1);

  private final Duration ttl;
  private final Scheduler timer;
  private final long startedAt;
  private final Duration minimum;
  private final Duration maximum;

  JobLimits(LockConfiguration configuration, Duration ttl, Scheduler timer) {
    Instant now = ClockProvider.now();
    this.ttl = ttl;
    this.timer = timer;
    this.startedAt = timer.now(TimeUnit.NANOSECONDS);
    this.minimum = Duration.between(now, configuration.getLockAtLeastUntil());
    this.maximum = Duration.between(now, configuration.getLockAtMostUntil());
  }

  JobLimits replacedBy(LockConfiguration configuration) {
    return new JobLimits(configuration, ttl, timer);
  }

  Duration untilMinimum() {
    return clamp(minimum.minus(elapsed()), Duration.ZERO, LONGEST);
  }

  private Duration untilMaximum() {
    return clamp(maximum.minus(elapsed()), Duration.ZERO, LONGEST);
  }

  /** Returns the TTL to request now. It covers the minimum, which must survive a crash. */
  Duration lease() {
    return clamp(clamp(ttl, untilMinimum(), untilMaximum()), SHORTEST, LONGEST);
  }

  /** Returns the TTL for the acquisition, which must outlast its round trip. */
  Duration firstLease() {
    return Collections.max(List.of(lease(), Collections.min(List.of(ttl, SLOW_ROUND_TRIP))));
  }

  /** Extends the lock until the maximum is reached, and then completes. */
  Mono<Void> refresh(Lock lock) {
    Duration period = ttl.dividedBy(3);
    Mono<Void> extension =
        Mono.defer(() -> lock.extend(lease()))
            .retryWhen(
                Retry.fixedDelay(Long.MAX_VALUE, period.dividedBy(8))
                    .scheduler(timer)
                    .filter(LockStoreException.class::isInstance));
    return extension
        .delaySubscription(period, timer)
        .repeat()
        .onErrorComplete(LockLostException.class)
        .then(Mono.<Void>never())
        .or(Mono.delay(untilMaximum(), timer).then());
  }

  private Duration elapsed() {
    return Duration.ofNanos(timer.now(TimeUnit.NANOSECONDS) - startedAt);
  }

  private static Duration clamp(Duration value, Duration least, Duration most) {
    return Collections.min(List.of(Collections.max(List.of(value, least)), most));
  }
}
