// SPDX-License-Identifier: Apache-2.0
package org.example.ledger

import io.monolock.spring.MonolockAutoConfiguration
import io.monolock.spring.aop.LockedAutoConfiguration
import io.monolock.test.RedisServer
import org.springframework.boot.autoconfigure.AutoConfigurations
import org.springframework.boot.autoconfigure.aop.AopAutoConfiguration
import org.springframework.boot.test.context.runner.ApplicationContextRunner
import org.springframework.context.ApplicationContext

/** Runs a test in a context with the given beans, after its Redis server has been killed. */
fun duringOutage(
  vararg beans: Class<*>,
  test: ApplicationContext.() -> Unit,
) {
  RedisServer.start().use { redis ->
    ApplicationContextRunner()
      .withConfiguration(
        AutoConfigurations.of(
          AopAutoConfiguration::class.java,
          LockedAutoConfiguration::class.java,
          MonolockAutoConfiguration::class.java,
        ),
      ).withUserConfiguration(*beans)
      .withPropertyValues("monolock.redis.url=${redis.uri()}", "monolock.wait-at-most=0s")
      .run { context ->
        redis.kill()
        context.test()
      }
  }
}
