// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.rollout;

import static io.monolock.migration.rollout.Instances.eventually;
import static io.monolock.migration.rollout.Jobs.assertExclusion;
import static io.monolock.migration.rollout.Jobs.job;
import static io.monolock.migration.rollout.Jobs.trigger;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.LockStoreException;
import io.monolock.shedlock.MonolockLockProvider;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.provider.redis.spring.ReactiveRedisLockProvider;
import net.javacrumbs.shedlock.provider.redis.spring.RedisLockProvider;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/** Runs MonolockLockProvider beside ShedLock's Redis providers. */
@Tag("thorough")
@ExtendWith(RedisExtension.class)
class ShedLockProviderTest {

  @AutoClose private final Instances instances;
  private final LettuceConnectionFactory factory;
  private final MonolockLockProvider next;

  ShedLockProviderTest(RedisServer server) {
    this.instances = new Instances(server);
    this.factory = instances.connectionFactory();
    this.next = new MonolockLockProvider(instances.monolock().reactive(), "default");
  }

  enum Original {
    DEFAULT,
    SAFE_UPDATE,
    REACTIVE
  }

  private LockProvider old(Original original) {
    return switch (original) {
      case DEFAULT -> new RedisLockProvider(factory);
      case SAFE_UPDATE -> new RedisLockProvider.Builder(factory).safeUpdate(true).build();
      case REACTIVE -> new ReactiveRedisLockProvider(factory);
    };
  }

  @ParameterizedTest
  @EnumSource(names = {"DEFAULT", "REACTIVE"})
  void safeUpdateCanBeDeployedBesideAnotherProvider(Original original) {
    assertExclusion(old(original), old(Original.SAFE_UPDATE));
  }

  @ParameterizedTest
  @EnumSource
  void shortLeaseExcludesOldInstances(Original original) {
    assertExclusion(old(original), next.shortLease(true));
  }

  @ParameterizedTest
  @EnumSource
  void lateUnlockDeletesTheNewLockWithoutSafeUpdate(Original original) {
    SimpleLock overrun = trigger(old(original), "report").orElseThrow();
    instances.expire(Jobs.REPORT_KEY);
    assertThat(trigger(next, "report")).isPresent();

    overrun.unlock();

    assertThat(trigger(old(original), "report").isEmpty())
        .isEqualTo(original == Original.SAFE_UPDATE);
  }

  @Test
  void jobLongerThanLockAtMostForRunsTwiceWithoutKeepAlive() {
    // On a slow machine, a lease this short can expire before it is granted.
    eventually()
        .ignoreException(LockStoreException.class)
        .until(() -> next.lock(job("report", Duration.ofMillis(500))).isPresent());

    eventually().until(() -> trigger(old(Original.DEFAULT), "report").isPresent());
  }

  @Test
  void customKeyPrefixMustBeRepeatedOnTheNewProvider() {
    LockProvider old = new RedisLockProvider(factory, "default", "shop");

    assertThat(trigger(old, "report")).isPresent();
    assertThat(trigger(next, "report")).isPresent();
    assertExclusion(old, next.keyPrefix("shop"));
  }
}
