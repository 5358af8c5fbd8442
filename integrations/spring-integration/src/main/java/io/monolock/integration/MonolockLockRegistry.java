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

/**
 * A Spring Integration lock registry that uses the keys of {@code RedisLockRegistry}.
 *
 * <p>Its locks behave like {@link BlockingLocker#asLock(String, LockOptions)}, with the exceptions
 * that Spring Integration's callers expect:
 *
 * <ul>
 *   <li>{@link CannotAcquireLockException} if the store fails or the locker is closed;
 *   <li>{@link IllegalStateException} if a thread unlocks a lock that it does not hold;
 *   <li>{@link ConcurrentModificationException} if it unlocks a lock that was lost.
 * </ul>
 *
 * <p>A {@code tryLock} that finds the thread's lock lost returns {@code false} and gives that lock
 * up, so that the next call can acquire it again. Instances are thread-safe.
 */
// The interface has a type parameter only from version 7, and naming it would fail on 6.5.
@SuppressWarnings({"rawtypes", "unchecked"})
public final class MonolockLockRegistry implements ExpirableLockRegistry {

  /** A leader holds its lock for as long as it runs. */
  private static final Duration LONGEST_HOLD = Duration.ofDays(365);

  private final BlockingLocker locker;
  private final HandledLosses losses = new HandledLosses();
  private final String prefix;
  private final LockOptions options;

  /**
   * Creates a registry with the locker's default options.
   *
   * @param locker the locker, whose key prefix comes before the registry key
   * @param registryKey the first part of each key, which is {@code <registryKey>:<lockKey>}
   * @throws IllegalArgumentException if the locker is null or the registry key is null or empty
   */
  public MonolockLockRegistry(ReactiveLocker locker, String registryKey) {
    this.locker = BlockingLocker.of(locker);
    if (registryKey == null || registryKey.isEmpty()) {
      throw new IllegalArgumentException(
          "registryKey must be a name such as 'orders', was "
              + (registryKey == null ? "null" : "empty"));
    }
    this.prefix = registryKey + ":";
    this.options =
        locker
            .defaults()
            .permits(1)
            .weight(1)
            .autoRefresh(true)
            .maxHold(LONGEST_HOLD)
            .holdAtLeast(Duration.ZERO);
  }

  /**
   * Returns the lock for a key.
   *
   * @param lockKey a string
   * @return a lock that is interchangeable with all others for this key and locker
   * @throws IllegalArgumentException if the key is not a string
   */
  @Override
  public Lock obtain(Object lockKey) {
    if (!(lockKey instanceof String key)) {
      throw new IllegalArgumentException(
          "lockKey must be a String, was "
              + (lockKey == null ? "null" : lockKey.getClass().getName()));
    }
    return new RegistryLock(locker.asLock(prefix + key, options), key, losses);
  }

  /**
   * Does nothing, because the registry keeps no unused locks.
   *
   * @param age ignored
   */
  @Override
  public void expireUnusedOlderThan(long age) {}
}
