// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks

import io.monolock.LockNotAcquiredException
import io.monolock.ReactiveLocker
import io.monolock.coroutines.KeyMutex
import io.monolock.coroutines.suspending
import io.monolock.spring.Locked
import kotlinx.coroutines.coroutineScope
import kotlinx.coroutines.delay
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.flow.map
import kotlinx.coroutines.flow.onEach
import kotlinx.coroutines.launch
import kotlinx.coroutines.runBlocking
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Test
import org.junit.jupiter.api.extension.ExtendWith
import org.springframework.boot.test.system.CapturedOutput
import org.springframework.boot.test.system.OutputCaptureExtension
import reactor.core.publisher.Mono

/** The refusal of calls on `this`, for the code that Kotlin generates. */
@ExtendWith(OutputCaptureExtension::class)
class KotlinSelfCallsTest {
  @JvmInline
  value class OrderId(
    val value: Long,
  )

  open class Jobs {
    open suspend fun suspending() {
      delay(1)
      afterSuspension()
      withSuspendingArgument(load())
      helper()
    }

    open fun blocking() = runBlocking { launch { inCoroutine() } }

    open fun reactive(ids: Mono<Long>) = ids.flatMap(::referenced).flatMap { inLambda(it) }

    open fun flowing(ids: Flow<Long>) = ids.onEach(::suspendingReferenced).map { inFlow(it) }

    open fun defaults() = apply { withDefault(OrderId(1)) }

    open fun nested(): Runnable =
      object : Runnable {
        override fun run() =
          runBlocking {
            step()
            load()
            Unit
          }

        fun step() = Unit
      }

    private suspend fun load(): Long = 1L.also { delay(it) }

    private suspend fun helper() = coroutineScope { launch { nestedHelper() } }

    private suspend fun nestedHelper() = inHelper()

    @Locked(key = "k")
    open suspend fun afterSuspension() = delay(1)

    @Locked(key = "k")
    open suspend fun withSuspendingArgument(id: Long) = delay(id)

    @Locked(key = "k")
    open suspend fun inHelper() = delay(1)

    @Locked(key = "k")
    open suspend fun inCoroutine() = delay(1)

    @Locked(key = "k")
    open suspend fun suspendingReferenced(id: Long) = delay(id)

    @Locked(key = "k")
    open suspend fun inFlow(id: Long) = id

    @Locked(key = "k")
    open fun referenced(id: Long): Mono<Long> = Mono.just(id)

    @Locked(key = "k")
    open fun inLambda(id: Long): Mono<Long> = Mono.just(id)

    @Locked(key = "k")
    open fun withDefault(
      id: OrderId,
      count: Int = 1,
    ) = Unit
  }

  @Test
  fun callsInSuspendFunctionsAndLambdasAreFound(output: CapturedOutput) {
    assertThat(Startups.selfCalls(Jobs::class.java, output))
      .containsExactlyInAnyOrder(
        "afterSuspension: Jobs.suspending()",
        "withSuspendingArgument: Jobs.suspending()",
        "inHelper: Jobs.suspending() via Jobs.helper() via Jobs.nestedHelper()",
        "inCoroutine: Jobs.blocking()",
        "referenced: Jobs.reactive()",
        "inLambda: Jobs.reactive()",
        "suspendingReferenced: Jobs.flowing()",
        "inFlow: Jobs.flowing()",
        "withDefault: Jobs.defaults()",
      )
  }

  open class Orders {
    @Locked(keys = ["'order:' + #id"])
    open suspend fun accept(id: Long) {
      delay(1)
      reserve(id)
    }

    @Locked(keys = ["'item:' + #id"])
    open suspend fun reserve(id: Long) = delay(id)
  }

  @Test
  fun callUnderAnotherKeyIsFound(output: CapturedOutput) {
    assertThat(Startups.selfCalls(Orders::class.java, output))
      .containsExactly("reserve: Orders.accept() (accept locks another key)")
  }

  interface Handler<T> {
    suspend fun handle(item: T)

    @Locked(key = "k")
    fun inherited(count: Int = 1) = Unit
  }

  open class Correct : Handler<OrderId> {
    lateinit var proxy: Correct
    lateinit var locker: ReactiveLocker
    lateinit var mutex: KeyMutex

    @Locked(key = "k", fallback = "busy")
    override suspend fun handle(item: OrderId) {
      delay(1)
      coroutineScope { launch { helper() } }
    }

    open suspend fun busy(busy: LockNotAcquiredException) = helper()

    private suspend fun helper() {
      pay()
      delay(1)
    }

    @Locked(key = "k")
    open suspend fun pay(amount: Long = 1) {
      delay(amount)
      delay(amount)
    }

    open suspend fun throughProxy(others: Flow<Correct>) {
      delay(1)
      proxy.pay(1L.also { delay(it) })
      coroutineScope { launch { proxy.pay() } }
      others.onEach { it.pay(hashCode().toLong()) }.collect(proxy::other)
    }

    @Locked(key = "other")
    open suspend fun other(other: Correct) = Unit

    open suspend fun withLockInCode() = locker.suspending().withLock("k") { pay() }

    open suspend fun withMutex() = mutex.withLock { pay() }
  }

  @Test
  fun bridgesStubsAndOtherReceiversStart(output: CapturedOutput) {
    assertThat(Startups.selfCalls(Correct::class.java, output)).isEmpty()
  }
}
