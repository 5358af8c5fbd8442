// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.coroutines;

import io.monolock.ReactiveLocker;
import io.monolock.coroutines.SuspendingLocker;
import io.monolock.coroutines.SuspendingLockerKt;
import io.monolock.spring.MonolockAutoConfiguration;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnSingleCandidate;
import org.springframework.context.annotation.Bean;

/**
 * Provides a {@link SuspendingLocker} if {@code monolock-kotlin-coroutines-adapter} is on the class
 * path and there is a single or primary {@link ReactiveLocker}.
 */
@AutoConfiguration(after = MonolockAutoConfiguration.class)
@ConditionalOnClass(
    name = {"io.monolock.coroutines.SuspendingLocker", "kotlin.coroutines.Continuation"})
@ConditionalOnSingleCandidate(ReactiveLocker.class)
public final class CoroutinesAutoConfiguration {

  /** Created by Spring. */
  CoroutinesAutoConfiguration() {}

  @Bean
  @ConditionalOnMissingBean
  SuspendingLocker monolockSuspendingLocker(ReactiveLocker locker) {
    return SuspendingLockerKt.suspending(locker);
  }
}
