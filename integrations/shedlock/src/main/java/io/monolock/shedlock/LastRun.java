// SPDX-License-Identifier: Apache-2.0
package io.monolock.shedlock;

import io.monolock.LockException;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.internal.Text;
import java.time.Duration;
import java.time.format.DateTimeParseException;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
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

  /** The same on all instances, so that each can replace the record. */
  private static final String OWNER = "monolock-last-job-run-";

  private final JobSettings settings;
  private final String key;
  private final ReactiveLocker locker;
  private final Duration minimum;

  /** Zero if no record is needed or possible. */
  private final Duration retention;

  private volatile Mono<Void> written = Mono.empty();

  /** When the record would expire, while it is being written. */
  private volatile @Nullable Long pendingExpiry;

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

  /** Starts to record a run that begins now. Retries for as long as the record would last. */
  void record(Duration untilMinimum) {
    if (retention.isZero()) {
      return;
    }
    Duration lifetime = untilMinimum.plus(retention);
    pendingExpiry = settings.now() + lifetime.toNanos();
    Mono<Boolean> write =
        Mono.fromSupplier(this::missingFor)
            .filter(rest -> !rest.isZero())
            .flatMap(rest -> locker.tryWithLock(key, options(rest), Mono.just(true)));
    written =
        settings
            .retried(write, lifetime)
            .doOnError(e -> LOG.debug("Could not record the run of a job in {}", shownKey(), e))
            .onErrorComplete()
            .then()
            .doOnTerminate(() -> pendingExpiry = null)
            .cache();
    written.subscribe(null, none -> {});
  }

  /** Returns a signal that completes when no record is being written. */
  Mono<Void> written() {
    return written;
  }

  /** Returns for how long a record that is not written yet is needed, or zero. */
  Duration missingFor() {
    Long expiry = pendingExpiry;
    Duration rest = expiry == null ? Duration.ZERO : settings.since(expiry).negated();
    return rest.compareTo(JobLimits.SHORTEST) < 0 ? Duration.ZERO : rest;
  }

  /**
   * Returns whether another run may have started, or been within its minimum, since a trigger.
   *
   * @param trigger limits that count from the trigger
   * @param needsRecord whether the lock of such a run could have expired already
   */
  boolean covers(JobLimits trigger, boolean needsRecord) {
    RuntimeException failure = null;
    if (!retention.isZero()) {
      try {
        Duration limit = needsRecord ? settings.waitForStore() : Duration.ZERO;
        Optional<Duration> sinceMinimum =
            JobSettings.await(settings.retried(locker.inspect(key), limit))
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
        .holdUntilCommit(false)
        .token(OWNER)
        .metadata(retention.toString());
  }

  private String shownKey() {
    return Text.shown(List.of(key));
  }
}
