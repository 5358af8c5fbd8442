// SPDX-License-Identifier: Apache-2.0
package io.monolock.integration;

import io.monolock.ReactiveLocker;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnSingleCandidate;
import org.springframework.context.annotation.Bean;
import org.springframework.integration.support.locks.LockRegistry;

/**
 * Provides a {@link MonolockLockRegistry} with the registry key {@code integration}, unless the
 * application has a {@code LockRegistry}.
 */
@AutoConfiguration(afterName = "io.monolock.spring.MonolockAutoConfiguration")
@ConditionalOnClass(LockRegistry.class)
@ConditionalOnSingleCandidate(ReactiveLocker.class)
public final class LockRegistryAutoConfiguration {

  /** Created by Spring. */
  LockRegistryAutoConfiguration() {}

  @Bean
  @ConditionalOnMissingBean(LockRegistry.class)
  MonolockLockRegistry monolockLockRegistry(ReactiveLocker locker) {
    return new MonolockLockRegistry(locker, "integration");
  }
}
