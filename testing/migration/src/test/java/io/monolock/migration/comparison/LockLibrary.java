// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.comparison;

import static io.monolock.migration.comparison.Timing.LONG_LEASE;

import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.blocking.BlockingLocker;
import io.monolock.integration.MonolockLockRegistry;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.integration.redis.util.RedisLockRegistry;
import org.springframework.integration.support.locks.DistributedLock;
import org.springframework.integration.support.locks.LockRegistry;

/** A library of thread-owned locks, together with the adapter that replaces it. */
// The scenarios decide whether and when to unlock.
@SuppressWarnings("LockNotBeforeTry")
enum LockLibrary {
  REGISTRY {
    @Override
    LockInstance start(Deployment deployment, Duration lease) {
      int port = deployment.redis().port();
      if (deployment.usesMonolock()) {
        ReactiveLocker locker = deployment.locker(deployment.store(port), LockOptions.of(lease));
        LockRegistry<?> registry = new MonolockLockRegistry(locker, Deployment.KEY_PREFIX, lease);
        return new OnRegistry(registry, () -> locker.close().block());
      }
      LettuceConnectionFactory factory = deployment.connectionFactory(port);
      var registry = new RedisLockRegistry(factory, Deployment.KEY_PREFIX, lease);
      deployment.onClose(registry::destroy);
      return new OnRegistry(
          registry,
          () -> {
            registry.destroy();
            factory.destroy();
          });
    }
  },
  REDISSON {
    @Override
    LockInstance start(Deployment deployment, Duration lease) {
      int port = deployment.redis().port();
      if (deployment.usesMonolock()) {
        LockOptions defaults = LockOptions.of(lease).waitForStore(deployment.retryTime());
        return new OnBlockingLocker(
            BlockingLocker.of(deployment.locker(deployment.store(port), defaults)));
      }
      LockInstance instance = new OnRedisson(Clients.redisson(port, lease, deployment.retryTime()));
      deployment.onClose(instance::shutDown);
      return instance;
    }
  };

  /** Starts an instance whose {@code expireAfter} or watchdog timeout is the given lease. */
  abstract LockInstance start(Deployment deployment, Duration lease);

  /** Starts an instance and returns its first thread. */
  LockUser user(Deployment deployment, String name, Duration lease) {
    return new LockUser(deployment, start(deployment, lease), name);
  }

  LockUser user(Deployment deployment, String name) {
    return user(deployment, name, LONG_LEASE);
  }

  /** Starts an instance whose first thread holds the lock. */
  LockUser holder(Deployment deployment, Duration lease) throws Exception {
    LockUser holder = user(deployment, "holder", lease);
    holder.lock().expect("ok");
    return holder;
  }

  LockUser holder(Deployment deployment) throws Exception {
    return holder(deployment, LONG_LEASE);
  }

  /** Returns how the original reports the unlock of a lost lock. */
  String originalLoss() {
    return "holder unlock: "
        + (this == REGISTRY ? "ConcurrentModificationException" : "IllegalMonitorStateException");
  }

  /** Returns how the adapter reports the unlock of a lost lock. */
  String monolockLoss() {
    return this == REGISTRY ? originalLoss() : "holder unlock: LockLostException";
  }

  private record OnRegistry(LockRegistry<?> registry, Runnable shutdown) implements LockInstance {
    @Override
    public Lock obtain() {
      return registry.obtain(Deployment.LOCK_NAME);
    }

    @Override
    public void lockWithFixedLease(Duration lease) {
      ((DistributedLock) obtain()).lock(lease);
    }

    @Override
    public void shutDown() {
      shutdown.run();
    }
  }

  private record OnRedisson(RedissonClient client) implements LockInstance {
    @Override
    public RLock obtain() {
      return client.getLock(Deployment.KEY);
    }

    @Override
    public void lockWithFixedLease(Duration lease) {
      obtain().lock(lease.toMillis(), TimeUnit.MILLISECONDS);
    }

    @Override
    public boolean isHeldByCurrentThread() {
      return obtain().isHeldByCurrentThread();
    }

    @Override
    public void shutDown() {
      if (!client.isShuttingDown()) {
        client.shutdown();
      }
    }
  }

  private record OnBlockingLocker(BlockingLocker locker) implements LockInstance {
    @Override
    public Lock obtain() {
      return locker.asLock(Deployment.KEY);
    }

    @Override
    public void lockWithFixedLease(Duration lease) {
      locker
          .asLock(Deployment.KEY, locker.reactive().defaults().ttl(lease).autoRefresh(false))
          .lock();
    }

    @Override
    public boolean isHeldByCurrentThread() {
      return locker.isHeldByCurrentThread(obtain());
    }

    @Override
    public void shutDown() {
      locker.reactive().close().block();
    }
  }
}
