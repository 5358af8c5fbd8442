// SPDX-License-Identifier: Apache-2.0
package io.monolock.shedlock;

import io.monolock.LockException;
import io.monolock.LockLostException;
import io.monolock.blocking.BlockingLock;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import net.javacrumbs.shedlock.core.AbstractSimpleLock;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;
import reactor.core.Disposable;
import reactor.core.publisher.Mono;

/** The lock of a running job, from its acquisition or latest extension. */
final class JobLock extends AbstractSimpleLock {

  private static final Logger LOG = LoggerFactory.getLogger(JobLock.class);

  private final BlockingLock handle;
  private final JobLimits limits;
  private final Disposable refresh;
  private final LastRun lastRun;

  JobLock(LockConfiguration configuration, BlockingLock handle, JobLimits limits, LastRun lastRun) {
    super(configuration);
    this.handle = handle;
    this.limits = limits;
    this.lastRun = lastRun;
    // A lease cannot be shortened, so it may last beyond a maximum that an extension has lowered.
    this.refresh =
        limits
            .refresh(handle.reactive())
            .then(handle.reactive().release())
            .subscribe(null, this::logFailure);
  }

  @Override
  protected void doUnlock() {
    JobSettings settings = limits.settings();
    long startedAt = settings.now();
    Duration limit = Collections.min(List.of(handle.remaining(), settings.waitForStore()));
    try (handle) {
      try {
        var unused = JobSettings.await(lastRun.written().take(limit, settings.timer()));
      } finally {
        startRelease();
      }
      // If the process ended with the release still pending, a long lease would block later runs.
      Duration rest = limit.minus(settings.since(startedAt));
      if (!settings.shortLease() && rest.compareTo(Duration.ZERO) > 0) {
        var unused = JobSettings.await(settings.retried(handle.reactive().release(), rest));
      }
    } catch (LockException e) {
      logFailure(e); // ShedLock's callers do not expect a job to fail because it overran.
    }
  }

  /** A delayed trigger must find the record of this run, or else its lock. */
  private void startRelease() {
    refresh.dispose();
    Duration keepFor = Collections.max(List.of(limits.untilMinimum(), lastRun.missingFor()));
    handle.reactive().releaseAndKeepFor(keepFor).subscribe(null, this::logFailure);
  }

  @Override
  protected Optional<SimpleLock> doExtend(LockConfiguration configuration) {
    JobLimits next;
    try {
      next =
          limits
              .settings()
              .withAcceptedLease(settings -> extendTo(JobLimits.of(configuration, settings)));
    } catch (LockLostException e) {
      doUnlock();
      return Optional.empty();
    }
    refresh.dispose();
    return Optional.of(new JobLock(configuration, handle, next, lastRun));
  }

  /** Waits through an outage, because older {@code KeepAliveLockProvider}s stop at an error. */
  private JobLimits extendTo(JobLimits next) {
    JobSettings settings = next.settings();
    Mono<Void> extension = Mono.defer(() -> handle.reactive().extend(next.lease()));
    var unused = JobSettings.await(settings.retried(extension, settings.waitForStore()));
    return next;
  }

  /** The locker has already warned about a loss or a failed release. */
  private void logFailure(Throwable error) {
    LOG.atLevel(error instanceof LockException ? Level.DEBUG : Level.WARN)
        .setCause(error)
        .log("The lock of a job did not end as configured: {}", handle);
  }
}
