// SPDX-License-Identifier: Apache-2.0
package io.monolock.shedlock;

import io.monolock.LockException;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.store.LockKeys;
import java.time.Duration;
import java.time.format.DateTimeParseException;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.publisher.Mono;

/**
 * The record of a job's latest run, which outlives its lock. A trigger that an outage has delayed
 * can arrive after {@code lockAtLeastFor}, and would otherwise run the job a second time.
 *
 * <p>The record is a lock on a second key, which only the holder of the job's lock reads or writes.
 * It expires a retention time after {@code lockAtLeastFor} and has that time as its metadata. Its
 * TTL therefore dates the run without comparing the clocks of two instances.
 */
final class LastRun {

  private static final Logger LOG = LoggerFactory.getLogger(LastRun.class);

  /** Is the same on all instances, so that each can replace the record. */
  private static final String OWNER = "monolock-last-job-run-";

  private final JobSettings settings;
  private final String key;
  private final ReactiveLocker locker;
  private final Duration minimum;

  /** Zero if no record is needed or possible. */
  private final Duration retention;

  LastRun(JobSettings settings, String jobKey, Duration minimum) {
    this.settings = settings;
    this.key = jobKey + "#last-run";
    this.locker = settings.locker().reactive();
    this.minimum = minimum;
    // A lock that outlasts the retries of the other instances needs no record.
    Duration wanted = settings.waitForStore().multipliedBy(2);
    this.retention = minimum.compareTo(wanted) < 0 ? acceptedRetention(wanted) : Duration.ZERO;
  }

  /** A store can limit the TTL, as a quorum does. */
  private Duration acceptedRetention(Duration wanted) {
    for (long millis = wanted.toMillis(); millis > 0; millis /= 2) {
      try {
        var unused = locker.tryAcquire(key, LockOptions.of(minimum.plusMillis(millis)));
        return Duration.ofMillis(millis);
      } catch (IllegalArgumentException tooLong) {
        // Validation happens at the call, without a store command.
      }
    }
    return Duration.ZERO;
  }

  /**
   * Starts to record a run, and returns a signal that completes when that is done or has failed.
   */
  Mono<Void> record(Duration untilMinimum) {
    if (retention.isZero()) {
      return Mono.empty();
    }
    Mono<Void> recorded =
        Mono.defer(
                () ->
                    locker.tryWithLock(key, options(untilMinimum.plus(retention)), Mono.just(true)))
            .doOnError(e -> LOG.debug("Could not record the run of a job in {}", shownKey(), e))
            .onErrorComplete()
            .then()
            .cache();
    recorded.subscribe(null, none -> {});
    return recorded;
  }

  /**
   * Returns whether another run may have started, or been within its minimum, since a trigger.
   *
   * @param trigger limits that count from the trigger
   */
  boolean covers(JobLimits trigger) {
    boolean needsRecord = !minimum.isZero() && trigger.untilMinimum().isZero();
    RuntimeException failure = null;
    if (!retention.isZero()) {
      try {
        Optional<Duration> sinceMinimum =
            settings
                .await(locker.inspect(key), needsRecord ? settings.waitForStore() : Duration.ZERO)
                .flatMap(
                    run -> run.remaining().map(Duration.parse(run.metadata().orElse(""))::minus));
        if (sinceMinimum.isPresent()) {
          return sinceMinimum.get().compareTo(trigger.elapsed()) < 0;
        }
        if (trigger.elapsed().compareTo(minimum.plus(retention)) < 0) {
          return false;
        }
      } catch (LockException | DateTimeParseException e) {
        failure = e;
      }
    }
    if (needsRecord) {
      LOG.warn(
          "Skipping a trigger that was delayed by {}, because {} cannot show whether the job ran meanwhile. Raise lockAtLeastFor, which is {}, above such delays.",
          trigger.elapsed(),
          shownKey(),
          minimum,
          failure);
    }
    return needsRecord;
  }

  private LockOptions options(Duration lifetime) {
    return LockOptions.of(lifetime)
        .holdAtLeast(lifetime)
        .token(OWNER)
        .metadata(retention.toString());
  }

  private String shownKey() {
    return LockKeys.shown(List.of(key));
  }
}
