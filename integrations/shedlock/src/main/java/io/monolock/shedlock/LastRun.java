// SPDX-License-Identifier: Apache-2.0
package io.monolock.shedlock;

import io.monolock.LockException;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.blocking.BlockingLock;
import io.monolock.store.LockKeys;
import java.time.Duration;
import java.time.format.DateTimeParseException;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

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
  private final Duration retention;

  LastRun(JobSettings settings, String jobKey) {
    this.settings = settings;
    this.key = jobKey + "#last-run";
    this.retention = settings.options().waitForStore().multipliedBy(2);
  }

  /** Records a run that is starting, unless its lock outlasts the retries of other instances. */
  void record(Duration untilMinimum) {
    if (untilMinimum.compareTo(retention) >= 0) {
      return;
    }
    try {
      settings.locker().tryAcquire(key, options(untilMinimum)).ifPresent(BlockingLock::close);
    } catch (LockException | IllegalArgumentException e) {
      LOG.debug("Could not record the run of a job in {}", shownKey(), e);
    }
  }

  /**
   * Returns whether another run has started, or was within its minimum, since a trigger.
   *
   * @param trigger limits that count from the trigger
   * @param minimum the job's {@code lockAtLeastFor}
   */
  boolean covers(JobLimits trigger, Duration minimum) {
    ReactiveLocker locker = settings.locker().reactive();
    try {
      // Throws if the store is unable to keep a record, as a quorum can be.
      var unused = locker.tryAcquire(key, options(minimum));
      return settings
          .await(locker.inspect(key))
          .flatMap(run -> run.remaining().map(Duration.parse(run.metadata().orElse(""))::minus))
          .filter(sinceMinimum -> sinceMinimum.compareTo(trigger.elapsed()) < 0)
          .isPresent();
    } catch (LockStoreException | IllegalArgumentException | DateTimeParseException e) {
      boolean mayHaveRun = !minimum.isZero() && trigger.untilMinimum().isZero();
      LOG.atLevel(mayHaveRun ? Level.WARN : Level.DEBUG)
          .setCause(e)
          .log(
              "{} is unavailable, so a trigger that was delayed by {} runs the job only within its lockAtLeastFor of {}",
              shownKey(),
              trigger.elapsed(),
              minimum);
      return mayHaveRun;
    }
  }

  private LockOptions options(Duration untilMinimum) {
    Duration lifetime = untilMinimum.plus(retention);
    return LockOptions.of(lifetime)
        .holdAtLeast(lifetime)
        .autoRefresh(false)
        .token(OWNER)
        .metadata(retention.toString());
  }

  private String shownKey() {
    return LockKeys.shown(List.of(key));
  }
}
