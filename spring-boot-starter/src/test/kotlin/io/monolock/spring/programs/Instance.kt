// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.programs

import io.monolock.LockOptions
import io.monolock.ReactiveLocker
import io.monolock.coroutines.suspending
import io.monolock.reactor.ReentrantLocker
import io.monolock.spring.Locked
import io.monolock.spring.MonolockAutoConfiguration
import io.monolock.spring.aop.LockedAutoConfiguration
import io.monolock.spring.functions.Body
import io.monolock.store.LockStore
import org.springframework.beans.factory.getBean
import org.springframework.boot.autoconfigure.ImportAutoConfiguration
import org.springframework.boot.autoconfigure.aop.AopAutoConfiguration
import org.springframework.context.annotation.AnnotationConfigApplicationContext
import org.springframework.context.support.registerBean
import reactor.core.publisher.Mono
import java.time.Duration
import java.util.concurrent.CompletableFuture

/** An application with its own locker. Its time limits are far above the length of a program. */
class Instance(
  store: LockStore,
) : AutoCloseable {
  @ImportAutoConfiguration(
    AopAutoConfiguration::class,
    LockedAutoConfiguration::class,
    MonolockAutoConfiguration::class,
  )
  class Infrastructure

  open class Service {
    @Locked(keys = ["#p0"])
    open suspend fun locked(
      key: String,
      body: Body,
    ) = body()

    @Locked(keys = ["#p0"], shared = [true])
    open suspend fun reading(
      key: String,
      body: Body,
    ) = body()

    @Locked(keys = ["#p0"], onBusy = Locked.OnBusy.SKIP)
    open suspend fun skipping(
      key: String,
      body: Body,
    ) = body()

    @Locked(keys = ["#p0"], finishOnCancel = [true])
    open suspend fun finishing(
      key: String,
      body: Body,
    ) = body()

    open suspend fun proxied(body: Body) = body()

    @Locked(keys = ["#p0"])
    open fun mono(
      key: String,
      body: Mono<Long>,
    ): Mono<Long> = body

    @Locked(keys = ["#p0"])
    open fun future(
      key: String,
      body: Mono<Long>,
    ): CompletableFuture<*> = body.toFuture()

    @Locked(keys = ["#p0"])
    open fun blocking(
      key: String,
      body: Mono<Long>,
    ) {
      body.block()
    }
  }

  private val reactive =
    ReactiveLocker
      .builder(store)
      .defaults(LockOptions.of(Duration.ofMinutes(10)).waitAtMost(LONGEST_WAIT))
      .commandTimeout(LONGEST_WAIT)
      .closeTimeout(Duration.ofMinutes(5))
      .build()

  private val context =
    AnnotationConfigApplicationContext().apply {
      registerBean<ReactiveLocker>("locker") { reactive }
      register(Service::class.java, Infrastructure::class.java)
      refresh()
    }

  val service = context.getBean<Service>()
  val locker = reactive.suspending()
  val reentrant = ReentrantLocker.wrap(reactive).suspending()

  override fun close() {
    context.close()
    reactive.close().block(LONGEST_WAIT)
  }

  companion object {
    val LONGEST_WAIT: Duration = Duration.ofSeconds(20)
  }
}
