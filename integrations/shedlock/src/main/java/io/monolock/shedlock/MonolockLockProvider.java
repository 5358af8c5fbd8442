// SPDX-License-Identifier: Apache-2.0
package io.monolock.shedlock;

import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import java.util.Optional;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;

/**
 * A ShedLock provider that uses the keys of {@code RedisLockProvider}.
 *
 * <p>A job cannot be cancelled, so its lease covers {@code lockAtMostFor} and survives an outage of
 * the store. See {@link #shortLease} for the alternative. Instances are immutable and thread-safe.
 *
 * <p>A job that loses its lock keeps running, and the loss is logged.
 *
 * <p>A trigger {@linkplain #lock waits for an unavailable store}. If {@code lockAtLeastFor} is set,
 * a delayed trigger skips a job that another provider of this class has run in the meantime. If
 * {@code lockAtLeastFor} is shorter than twice the longest wait, each run is recorded in the key
 * {@code <job key>#last-run}, which appears as a lock in listings and metrics.
 *
 * <p>If an outage keeps the record from being written, the job stays locked in its place. If the
 * record cannot be read, a trigger that is delayed beyond {@code lockAtLeastFor} is skipped with a
 * warning. Other providers and {@code @Locked} write no record, so their runs are protected only
 * while their lock lasts.
 *
 * <h2>Differences from RedisLockProvider</h2>
 *
 * <ul>
 *   <li>Releasing or extending a lost lock leaves the next holder's lock intact, and the extension
 *       fails. The original does so only with {@code safeUpdate}.
 *   <li>A trigger that an outage delays beyond another run's {@code lockAtLeastFor} is skipped,
 *       instead of running the job again.
 *   <li>If the reply to a trigger is lost, the job runs. The original leaves it locked and not run.
 *   <li>An extension that lowers {@code lockAtMostFor} does not shorten the TTL. The lock is
 *       released at the new limit, unless the instance crashes.
 *   <li>With the short lease, a lock expires in a crash or a long outage.
 *   <li>After an interrupt or shutdown, {@code unlock()} does not throw. A trigger throws {@code
 *       LockInterruptedException} or {@code LockerClosedException} instead of {@code
 *       RedisSystemException} or {@code IllegalStateException}.
 * </ul>
 */
public final class MonolockLockProvider implements ExtensibleLockProvider {

  private final JobSettings settings;
  private final String keyPrefix;
  private final String environment;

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
    this(JobSettings.of(locker, timer), "job-lock", environment);
  }

  private MonolockLockProvider(JobSettings settings, String keyPrefix, String environment) {
    if (environment == null) {
      throw new IllegalArgumentException("environment was null; ShedLock's default is 'default'");
    }
    if (keyPrefix == null) {
      throw new IllegalArgumentException("keyPrefix was null; ShedLock's default is 'job-lock'");
    }
    this.settings = settings;
    this.keyPrefix = keyPrefix;
    this.environment = environment;
  }

  /**
   * Sets the first part of each key, which is {@code <keyPrefix>:<environment>:<name>}.
   *
   * @param keyPrefix the key prefix of {@code RedisLockProvider}; the default is {@code job-lock}
   * @return a copy with this setting
   * @throws IllegalArgumentException if the prefix is null
   */
  public MonolockLockProvider keyPrefix(String keyPrefix) {
    return new MonolockLockProvider(settings, keyPrefix, environment);
  }

  /**
   * Sets whether a job's lease is the locker's default TTL, refreshed until {@code lockAtMostFor}.
   * The job of a crashed instance is then free after that TTL, or after {@code lockAtLeastFor} if
   * that is later. In return, an outage that outlasts the lease lets a running job start again.
   *
   * <p>The short lease is always used where the store refuses the long one, as a quorum can.
   *
   * @param on whether to use the short lease; the default is {@code false}
   * @return a copy with this setting
   */
  public MonolockLockProvider shortLease(boolean on) {
    return new MonolockLockProvider(settings.withShortLease(on), keyPrefix, environment);
  }

  /**
   * Locks a job unless it is locked. The lock is not reentrant.
   *
   * <p>The call waits for an unavailable store for the locker's {@code waitForStore}, or one minute
   * if that is zero. After such a delay, the job's limits count from the grant.
   *
   * @param configuration the job's name and limits
   * @return the lock, or empty if the job is locked or is known to have run during the delay
   * @throws LockStoreException if the store fails
   */
  @Override
  public Optional<SimpleLock> lock(LockConfiguration configuration) {
    String key = keyPrefix + ":" + environment + ":" + configuration.getName();
    return settings.withAcceptedLease(
        accepted -> new JobTrigger(accepted, key, configuration).lock());
  }
}
