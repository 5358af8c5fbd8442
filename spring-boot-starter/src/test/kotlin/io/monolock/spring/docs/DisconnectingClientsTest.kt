// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.docs

import io.monolock.LockActivity
import io.monolock.ReactiveLocker
import io.monolock.coroutines.suspending
import io.monolock.spring.Disconnects
import io.monolock.spring.Step
import io.monolock.spring.Step.eventually
import io.monolock.spring.WebApp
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
import java.util.concurrent.ConcurrentHashMap
import java.util.concurrent.ConcurrentLinkedQueue
import java.util.function.LongFunction

/** The README's forms, without options, under clients that disconnect and then retry. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class DisconnectingClientsTest {
  /** Like a remote gateway, it charges even if its caller leaves before the reply. */
  class Ledger : LongFunction<Mono<String>> {
    val charges = ConcurrentLinkedQueue<Long>()
    val paid: MutableSet<Long> = ConcurrentHashMap.newKeySet()

    @Volatile
    var reply = Step()

    override fun apply(order: Long): Mono<String> =
      Mono.defer {
        if (order in paid) {
          Mono.just("paid")
        } else {
          charges.add(order)
          reply.run().doOnNext { paid.add(order) }.thenReturn("paid")
        }
      }
  }

  @RestController
  class KotlinPayments(
    private val locker: ReactiveLocker,
    private val ledger: Ledger,
  ) {
    @GetMapping("/kotlin/{id}")
    suspend fun pay(
      @PathVariable id: Long,
    ) = locker.suspending().withLock("order:$id") { ledger.apply(id).awaitSingle() }
  }

  @EnableAutoConfiguration
  @Import(Ledger::class, JavaPayments::class, KotlinPayments::class, Disconnects::class)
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
      .allSatisfy { assertThat(it).contains("200 OK", "paid") }
    assertThat(ledger.charges).containsExactlyInAnyOrderElementsOf(orders)
  }
}
