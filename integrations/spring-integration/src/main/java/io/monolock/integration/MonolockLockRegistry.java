// SPDX-License-Identifier: Apache-2.0
package io.monolock.integration;

import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.blocking.BlockingLocker;
import java.time.Duration;
import java.util.ConcurrentModificationException;
import java.util.concurrent.locks.Lock;
import org.springframework.dao.CannotAcquireLockException;
import org.springframework.integration.support.locks.ExpirableLockRegistry;
import org.springframework.util.ClassUtils;

/**
 * A Spring Integration lock registry that uses the keys of {@code RedisLockRegistry}.
 *
 * <p>Its locks behave like {@link BlockingLocker#asLock(String, LockOptions)}, with the exceptions
 * that Spring Integration's callers expect:
 *
 * <ul>
 *   <li>{@link CannotAcquireLockException} if the store fails or the locker is closed;
 *   <li>{@link IllegalStateException} if a thread unlocks a lock that it does not hold;
 *   <li>{@link ConcurrentModificationException} if it unlocks a lock that was lost;
 *   <li>{@link org.springframework.dao.DataAccessResourceFailureException} if an outage keeps
 *       {@code unlock} from finding that out.
 * </ul>
 *
 * <p>A {@code tryLock} that finds the thread's lock lost returns {@code false} and gives that lock
 * up, so that the next call can acquire it again. Calls wait for an unavailable store for the
 * locker's {@code waitForStore}, or one minute if that is zero. Instances are thread-safe.
 *
 * <p>Locks are refreshed for up to a year, regardless of the locker's {@code maxHold}, so the
 * registry does not implement {@code RenewableLockRegistry}. Locking blocks, and is rejected on
 * event loops and other non-blocking threads.
 *
 * <p>On Spring Integration 7, the locks implement {@code DistributedLock}, and a per-call TTL is a
 * fixed lease. Unlock such a lock even after it has expired, because other local threads wait for
 * that. The registry is a raw {@code ExpirableLockRegistry}, so inject it as {@code
 * LockRegistry<DistributedLock>} to call {@code executeLocked}.
 *
 * <h2>Differences from RedisLockRegistry</h2>
 *
 * <p>The differences that {@code asLock} describes apply too.
 *
 * <ul>
 *   <li>A lock without a per-call TTL is refreshed beyond {@code expireAfter} without a renewal
 *       scheduler.
 *   <li>A holder whose {@code tryLock} finds its key taken no longer excludes local threads.
 *   <li>In an outage, calls wait as described above instead of failing after the Redis timeout.
 *   <li>After shutdown, {@code unlock()} throws {@code ConcurrentModificationException} instead of
 *       {@code RejectedExecutionException}.
 * </ul>
 */
// The interface has a type parameter only from version 7, and naming it would fail on 6.5.
@SuppressWarnings({"rawtypes", "unchecked"})
public final class MonolockLockRegistry implements ExpirableLockRegistry {

  /** A leader holds its lock for as long as it runs. */
  private static final Duration LONGEST_HOLD = Duration.ofDays(365);

  /** The default of {@code RedisLockRegistry}, whose locks survive an outage of that length. */
  private static final Duration DEFAULT_EXPIRY = Duration.ofSeconds(60);

  /** The TTL of a locker that has none configured. */
  private static final Duration BUILT_IN_TTL = Duration.ofSeconds(30);

  /** Lettuce's default command timeout, for which {@code RedisLockRegistry} waits. */
  private static final Duration DEFAULT_WAIT_FOR_STORE = Duration.ofSeconds(60);

  private static final boolean HAS_DISTRIBUTED_LOCK =
      ClassUtils.isPresent(
          "org.springframework.integration.support.locks.DistributedLock",
          MonolockLockRegistry.class.getClassLoader());

  private final BlockingLocker locker;
  private final String prefix;
  private final LockOptions options;

  /**
   * Creates a registry with the locker's default options. A TTL of 30 seconds, the built-in value,
   * is raised to the 60 seconds of {@code RedisLockRegistry}, if the store allows it.
   *
   * @param locker the locker, whose key prefix comes before the registry key
   * @param registryKey the first part of each key, which is {@code <registryKey>:<lockKey>}
   * @throws IllegalArgumentException if the locker is null or the registry key is null or empty
   */
  public MonolockLockRegistry(ReactiveLocker locker, String registryKey) {
    this(locker, registryKey, defaultExpiry(BlockingLocker.of(locker).reactive()));
  }

  /**
   * Creates a registry with a TTL and the locker's other default options.
   *
   * @param locker the locker, whose key prefix comes before the registry key
   * @param registryKey the first part of each key, which is {@code <registryKey>:<lockKey>}
   * @param expireAfter how long a lock lasts without a refresh, 10 ms to 365 days
   * @throws IllegalArgumentException if an argument is null, empty or out of range
   */
  public MonolockLockRegistry(ReactiveLocker locker, String registryKey, Duration expireAfter) {
    this.locker = BlockingLocker.of(locker);
    if (registryKey == null || registryKey.isEmpty()) {
      throw new IllegalArgumentException(
          "registryKey must be a name such as 'orders', was "
              + (registryKey == null ? "null" : "empty"));
    }
    this.prefix = registryKey + ":";
    Duration waitForStore = locker.defaults().waitForStore();
    this.options =
        locker
            .defaults()
            .ttl(expireAfter)
            .waitForStore(waitForStore.isZero() ? DEFAULT_WAIT_FOR_STORE : waitForStore)
            .permits(1)
            .weight(1)
            .autoRefresh(true)
            .maxHold(LONGEST_HOLD)
            .holdAtLeast(Duration.ZERO)
            .holdUntilCommit(false);
  }

  private static Duration defaultExpiry(ReactiveLocker locker) {
    Duration ttl = locker.defaults().ttl();
    if (!ttl.equals(BUILT_IN_TTL)) {
      return ttl;
    }
    try {
      var unused = locker.tryAcquire("any", LockOptions.of(DEFAULT_EXPIRY)); // Only validates.
      return DEFAULT_EXPIRY;
    } catch (IllegalArgumentException tooLong) {
      return ttl;
    }
  }

  /**
   * Returns the lock for a key.
   *
   * @param lockKey a string
   * @return a lock that equals all others for this key and locker; on Spring Integration 7, a
   *     {@code DistributedLock} whose per-call TTL is not refreshed
   * @throws IllegalArgumentException if the key is not a string
   */
  @Override
  public Lock obtain(Object lockKey) {
    if (!(lockKey instanceof String key)) {
      throw new IllegalArgumentException(
          "lockKey must be a String, was "
              + (lockKey == null ? "null" : lockKey.getClass().getName()));
    }
    return HAS_DISTRIBUTED_LOCK
        ? DistributedRegistryLock.create(locker, prefix + key, options)
        : new RegistryLock(locker, prefix + key, options);
  }

  /**
   * Does nothing, because the registry keeps no unused locks.
   *
   * @param age ignored
   */
  @Override
  public void expireUnusedOlderThan(long age) {}
}
