// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.rollout;

import static io.monolock.migration.rollout.Jobs.trigger;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.blocking.BlockingLocker;
import io.monolock.integration.MonolockLockRegistry;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.util.Optional;
import java.util.concurrent.locks.Lock;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.provider.redis.spring.RedisLockProvider;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.integration.redis.util.RedisLockRegistry;
import org.springframework.integration.redis.util.RedisLockRegistry.RedisLockType;

/** Checks when the starter's beans share the keys of old instances. */
@Tag("thorough")
@ExtendWith(RedisExtension.class)
class AutoConfiguredKeysTest {

  @AutoClose private final Instances instances;

  AutoConfiguredKeysTest(RedisServer server) {
    this.instances = new Instances(server);
  }

  @ParameterizedTest
  @CsvSource({"default, '', true", "production, '', false", "default, job-lock:default:, false"})
  void providerExcludesOnlyTheDefaultEnvironmentWithoutAPrefix(
      String environment, String prefix, boolean excluded) {
    LockProvider old = new RedisLockProvider(instances.connectionFactory(), environment);
    assertThat(trigger(old, "report")).isPresent();

    application(prefix)
        .run(
            context -> {
              Optional<SimpleLock> lock = trigger(context.getBean(LockProvider.class), "report");
              assertThat(lock.isEmpty()).isEqualTo(excluded);
              lock.ifPresent(SimpleLock::unlock);
            });
  }

  @ParameterizedTest
  @CsvSource({"integration, '', true", "orders, '', false", "integration, integration:, false"})
  void registryExcludesOnlyTheDefaultRegistryKeyWithoutAPrefix(
      String registryKey, String prefix, boolean excluded) {
    RedisLockRegistry old = instances.redisLockRegistry(registryKey, RedisLockType.SPIN_LOCK);
    assertThat(old.obtain("42").tryLock()).isTrue();

    application(prefix)
        .run(
            context -> {
              Lock lock = context.getBean(MonolockLockRegistry.class).obtain("42");
              assertThat(lock.tryLock()).isNotEqualTo(excluded);
              if (!excluded) {
                lock.unlock();
              }
            });
  }

  @ParameterizedTest
  @CsvSource({"lock:, true", "'', false", "orders:, false"})
  void existingMonolockLocksExcludeOnlyWithAnUnchangedPrefix(String prefix, boolean excluded) {
    instances.monolock(store -> store.keyPrefix("lock:")).acquire("stock");

    application(prefix)
        .run(
            context ->
                assertThat(
                        context
                            .getBean(BlockingLocker.class)
                            .tryWithLock("stock", lock -> "ran")
                            .isEmpty())
                    .isEqualTo(excluded));
  }

  private ApplicationContextRunner application(String prefix) {
    return instances.application().withPropertyValues("monolock.key-prefix=" + prefix);
  }
}
