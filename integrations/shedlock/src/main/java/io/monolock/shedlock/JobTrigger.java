// SPDX-License-Identifier: Apache-2.0
package io.monolock.shedlock;

import io.monolock.LockOptions;
import io.monolock.blocking.BlockingLock;
import java.time.Duration;
import java.util.Optional;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;

/** One request to run a job, which an outage may delay. */
final class JobTrigger {

  private final JobSettings settings;
  private final String key;
  private final LockConfiguration configuration;
  private final JobLimits limits;
  private volatile boolean retried;

  JobTrigger(JobSettings settings, String key, LockConfiguration configuration) {
    this.settings = settings;
    this.key = key;
    this.configuration = configuration;
    this.limits = JobLimits.of(configuration, settings);
  }

  Optional<SimpleLock> lock() {
    LockOptions options =
        settings
            .options()
            .ttl(limits.firstLease())
            .retry(JobSettings.BACKOFF.doBeforeRetry(failure -> retried = true));
    return settings.locker().tryAcquire(key, options).flatMap(this::start);
  }

  private Optional<SimpleLock> start(BlockingLock handle) {
    boolean delayed = retried || limits.elapsed().compareTo(settings.commandTimeout()) >= 0;
    JobLimits run = delayed ? limits.restarted() : limits;
    Duration minimum = configuration.getLockAtLeastFor();
    LastRun lastRun = new LastRun(settings, key);
    JobLock lock = new JobLock(configuration, handle, run);
    boolean runs = false;
    try {
      if (delayed && lastRun.covers(limits, minimum)) {
        return Optional.empty();
      }
      // An outage delays the other instances too, and they return at different times.
      if (delayed || !minimum.isZero()) {
        lastRun.record(run.untilMinimum());
      }
      if (delayed) {
        handle.ensureHeld(); // Reading the record may have outlasted the lease.
      }
      runs = true;
      return Optional.of(lock);
    } finally {
      if (!runs) {
        lock.release(Duration.ZERO);
      }
    }
  }
}
