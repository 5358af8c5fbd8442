// SPDX-License-Identifier: Apache-2.0
package io.monolock.shedlock;

import io.monolock.ReactiveLocker;
import net.javacrumbs.shedlock.core.LockProvider;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnSingleCandidate;
import org.springframework.context.annotation.Bean;

/**
 * Provides a {@link MonolockLockProvider} for the environment {@code default}, unless the
 * application has a {@code LockProvider}.
 */
@AutoConfiguration(afterName = "io.monolock.spring.MonolockAutoConfiguration")
@ConditionalOnClass(LockProvider.class)
@ConditionalOnSingleCandidate(ReactiveLocker.class)
public final class LockProviderAutoConfiguration {

  /** Created by Spring. */
  LockProviderAutoConfiguration() {}

  @Bean
  @ConditionalOnMissingBean(LockProvider.class)
  MonolockLockProvider monolockLockProvider(ReactiveLocker locker) {
    return new MonolockLockProvider(locker, "default");
  }
}
