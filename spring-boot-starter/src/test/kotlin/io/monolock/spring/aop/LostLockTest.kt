// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop

import io.monolock.LockLostException
import io.monolock.blocking.BlockingLock
import io.monolock.spring.Instances
import io.monolock.spring.Locked
import io.r2dbc.spi.ConnectionFactories
import kotlinx.coroutines.reactor.awaitSingle
import kotlinx.coroutines.runBlocking
import org.assertj.core.api.Assertions.assertThat
import org.assertj.core.api.Assertions.assertThatThrownBy
import org.assertj.core.api.Assertions.catchThrowable
import org.junit.jupiter.api.AfterAll
import org.junit.jupiter.api.Test
import org.junit.jupiter.api.TestInstance
import org.junit.jupiter.params.ParameterizedTest
import org.junit.jupiter.params.provider.EnumSource
import org.springframework.beans.factory.getBean
import org.springframework.context.annotation.Bean
import org.springframework.jdbc.datasource.DriverManagerDataSource
import org.springframework.jdbc.support.JdbcTransactionManager
import org.springframework.r2dbc.connection.R2dbcTransactionManager
import org.springframework.transaction.annotation.EnableTransactionManagement
import org.springframework.transaction.annotation.Transactional
import org.springframework.transaction.reactive.TransactionSynchronizationManager.forCurrentTransaction
import org.springframework.transaction.support.TransactionSynchronization
import org.springframework.transaction.support.TransactionSynchronizationManager
import reactor.core.publisher.Flux
import reactor.core.publisher.Mono
import reactor.core.scheduler.Schedulers
import java.time.Duration
import java.util.concurrent.CompletableFuture
import java.util.concurrent.CountDownLatch
import org.springframework.transaction.reactive.TransactionSynchronization as ReactiveCallback

/** A locked method whose key is deleted while it runs. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class LostLockTest {
  @EnableTransactionManagement
  open class Databases {
    @Bean
    open fun jdbc() = JdbcTransactionManager(DriverManagerDataSource("jdbc:h2:mem:"))

    @Bean
    open fun r2dbc() = R2dbcTransactionManager(ConnectionFactories.get("r2dbc:h2:mem:///losses"))
  }

  open class Orders {
    @Locked(key = "a")
    open fun single(work: Mono<String>) = work

    @Locked(key = "a")
    open fun stream(work: Mono<String>): Flux<String> = work.flux()

    @Locked(key = "a")
    @Suppress("UNCHECKED_CAST")
    open fun future(work: Mono<String>) = work.toFuture() as CompletableFuture<String>

    @Locked(key = "a")
    open suspend fun suspending(work: Mono<String>) = work.awaitSingle()

    @Locked(key = "a")
    open fun blocking(work: () -> String?) = work()

    @Locked(key = "a", interruptOnLoss = false)
    open fun uninterrupted(work: () -> String?) = work()

    @Locked(key = "a", holdUntilCommit = [false])
    open fun releasedBeforeCommit(work: () -> String?) = work()

    @Locked(key = "a")
    @Transactional("r2dbc")
    open fun lockedR2dbc(work: Mono<String>) = work

    @Transactional("r2dbc")
    open fun inR2dbc(work: Mono<String>) = work

    @Transactional("jdbc")
    open fun inJdbc(work: () -> String?) = work()
  }

  enum class Form(
    val call: Orders.(Mono<String>) -> String?,
  ) {
    MONO({ single(it).block() }),
    FLUX({ stream(it).blockLast() }),
    FUTURE({ Mono.fromFuture(future(it)).block() }),
    SUSPEND({ runBlocking { suspending(it) } }),
    BLOCKING({ blocking(it::block) }),
    OWN_TRANSACTION({ lockedR2dbc(it).block() }),
    CALLERS_R2DBC_TRANSACTION({ inR2dbc(single(it)).block() }),
    CALLERS_JDBC_TRANSACTION({ inJdbc { blocking(it::block) } }),
    RELEASED_BEFORE_COMMIT({ inJdbc { releasedBeforeCommit(it::block) } }),
  }

  private val instances = Instances()
  private val orders =
    instances
      .start({ it.register(Databases::class.java, Orders::class.java) }, "monolock.ttl=1h")
      .getBean<Orders>()
  private val deletion = Mono.fromCallable(::deleteKey).subscribeOn(Schedulers.boundedElastic())

  @AfterAll
  fun stop() = instances.close()

  private fun deleteKey() = instances.redis.commandAsLong("DEL", "a").toString()

  /** The extension finds the key missing, as the next refresh would. */
  private fun loseLock() =
    deleteKey().also {
      val lock = BlockingLock.current().orElseThrow().reactive()
      lock
        .extend(Duration.ofHours(1))
        .onErrorComplete()
        .toFuture()
        .join()
    }

  @ParameterizedTest
  @EnumSource
  fun lossThatOnlyReleaseFindsFailsCall(form: Form) {
    assertThatThrownBy { form.call(orders, deletion) }
      .isInstanceOf(LockLostException::class.java)
      .hasFieldOrPropertyWithValue("reason", LockLostException.Reason.TAKEN)
    assertThat(form.call(orders, Mono.just("kept"))).isEqualTo("kept")
  }

  @Test
  fun lossAfterCommitSkipsNoCallback() {
    var wasCalled = false
    val callback =
      object : TransactionSynchronization {
        override fun afterCommit() {
          wasCalled = true
        }
      }

    assertThatThrownBy {
      orders.inJdbc {
        orders.blocking(::deleteKey).also {
          TransactionSynchronizationManager.registerSynchronization(callback)
        }
      }
    }.isInstanceOf(LockLostException::class.java)

    assertThat(wasCalled).isTrue()
  }

  @Test
  fun lossAfterReactiveCommitSkipsNoCallback() {
    var outcome: Int? = null
    val callback =
      object : ReactiveCallback {
        override fun afterCompletion(status: Int) = Mono.fromRunnable<Void> { outcome = status }
      }
    val work =
      forCurrentTransaction().doOnNext { it.registerSynchronization(callback) }.then(deletion)

    assertThatThrownBy { orders.inR2dbc(orders.single(work)).block() }
      .isInstanceOf(LockLostException::class.java)

    assertThat(outcome).isEqualTo(ReactiveCallback.STATUS_COMMITTED)
  }

  @Test
  fun blockingMethodIsInterruptedUntilItEnds() {
    val failure =
      catchThrowable { orders.blocking { loseLock().also { CountDownLatch(1).await() } } }

    assertThat(failure).isInstanceOf(LockLostException::class.java)
    assertThat(failure.suppressed).hasAtLeastOneElementOfType(InterruptedException::class.java)
    assertThat(Thread.interrupted()).isFalse()
  }

  @Test
  fun attributeTurnsInterruptOff() {
    var hasFinished = false

    assertThatThrownBy {
      orders.uninterrupted {
        loseLock().also {
          Thread.sleep(200)
          hasFinished = true
        }
      }
    }.isInstanceOf(LockLostException::class.java)

    assertThat(hasFinished).isTrue()
  }
}
