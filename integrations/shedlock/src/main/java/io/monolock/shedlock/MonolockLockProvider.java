// SPDX-License-Identifier: Apache-2.0
package io.monolock.shedlock;

import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.blocking.BlockingLocker;
import java.time.Duration;
import java.util.Optional;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;

/**
 * A ShedLock provider that uses the keys of {@code RedisLockProvider}.
 *
 * <p>A running job's lock is refreshed until {@code lockAtMostFor}. If its instance crashes, the
 * lock expires after the locker's default TTL, or after {@code lockAtLeastFor} if that is later.
 * Instances are thread-safe.
 */
public final class MonolockLockProvider implements ExtensibleLockProvider {

  private final BlockingLocker locker;
  private final String prefix;
  private final LockOptions options;
  private final Scheduler timer;

  /**
   * Creates a provider.
   *
   * @param locker the locker, whose key prefix comes before each key
   * @param environment the middle part of each key, which is {@code job-lock:<environment>:<name>};
   *     ShedLock uses {@code default} unless configured otherwise
   * @throws IllegalArgumentException if an argument is null
   */
  public MonolockLockProvider(ReactiveLocker locker, String environment) {
    this(locker, environment, Schedulers.parallel());
  }

  MonolockLockProvider(ReactiveLocker locker, String environment, Scheduler timer) {
    if (environment == null) {
      throw new IllegalArgumentException("environment was null; ShedLock's default is 'default'");
    }
    this.locker = BlockingLocker.of(locker);
    this.prefix = "job-lock:" + environment + ":";
    // A job can change both limits while it runs, so JobLock applies them instead of the locker.
    this.options =
        locker.defaults().permits(1).weight(1).autoRefresh(false).holdAtLeast(Duration.ZERO);
    this.timer = timer;
  }

  /**
   * Makes a single attempt to lock a job. The lock is not reentrant.
   *
   * @param configuration the job's name and limits
   * @return the lock, or empty if the job is locked
   * @throws LockStoreException if the store fails
   */
  @Override
  public Optional<SimpleLock> lock(LockConfiguration configuration) {
    JobLimits limits = new JobLimits(configuration, options.ttl(), timer);
    return locker
        .tryAcquire(prefix + configuration.getName(), options.ttl(limits.firstLease()))
        .map(handle -> new JobLock(configuration, handle, limits));
  }
}
