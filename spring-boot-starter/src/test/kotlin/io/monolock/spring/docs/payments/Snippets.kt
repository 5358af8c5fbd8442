// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.docs.payments

import io.monolock.LockNotAcquiredException
import io.monolock.LockOptions
import io.monolock.ReactiveLocker
import io.monolock.coroutines.suspending
import io.monolock.spring.Locked
import io.monolock.spring.functions.Shop
import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.Job
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.launch
import kotlinx.coroutines.withTimeout
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Test
import org.springframework.beans.factory.getBean
import org.springframework.context.annotation.Bean
import org.springframework.http.HttpStatus
import org.springframework.r2dbc.connection.R2dbcTransactionManager
import org.springframework.r2dbc.core.DatabaseClient
import org.springframework.r2dbc.core.await
import org.springframework.r2dbc.core.awaitOneOrNull
import org.springframework.transaction.annotation.Transactional
import org.springframework.web.bind.annotation.PathVariable
import org.springframework.web.bind.annotation.PostMapping
import org.springframework.web.bind.annotation.RestController
import org.springframework.web.server.ResponseStatusException
import java.time.Duration
import java.util.concurrent.ConcurrentLinkedQueue
import kotlin.time.Duration.Companion.seconds

fun interface Gateway {
  suspend fun charge(
    order: Long,
    idempotencyKey: String,
  ): String
}

@RestController
open class Payments(
  private val gateway: Gateway,
  private val database: DatabaseClient,
) {
  @PostMapping("/orders/{id}/payment")
  @Locked(keys = ["'order:' + #id"], fallback = "busy")
  @Transactional
  open suspend fun pay(
    @PathVariable id: Long,
  ): String {
    val saved =
      database
        .sql("SELECT receipt FROM payments WHERE id = :id")
        .bind("id", id)
        .mapValue(String::class.java)
        .awaitOneOrNull()
    if (saved != null) return saved

    val receipt = withTimeout(20.seconds) { gateway.charge(id, "order-$id") }
    database
      .sql("INSERT INTO payments (id, receipt) VALUES (:id, :receipt)")
      .bind("id", id)
      .bind("receipt", receipt)
      .await()
    return receipt
  }

  private fun busy(e: LockNotAcquiredException): String =
    throw ResponseStatusException(HttpStatus.LOCKED, "The order is being paid", e)
}

/** The README's example. */
class Readme<T>(
  private val locker: ReactiveLocker,
  private val chargeIfUnpaid: suspend (Long) -> T,
) {
  suspend fun pay(id: Long) = locker.suspending().withLock("order:$id") { chargeIfUnpaid(id) }
}

/** Runs the Kotlin payment examples. */
class Snippets {
  class Backends : Gateway {
    val called = Job()
    val charges = ConcurrentLinkedQueue<String>()
    val receipt = CompletableDeferred<String>()

    override suspend fun charge(
      order: Long,
      idempotencyKey: String,
    ): String {
      charges.add(idempotencyKey)
      called.complete()
      return receipt.await()
    }

    @Bean
    fun database(manager: R2dbcTransactionManager) =
      DatabaseClient.create(manager.connectionFactory!!)
  }

  class WithoutWaiting {
    @Bean
    fun monolockLocker(builder: ReactiveLocker.Builder) =
      builder.defaults(LockOptions.of(Duration.ofMinutes(5)).waitAtMost(Duration.ZERO)).build()
  }

  @Test
  fun readmeExampleChargesUnderLockOfItsOrder() =
    Shop(Backends::class.java).use { shop ->
      val locker = shop.context.getBean<ReactiveLocker>()
      shop.test {
        val readme = Readme(locker) { locker.activity().flatMap { held -> held.keys() } }

        assertThat(readme.pay(42)).containsExactly("order:42")
      }
    }

  @Test
  fun busyOrderIsRejectedByFallback() =
    Shop(Backends::class.java, Payments::class.java, WithoutWaiting::class.java).use { shop ->
      shop.test {
        shop.locker.withLock("order:42") {
          val error = runCatching { shop.context.getBean<Payments>().pay(42) }.exceptionOrNull()

          assertThat(error).hasFieldOrPropertyWithValue("statusCode", HttpStatus.LOCKED)
        }
      }
    }

  @Test
  fun paymentCommitsUnderItsLockAfterCallerHasLeft() =
    Shop(Backends::class.java, Payments::class.java).use { shop ->
      val gateway = shop.context.getBean<Backends>()
      val database = shop.context.getBean<DatabaseClient>()
      shop.test {
        database.sql("CREATE TABLE payments (id BIGINT, receipt VARCHAR)").await()
        val caller = launch { shop.context.getBean<Payments>().pay(42) }
        gateway.called.join()

        caller.cancelAndJoin()
        shop.assertStaysLocked("order:42")
        gateway.receipt.complete("receipt")
        shop.awaitFree("order:42")

        assertThat(shop.context.getBean<Payments>().pay(42)).isEqualTo("receipt")
        assertThat(gateway.charges).containsExactly("order-42")
      }
    }
}
