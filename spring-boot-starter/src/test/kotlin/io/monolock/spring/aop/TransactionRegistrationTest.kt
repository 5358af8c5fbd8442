// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop

import io.monolock.spring.Locked
import io.r2dbc.spi.ConnectionFactories
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Test
import org.springframework.context.annotation.Bean
import org.springframework.context.annotation.Lazy
import org.springframework.r2dbc.connection.R2dbcTransactionManager
import org.springframework.transaction.annotation.EnableTransactionManagement
import org.springframework.transaction.annotation.Transactional
import reactor.core.publisher.Mono
import java.util.concurrent.CompletableFuture
import java.util.concurrent.TimeUnit

class TransactionRegistrationTest {
  @Lazy
  open class Database {
    @Bean
    @Lazy
    open fun manager() = R2dbcTransactionManager(ConnectionFactories.get("r2dbc:h2:mem:///shop"))
  }

  @Lazy
  open class Payments {
    @Locked(key = "a")
    @Transactional
    open fun pay(): Mono<Int> = Mono.empty()

    @Locked(key = "a")
    open fun withoutTransaction(): Mono<Int> = Mono.empty()

    @Locked(key = "#{@missing.key}")
    open fun invalid() {}
  }

  /** Waits for a call on another thread while Spring holds its lock for creating singletons. */
  @Lazy
  @EnableTransactionManagement
  class WarmUp(
    payments: Payments,
  ) {
    init {
      CompletableFuture.runAsync { payments.withoutTransaction().block() }.get(1, TimeUnit.MINUTES)
    }
  }

  @Test
  fun lazyManagerIsCreatedOnlyByCallThatNeedsIt() {
    Runners
      .withLockedSupport()
      .withPropertyValues("monolock.store=memory")
      .withUserConfiguration(Database::class.java, Payments::class.java, WarmUp::class.java)
      .run {
        it.getBean(WarmUp::class.java)
        assertThat(it.beanFactory.containsSingleton("manager")).isFalse()

        it.getBean(Payments::class.java).pay().block()
        assertThat(it.beanFactory.containsSingleton("manager")).isTrue()
      }
  }
}
