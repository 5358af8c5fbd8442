// SPDX-License-Identifier: Apache-2.0
package io.monolock.integration;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.integration.support.locks.DefaultLockRegistry;
import org.springframework.integration.support.locks.LockRegistry;

class LockRegistryAutoConfigurationTest {

  private final ApplicationContextRunner withoutLocker =
      new ApplicationContextRunner()
          .withConfiguration(AutoConfigurations.of(LockRegistryAutoConfiguration.class));
  private final ApplicationContextRunner runner =
      withoutLocker.withBean(
          ReactiveLocker.class, () -> ReactiveLocker.create(InMemoryLockStore.create()));

  @Test
  void registryRequiresLockerAndSpringIntegration() {
    runner.run(context -> assertThat(context).hasSingleBean(MonolockLockRegistry.class));
    withoutLocker.run(context -> assertThat(context).doesNotHaveBean(MonolockLockRegistry.class));
    runner
        .withClassLoader(new FilteredClassLoader(LockRegistry.class))
        .run(context -> assertThat(context).doesNotHaveBean(MonolockLockRegistry.class));
  }

  @Test
  void customRegistryBeanReplacesDefault() {
    runner
        .withBean(LockRegistry.class, DefaultLockRegistry::new)
        .run(context -> assertThat(context).doesNotHaveBean(MonolockLockRegistry.class));
  }
}
