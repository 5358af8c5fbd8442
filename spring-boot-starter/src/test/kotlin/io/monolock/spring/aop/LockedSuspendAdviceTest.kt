// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop

import io.monolock.memory.InMemoryLockStore
import io.monolock.spring.Locked
import io.monolock.store.LockStore
import kotlinx.coroutines.delay
import kotlinx.coroutines.runBlocking
import org.aopalliance.intercept.MethodInterceptor
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Test
import org.springframework.aop.Advisor
import org.springframework.aop.support.DefaultPointcutAdvisor
import org.springframework.aop.support.NameMatchMethodPointcut
import org.springframework.beans.factory.config.BeanDefinition
import org.springframework.boot.test.context.assertj.AssertableApplicationContext
import org.springframework.cache.annotation.Cacheable
import org.springframework.cache.annotation.EnableCaching
import org.springframework.cache.concurrent.ConcurrentMapCacheManager
import org.springframework.context.annotation.Bean
import org.springframework.context.annotation.Configuration
import org.springframework.test.util.AopTestUtils
import java.util.concurrent.atomic.AtomicInteger

/** Locked suspend functions with other advice between the lock and the function. */
class LockedSuspendAdviceTest {
  private val runner =
    Runners
      .withLockedSupport()
      .withBean("store", LockStore::class.java, { InMemoryLockStore.create() })

  open class Prices {
    val calls = AtomicInteger()

    @Cacheable("prices")
    @Locked(keys = ["'price:' + #id"])
    open suspend fun price(id: Long): String {
      delay(1)
      return "price ${calls.incrementAndGet()}"
    }

    @Cacheable("nothing")
    @Locked(keys = ["'price:' + #id"])
    open suspend fun nothing(id: Long): String? {
      delay(1)
      calls.incrementAndGet()
      return null
    }
  }

  @Configuration(proxyBeanMethods = false)
  @EnableCaching
  open class Caching {
    @Bean
    open fun caches() = ConcurrentMapCacheManager()
  }

  @Test
  fun cachedValueAndCachedNullAreReturnedUnchanged() {
    runner
      .withUserConfiguration(Caching::class.java)
      .withBean(Prices::class.java)
      .run { context: AssertableApplicationContext ->
        assertThat(context).hasNotFailed()
        val prices = context.getBean(Prices::class.java)
        val target = AopTestUtils.getTargetObject<Prices>(prices)
        runBlocking {
          repeat(3) { assertThat(prices.price(42)).isEqualTo("price 1") }
          repeat(3) { assertThat(prices.nothing(42)).isNull() }
        }
        assertThat(target.calls).hasValue(2)
      }
  }

  open class Plain {
    @Locked(keys = ["'price:' + #id"])
    open suspend fun price(id: Long): String? = "of the function"
  }

  private fun advisorReturning(result: Any?): Advisor {
    val pointcut = NameMatchMethodPointcut()
    pointcut.addMethodName("price")
    return DefaultPointcutAdvisor(pointcut, MethodInterceptor { result })
  }

  @Test
  fun resultOfShortCircuitingAdviceIsReturned() {
    for (result in listOf("of the advice", null)) {
      runner
        .withBean(
          Advisor::class.java,
          { advisorReturning(result) },
          { it.role = BeanDefinition.ROLE_INFRASTRUCTURE },
        ).withBean(Plain::class.java)
        .run { context: AssertableApplicationContext ->
          assertThat(context).hasNotFailed()
          runBlocking {
            assertThat(context.getBean(Plain::class.java).price(42)).isEqualTo(result)
          }
        }
    }
  }
}
