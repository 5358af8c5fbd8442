// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.functions

import io.monolock.ReactiveLocker
import io.monolock.coroutines.SuspendingLocker
import io.monolock.reactor.ReentrantLocker
import io.monolock.spring.Locked
import io.monolock.test.RedisServer
import io.r2dbc.spi.ConnectionFactories
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.Job
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.delay
import kotlinx.coroutines.runBlocking
import kotlinx.coroutines.withContext
import kotlinx.coroutines.withTimeout
import org.assertj.core.api.Assertions.assertThat
import org.springframework.beans.factory.getBean
import org.springframework.boot.WebApplicationType
import org.springframework.boot.autoconfigure.EnableAutoConfiguration
import org.springframework.boot.builder.SpringApplicationBuilder
import org.springframework.cache.annotation.Cacheable
import org.springframework.cache.annotation.EnableCaching
import org.springframework.cache.concurrent.ConcurrentMapCacheManager
import org.springframework.context.annotation.Bean
import org.springframework.r2dbc.connection.R2dbcTransactionManager
import org.springframework.transaction.annotation.EnableTransactionManagement
import org.springframework.transaction.annotation.Transactional
import java.util.UUID
import kotlin.time.Duration.Companion.minutes

typealias Body = suspend () -> Unit

/** An application on its own Redis, whose functions run what the test passes in. */
class Shop(
  vararg beans: Class<*>,
) : AutoCloseable {
  @EnableAutoConfiguration
  @EnableCaching
  @EnableTransactionManagement
  class Infrastructure {
    @Bean
    fun transactions() =
      R2dbcTransactionManager(
        ConnectionFactories.get("r2dbc:h2:mem:///${UUID.randomUUID()}?options=DB_CLOSE_DELAY=-1"),
      )

    @Bean
    fun caches() = ConcurrentMapCacheManager()

    @Bean(defaultCandidate = false)
    fun reentrant(locker: ReactiveLocker): ReactiveLocker = ReentrantLocker.wrap(locker)
  }

  open class Orders {
    @Locked(keys = ["#p0"], finishOnCancel = [false])
    open suspend fun locked(
      key: String,
      body: Body,
    ) = body()

    @Locked(keys = ["#p0"], finishOnCancel = [true])
    open suspend fun finishing(
      key: String,
      body: Body,
    ) = body()

    @Locked(keys = ["#p0"], onBusy = Locked.OnBusy.SKIP, finishOnCancel = [false])
    open suspend fun skipping(
      key: String,
      body: Body,
    ) = body()

    @Locked(keys = ["#p0"], finishOnCancel = [false])
    @Transactional
    open suspend fun lockedTransaction(
      key: String,
      body: Body,
    ) = body()

    @Locked(keys = ["#p0"], finishOnCancel = [false])
    @Cacheable("orders", sync = true)
    open suspend fun cached(
      key: String,
      body: Body,
    ): String = key.also { body() }

    @Transactional
    open suspend fun transaction(body: Body) = body()

    open suspend fun proxied(body: Body) = body()

    @Locked(keys = ["#p0"], locker = "reentrant")
    open suspend fun reentering(key: String) = key
  }

  interface Port {
    @Locked(keys = ["#p0"], finishOnCancel = [false])
    suspend fun locked(
      key: String,
      body: Body,
    )
  }

  open class Adapter : Port {
    override suspend fun locked(
      key: String,
      body: Body,
    ) = body()
  }

  private val redis = RedisServer.start()
  val context =
    SpringApplicationBuilder(
      Infrastructure::class.java,
      Orders::class.java,
      Adapter::class.java,
      *beans,
    ).web(WebApplicationType.NONE)
      .properties(
        "spring.aop.proxy-target-class=false",
        "monolock.redis.url=${redis.uri()}",
        "monolock.ttl=5m",
        "monolock.wait-at-most=30s",
        "monolock.command-timeout=30s",
        "monolock.close-timeout=30s",
      ).run()
  val orders = context.getBean<Orders>()
  val port = context.getBean<Port>()
  val locker = context.getBean<SuspendingLocker>()

  init {
    // The first await reads a service file, which BlockHound forbids on a locker's thread.
    runBlocking { orders.proxied {} }
  }

  fun test(steps: suspend CoroutineScope.(key: String) -> Unit) =
    runBlocking { withTimeout(1.minutes) { steps(UUID.randomUUID().toString()) } }

  private suspend fun isLocked(key: String) =
    withContext(Dispatchers.IO) { redis.commandAsLong("EXISTS", key) == 1L }

  /** An early release has time to show itself; a slow machine cannot fail this check. */
  suspend fun assertStaysLocked(key: String) {
    delay(200)
    assertThat(isLocked(key)).describedAs("locked").isTrue()
  }

  suspend fun awaitFree(key: String) {
    while (isLocked(key)) {
      delay(5)
    }
  }

  override fun close() {
    context.close()
    redis.close()
  }
}

/** Work that goes on after its cancellation until the test lets it end. */
class SlowToStop(
  private val cleanup: Body = {},
) {
  val started = Job()
  val cleanedUp = Job()
  val mayEnd = Job()

  suspend fun run() {
    try {
      started.complete()
      awaitCancellation()
    } finally {
      withContext(NonCancellable) {
        cleanup()
        cleanedUp.complete()
        withTimeout(1.minutes) { mayEnd.join() }
      }
    }
  }
}
