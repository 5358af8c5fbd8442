// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.rollout;

import static io.monolock.migration.rollout.Instances.eventually;
import static io.monolock.migration.rollout.Jobs.trigger;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.ReactiveLocker;
import io.monolock.blocking.BlockingLocker;
import io.monolock.shedlock.MonolockLockProvider;
import io.monolock.spring.Locked;
import io.monolock.spring.Locked.OnBusy;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Instant;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.provider.redis.spring.RedisLockProvider;
import net.javacrumbs.shedlock.support.KeepAliveLockProvider;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.redisson.api.RedissonClient;

/** Runs the examples of docs/migration.md beside the original libraries. */
@Tag("thorough")
@ExtendWith(RedisExtension.class)
class Snippets {

  @AutoClose private final Instances instances;
  private final LockProvider old;

  Snippets(RedisServer server) {
    this.instances = new Instances(server);
    this.old = new RedisLockProvider(instances.connectionFactory());
  }

  static class Reports {
    @Locked(
        key = "job-lock:default:report",
        onBusy = OnBusy.SKIP,
        ttl = "1h",
        maxHold = "1h",
        holdAtLeast = "5m",
        waitForStore = "1m")
    public void writeReport() {
      write();
    }

    private void write() {}
  }

  @Test
  void oldInstanceSkipsAConvertedJobDuringHoldAtLeast() {
    instances
        .application()
        .withBean(Reports.class)
        .run(
            context -> {
              context.getBean(Reports.class).writeReport();

              eventually().until(() -> instances.ttl(Jobs.REPORT_KEY).toMinutes() <= 5);
              assertThat(trigger(old, "report")).isEmpty();
            });
  }

  @Test
  void keepAliveExtendsAJobBeyondLockAtMostFor() {
    ReactiveLocker locker = instances.monolock().reactive();
    ScheduledExecutorService executor = new FastExecutor();
    try {
      LockProvider provider =
          new KeepAliveLockProvider(new MonolockLockProvider(locker, "default"), executor);
      SimpleLock running = trigger(provider, "report").orElseThrow();
      Instant beyondLimit = Instant.now().plus(Instances.LEASE).plusMillis(300);

      eventually()
          .until(() -> Instant.now().plus(instances.ttl(Jobs.REPORT_KEY)).isAfter(beyondLimit));

      assertThat(trigger(old, "report")).isEmpty();
      running.unlock();
      instances.awaitFree(Jobs.REPORT_KEY);
    } finally {
      executor.shutdownNow();
    }
  }

  /** Shortens the period of KeepAliveLockProvider, which is at least 15 seconds. */
  private static final class FastExecutor extends ScheduledThreadPoolExecutor {
    FastExecutor() {
      super(1);
    }

    @Override
    public ScheduledFuture<?> schedule(Runnable task, long delay, TimeUnit unit) {
      return super.schedule(task, 100, TimeUnit.MILLISECONDS);
    }
  }

  @Test
  void firstDeployExcludesRedissonAndMonolockInstancesWithoutErrors() {
    RedissonClient redisson = instances.redisson();
    BlockingLocker blocking = instances.monolock();

    Lock oldLock = redisson.getLock("order:42");
    oldLock.lock();
    try {
      blocking.withLock("lock:order:42", lock -> render(42));
    } finally {
      oldLock.unlock();
    }
  }

  private String render(int id) {
    assertThat(instances.redisson().getLock("order:" + id).tryLock()).isFalse();
    assertThat(instances.monolock().asLock("lock:order:" + id).tryLock()).isFalse();
    return "invoice";
  }
}
