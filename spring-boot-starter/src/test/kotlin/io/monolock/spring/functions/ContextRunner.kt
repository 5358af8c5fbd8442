// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.functions

import io.monolock.ReactiveLocker
import io.monolock.memory.InMemoryLockStore
import io.monolock.spring.MonolockAutoConfiguration
import io.monolock.spring.aop.LockedAutoConfiguration
import org.springframework.boot.autoconfigure.AutoConfigurations
import org.springframework.boot.autoconfigure.aop.AopAutoConfiguration
import org.springframework.boot.test.context.runner.ApplicationContextRunner

/**
 * An application that supports `@Locked` and, unlike [Shop], needs no Redis. It uses no Java test
 * helper, because consumer projects compile this package alone.
 */
fun contextRunner(
  classProxy: Boolean,
  locker: ReactiveLocker = ReactiveLocker.builder(InMemoryLockStore.create()).build(),
): ApplicationContextRunner =
  ApplicationContextRunner()
    .withConfiguration(
      AutoConfigurations.of(
        AopAutoConfiguration::class.java,
        LockedAutoConfiguration::class.java,
        MonolockAutoConfiguration::class.java,
      ),
    ).withBean(ReactiveLocker::class.java, { locker })
    .withPropertyValues("spring.aop.proxy-target-class=$classProxy")
