// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.docs

import io.monolock.LockActivity
import io.monolock.ReactiveLocker
import io.monolock.coroutines.suspending
import io.monolock.spring.Disconnects
import io.monolock.spring.Step
import io.monolock.spring.Step.eventually
import io.monolock.spring.WebApp
import io.monolock.spring.docs.payment.Snippets.Receipt
import io.monolock.test.RedisServer
import kotlinx.coroutines.reactor.awaitSingle
import kotlinx.coroutines.reactor.mono
import kotlinx.coroutines.runBlocking
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.AfterAll
import org.junit.jupiter.api.TestInstance
import org.junit.jupiter.params.ParameterizedTest
import org.junit.jupiter.params.provider.ValueSource
import org.springframework.boot.autoconfigure.EnableAutoConfiguration
import org.springframework.context.annotation.Bean
import org.springframework.context.annotation.Import
import org.springframework.web.reactive.function.server.ServerRequest
import org.springframework.web.reactive.function.server.buildAndAwait
import org.springframework.web.reactive.function.server.coRouter
import org.springframework.web.reactive.function.server.router
import reactor.core.publisher.Mono
import java.time.Duration
import java.util.concurrent.ConcurrentHashMap
import java.util.concurrent.ConcurrentLinkedQueue
import java.util.function.LongFunction
import io.monolock.spring.docs.payment.Snippets.Readme as JavaExample
import io.monolock.spring.docs.payments.Readme as KotlinExample

/** The README's forms, without options, under clients that disconnect and then retry. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class DisconnectingClientsTest {
  /** Like a remote gateway, it charges even if its caller leaves before the reply. */
  class Ledger : LongFunction<Mono<Receipt>> {
    val charges = ConcurrentLinkedQueue<Long>()
    val paid: MutableSet<Long> = ConcurrentHashMap.newKeySet()

    @Volatile
    var reply = Step()

    override fun apply(order: Long): Mono<Receipt> =
      Mono.defer {
        if (order in paid) {
          Mono.just(Receipt(order))
        } else {
          charges.add(order)
          reply.run().doOnNext { paid.add(order) }.thenReturn(Receipt(order))
        }
      }
  }

  /** Uses routers, because Kotlin's reflection for a controller blocks, which BlockHound forbids. */
  @EnableAutoConfiguration
  @Import(Ledger::class, JavaExample::class, Disconnects::class)
  class Application {
    private val ServerRequest.order get() = pathVariable("id").toLong()

    @Bean
    fun javaRoutes(
      locker: ReactiveLocker,
      ledger: Ledger,
      example: JavaExample,
    ) = router {
      GET("/annotated/{id}") { example.pay(it.order).then(ok().build()) }
      GET("/direct/{id}") {
        locker
          .withLock("order:${it.order}", Duration.ofSeconds(30), ledger.apply(it.order))
          .then(ok().build())
      }
    }

    @Bean
    fun kotlinRoutes(
      locker: ReactiveLocker,
      ledger: Ledger,
    ) = coRouter {
      val example = KotlinExample(locker) { ledger.apply(it).awaitSingle() }
      // The first await reads a service file, which BlockHound forbids on an event loop.
      runBlocking {
        mono { locker.suspending().withLock("first") { ok().buildAndAwait() } }.awaitSingle()
      }
      GET("/kotlin/{id}") {
        example.pay(it.order)
        ok().buildAndAwait()
      }
    }
  }

  private val redis = RedisServer.start()
  private val app = WebApp.start(Application::class.java, redis, "monolock.wait-at-most=60s")
  private val ledger = app.bean(Ledger::class.java)

  @AfterAll
  fun stop() = redis.use { app.close() }

  private fun waiters() =
    app.bean(ReactiveLocker::class.java).activity().count { it.state() != LockActivity.State.HELD }

  @ParameterizedTest
  @ValueSource(strings = ["direct", "annotated", "kotlin"])
  fun eachOrderIsChargedOnce(form: String) {
    ledger.charges.clear()
    ledger.paid.clear()
    ledger.reply = Step()
    val orders = 1L..20L
    val impatient = orders.map { app.request("/$form/$it") }
    eventually().untilAsserted { assertThat(ledger.charges).hasSameSizeAs(orders) }

    app.bean(Disconnects::class.java).close(impatient)
    val retries = orders.map { app.request("/$form/$it") }
    eventually().until { waiters() == orders.count() || ledger.charges.size > orders.count() }
    ledger.reply.complete()

    assertThat(retries.map { socket -> socket.use { it.getInputStream().reader().readText() } })
      .allSatisfy { assertThat(it).contains("200 OK") }
    assertThat(ledger.charges).containsExactlyInAnyOrderElementsOf(orders)
  }
}
