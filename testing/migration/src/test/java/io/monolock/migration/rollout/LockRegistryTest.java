// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.rollout;

import static io.monolock.migration.rollout.Instances.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.blocking.BlockingLocker;
import io.monolock.integration.MonolockLockRegistry;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.ConcurrentModificationException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.integration.redis.util.RedisLockRegistry.RedisLockType;

/** Runs Monolock beside both lock types of RedisLockRegistry. */
@Tag("thorough")
@ExtendWith(RedisExtension.class)
class LockRegistryTest {

  @AutoClose private final Instances instances;
  private final BlockingLocker monolock;
  private final Lock next;

  LockRegistryTest(RedisServer server) {
    this.instances = new Instances(server);
    this.monolock = instances.monolock();
    this.next = new MonolockLockRegistry(monolock.reactive(), "orders").obtain("42");
  }

  private Lock oldLock(RedisLockType type) {
    return instances.redisLockRegistry("orders", type).obtain("42");
  }

  @ParameterizedTest
  @EnumSource
  void newWaiterAcquiresAfterAnOldInstanceUnlocks(RedisLockType type) throws Exception {
    Lock old = oldLock(type);
    assertThat(old.tryLock()).isTrue();
    Future<Boolean> waiter = instances.startWaiter("pttl", () -> next.tryLock(1, TimeUnit.MINUTES));
    assertThat(waiter).isNotDone();

    old.unlock();

    assertThat(waiter.get()).isTrue();
  }

  @Test
  void spinLockWaiterAcquiresAfterANewInstanceUnlocks() throws Exception {
    Lock old = oldLock(RedisLockType.SPIN_LOCK);
    assertThat(next.tryLock()).isTrue();
    Future<Boolean> waiter = instances.startWaiter("get", () -> old.tryLock(1, TimeUnit.HOURS));

    next.unlock();

    assertThat(waiter.get(1, TimeUnit.MINUTES)).isTrue();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void pubSubWaiterMissesTheUnlockOfMonolockAndOfSpinLock(boolean heldByMonolock) {
    Lock holder = heldByMonolock ? next : oldLock(RedisLockType.SPIN_LOCK);
    Lock old = oldLock(RedisLockType.PUB_SUB_LOCK);
    assertThat(holder.tryLock()).isTrue();
    Future<Boolean> waiter = instances.startWaiter("get", () -> old.tryLock(1, TimeUnit.HOURS));

    holder.unlock();

    instances.awaitFree("orders:42");
    eventually().during(Duration.ofMillis(500)).until(() -> !waiter.isDone());
    waiter.cancel(true);
  }

  @ParameterizedTest
  @EnumSource
  void lateUnlockLeavesTheNewLockIntact(RedisLockType type) {
    Lock old = oldLock(type);
    assertThat(old.tryLock()).isTrue();
    instances.expire("orders:42");
    assertThat(next.tryLock()).isTrue();

    assertThatThrownBy(old::unlock).isInstanceOf(ConcurrentModificationException.class);

    assertThat(old.tryLock()).isFalse();
  }

  @Test
  void fullKeyExcludesBothRegistries() {
    Lock old = oldLock(RedisLockType.SPIN_LOCK);
    assertThat(old.tryLock()).isTrue();
    assertThat(monolock.tryWithLock("orders:42", lock -> "ran")).isEmpty();
    old.unlock();

    assertThat(monolock.tryWithLock("orders:42", lock -> old.tryLock() || next.tryLock()))
        .contains(false);
  }
}
