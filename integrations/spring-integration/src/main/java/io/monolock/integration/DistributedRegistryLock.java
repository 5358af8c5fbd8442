// SPDX-License-Identifier: Apache-2.0
package io.monolock.integration;

import io.monolock.LockOptions;
import io.monolock.blocking.BlockingLocker;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import org.springframework.integration.support.locks.DistributedLock;

/** Adds the per-call TTL of Spring Integration 7. This class cannot be loaded on version 6.5. */
// Forwards lock and unlock separately, so pairing them is up to the caller.
@SuppressWarnings("LockNotBeforeTry")
final class DistributedRegistryLock extends RegistryLock implements DistributedLock {

  private DistributedRegistryLock(BlockingLocker locker, String key, LockOptions options) {
    super(locker, key, options);
  }

  /** Returns the interface, so that verifying the caller does not load this class. */
  static Lock create(BlockingLocker locker, String key, LockOptions options) {
    return new DistributedRegistryLock(locker, key, options);
  }

  @Override
  public void lock(Duration ttl) {
    withFixedLease(ttl).lock();
  }

  @Override
  public boolean tryLock(Duration waitTime, Duration ttl) throws InterruptedException {
    return withFixedLease(ttl)
        .tryLock(TimeUnit.NANOSECONDS.convert(waitTime), TimeUnit.NANOSECONDS);
  }
}
