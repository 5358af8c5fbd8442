// SPDX-License-Identifier: Apache-2.0
package io.monolock.shedlock;

import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.blocking.BlockingLock;
import java.time.Duration;
import java.util.Optional;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import reactor.core.publisher.Mono;

/** One request to run a job, which an outage may delay. */
final class JobTrigger {

  private static final Duration OVERLOAD_PAUSE = Duration.ofMillis(100);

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
    return tryAcquire(options).flatMap(this::start);
  }

  /** An overloaded locker delays the trigger as an outage does. */
  private Optional<BlockingLock> tryAcquire(LockOptions options) {
    long startedAt = settings.now();
    LockOptions next = options;
    while (true) {
      try {
        return settings.locker().tryAcquire(key, next);
      } catch (LockStoreException e) {
        Duration left =
            options.waitForStore().minus(settings.since(startedAt)).minus(OVERLOAD_PAUSE);
        if (!e.isLimitExceeded() || left.isNegative()) {
          throw e;
        }
        next = options.waitForStore(left);
        retried = true;
        var unused = JobSettings.await(Mono.delay(OVERLOAD_PAUSE, settings.timer()));
      }
    }
  }

  private Optional<SimpleLock> start(BlockingLock handle) {
    Duration minimum = configuration.getLockAtLeastFor();
    boolean beyondMinimum = !minimum.isZero() && limits.untilMinimum().isZero();
    boolean delayed = retried || beyondMinimum;
    LastRun lastRun = new LastRun(settings, key, minimum);
    if (delayed && lastRun.covers(limits, beyondMinimum)) {
      new JobLock(configuration, handle, limits.withoutMinimum(), lastRun).unlock();
      return Optional.empty();
    }
    // An outage delays the other instances too, and they reconnect at different times.
    if (delayed || !minimum.isZero()) {
      handle.ensureHeld(); // Reading the record may have outlasted the lease.
      lastRun.record(delayed ? minimum : limits.untilMinimum());
    }
    return Optional.of(new JobLock(configuration, handle, limits.fromGrant(delayed), lastRun));
  }
}
