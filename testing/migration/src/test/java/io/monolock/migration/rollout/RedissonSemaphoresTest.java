// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.rollout;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.LockOptions;
import io.monolock.blocking.BlockingLocker;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.redisson.api.RPermitExpirableSemaphore;
import org.redisson.api.RSemaphore;
import org.redisson.api.RedissonClient;
import org.redisson.client.RedisException;

/** Runs both Redisson semaphores beside Monolock permits. */
@Tag("thorough")
@ExtendWith(RedisExtension.class)
class RedissonSemaphoresTest {

  @AutoClose private final Instances instances;
  private final RedisServer server;
  private final RedissonClient redisson;
  private final BlockingLocker monolock;
  private final LockOptions twoPermits;

  RedissonSemaphoresTest(RedisServer server) {
    this.instances = new Instances(server);
    this.server = server;
    this.redisson = instances.redisson();
    this.monolock = instances.monolock();
    this.twoPermits = monolock.reactive().defaults().permits(2);
  }

  @Test
  void unusedRedissonSemaphoresKeepMonolockOutPermanently() {
    redisson.getSemaphore("plain").trySetPermits(2);
    redisson.getPermitExpirableSemaphore("expirable").trySetPermits(2);

    for (String key : List.of("plain", "expirable")) {
      assertThat(monolock.tryAcquire(key, twoPermits)).isEmpty();
      assertThat(server.commandAsString("GET", key)).isEqualTo("2");
      assertThat(instances.ttl(key)).isNegative();
    }
  }

  @Test
  void redissonSemaphoresThrowWhileMonolockHoldsAPermit() {
    monolock.acquire("render", twoPermits);
    RSemaphore plain = redisson.getSemaphore("render");
    RPermitExpirableSemaphore expirable = redisson.getPermitExpirableSemaphore("render");

    assertThat(plain.trySetPermits(2)).isFalse();
    assertThat(expirable.trySetPermits(2)).isFalse();
    assertThatThrownBy(plain::tryAcquire).isInstanceOf(RedisException.class);
    assertThatThrownBy(expirable::tryAcquire).isInstanceOf(RedisException.class);
  }

  @Test
  void drainPermitsOverwritesAMonolockSemaphore() {
    monolock.acquire("render", twoPermits);

    assertThatThrownBy(redisson.getSemaphore("render")::drainPermits)
        .isInstanceOf(RedisException.class);

    assertThat(monolock.tryAcquire("render", twoPermits)).isEmpty();
    assertThat(instances.ttl("render")).isNegative();
  }

  @Test
  void limitsOnDifferentKeysAddUp() {
    RSemaphore old = redisson.getSemaphore("render");
    old.trySetPermits(2);

    assertThat(old.tryAcquire(2)).isTrue();
    assertThat(monolock.tryAcquire("lock:render", twoPermits.weight(2))).isPresent();
  }
}
