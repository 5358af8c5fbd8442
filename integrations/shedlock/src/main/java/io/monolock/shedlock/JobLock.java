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

  /** Completes once the run has been recorded, if it needs to be. */
  private final Mono<Void> recorded;

  JobLock(
      LockConfiguration configuration, BlockingLock handle, JobLimits limits, Mono<Void> recorded) {
    super(configuration);
    this.handle = handle;
    this.limits = limits;
    this.recorded = recorded;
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
    var unused = settings.await(recorded, Duration.ZERO); // The next holder must find the record.
    refresh.dispose();
    // If the process ended with the release still pending, a long lease would block later runs.
    Duration limit =
        settings.shortLease()
            ? Duration.ZERO
            : Collections.min(List.of(handle.remaining(), settings.waitForStore()));
    handle.reactive().releaseAndKeepFor(limits.untilMinimum()).subscribe(null, this::logFailure);
    try (handle) {
      if (!limit.isZero()) {
        var unusedResult = settings.await(handle.reactive().release(), limit);
      }
    } catch (LockException e) {
      logFailure(e); // ShedLock's callers do not expect a job to fail because it overran.
    }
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
    return Optional.of(new JobLock(configuration, handle, next, recorded));
  }

  /** Waits through an outage, because {@code KeepAliveLockProvider} stops at the first error. */
  private JobLimits extendTo(JobLimits next) {
    var unused =
        next.settings()
            .await(
                Mono.defer(() -> handle.reactive().extend(next.lease())),
                next.settings().waitForStore());
    return next;
  }

  /** The locker has already warned about a loss or a failed release. */
  private void logFailure(Throwable error) {
    LOG.atLevel(error instanceof LockException ? Level.DEBUG : Level.WARN)
        .setCause(error)
        .log("The lock of a job did not end as configured: {}", handle);
  }
}
