// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.docs

import io.monolock.LockActivity
import io.monolock.ReactiveLocker
import io.monolock.spring.Disconnects
import io.monolock.spring.Step
import io.monolock.spring.Step.eventually
import io.monolock.spring.WebApp
import io.monolock.spring.docs.payment.Snippets.Receipt
import io.monolock.test.RedisServer
import kotlinx.coroutines.reactor.awaitSingle
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.AfterAll
import org.junit.jupiter.api.TestInstance
import org.junit.jupiter.params.ParameterizedTest
import org.junit.jupiter.params.provider.ValueSource
import org.springframework.boot.autoconfigure.EnableAutoConfiguration
import org.springframework.context.annotation.Import
import org.springframework.web.bind.annotation.GetMapping
import org.springframework.web.bind.annotation.PathVariable
import org.springframework.web.bind.annotation.RestController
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

  @RestController
  class Payments(
    private val locker: ReactiveLocker,
    private val ledger: Ledger,
    private val java: JavaExample,
  ) {
    private val kotlin = KotlinExample(locker) { ledger.apply(it).awaitSingle() }

    @GetMapping("/direct/{id}")
    fun direct(
      @PathVariable id: Long,
    ) = locker.withLock("order:$id", Duration.ofSeconds(30), ledger.apply(id))

    @GetMapping("/annotated/{id}")
    fun annotated(
      @PathVariable id: Long,
    ) = java.pay(id)

    @GetMapping("/kotlin/{id}")
    suspend fun suspending(
      @PathVariable id: Long,
    ) = kotlin.pay(id)
  }

  @EnableAutoConfiguration
  @Import(Ledger::class, JavaExample::class, Payments::class, Disconnects::class)
  class Application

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
    eventually().until { ledger.charges.size == orders.count() }

    app.bean(Disconnects::class.java).close(impatient)
    val retries = orders.map { app.request("/$form/$it") }
    eventually().until { waiters() == orders.count() || ledger.charges.size > orders.count() }
    ledger.reply.complete()

    assertThat(retries.map { socket -> socket.use { it.getInputStream().reader().readText() } })
      .allSatisfy { assertThat(it).contains("200 OK", "order") }
    assertThat(ledger.charges).containsExactlyInAnyOrderElementsOf(orders)
  }
}
