// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop

import io.monolock.LockNotAcquiredException
import io.monolock.ReactiveLocker
import io.monolock.memory.InMemoryLockStore
import io.monolock.reactor.CurrentLock
import io.monolock.spring.Locked
import io.monolock.store.LockStore
import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.async
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.delay
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.flow.flowOf
import kotlinx.coroutines.launch
import kotlinx.coroutines.reactor.ReactorContext
import kotlinx.coroutines.reactor.awaitSingle
import kotlinx.coroutines.runBlocking
import kotlinx.coroutines.withContext
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Test
import org.springframework.boot.test.context.assertj.AssertableApplicationContext
import org.springframework.test.util.AopTestUtils
import reactor.util.context.Context
import java.io.IOException
import java.time.Duration
import kotlin.coroutines.coroutineContext

/** A locked suspend function holds its lock while it runs. */
class LockedSuspendTest {
  private val runner =
    Runners
      .withLockedSupport()
      .withPropertyValues("monolock.wait-at-most=0s")
      .withBean("store", LockStore::class.java, { InMemoryLockStore.create() })

  open class SuspendOrders {
    val started = CompletableDeferred<Unit>()
    val outcome = CompletableDeferred<String>()
    val cancelled = CompletableDeferred<Unit>()

    @Locked(keys = ["'order:' + #id"], finishOnCancel = [false])
    open suspend fun pay(id: Long): String {
      started.complete(Unit)
      try {
        return outcome.await()
      } finally {
        cancelled.complete(Unit)
      }
    }

    @Locked(keys = ["'order:' + #id"], finishOnCancel = [true])
    open suspend fun payDespiteCancel(id: Long): String {
      started.complete(Unit)
      return withContext(NonCancellable) { outcome.await() }
    }

    @Locked(keys = ["'order:' + #id"])
    open suspend fun returningNull(id: Long): String? {
      delay(1)
      return null
    }

    @Locked(keys = ["'order:' + #id"])
    open suspend fun failing(id: Long): String {
      delay(1)
      throw IOException("no payment")
    }

    @Locked(keys = ["'order:' + #id"])
    open suspend fun current(id: Long): Set<String> = CurrentLock.get().awaitSingle().keys()

    @Locked(keys = ["'order:' + #id"])
    open suspend fun tenant(id: Long): String = coroutineContext[ReactorContext]!!.context["tenant"]
  }

  private fun withOrders(
    steps: suspend CoroutineScope.(SuspendOrders, SuspendOrders, suspend () -> Boolean) -> Unit,
  ) {
    runner.withBean(SuspendOrders::class.java).run { context: AssertableApplicationContext ->
      assertThat(context).hasNotFailed()
      val store = context.getBean(LockStore::class.java)
      val orders = context.getBean(SuspendOrders::class.java)
      val target = AopTestUtils.getTargetObject<SuspendOrders>(orders)
      runBlocking(Dispatchers.Default) {
        steps(orders, target) { store.inspect("order:42").hasElement().awaitSingle() }
      }
    }
  }

  private suspend fun await(condition: suspend () -> Boolean) {
    while (!condition()) {
      delay(5)
    }
  }

  @Test
  fun lockIsHeldWhileFunctionRuns() =
    withOrders { orders, target, isHeld ->
      val payment = async { orders.pay(42) }
      target.started.await()
      assertThat(isHeld()).isTrue()
      target.outcome.complete("paid")
      assertThat(payment.await()).isEqualTo("paid")
      assertThat(isHeld()).isFalse()
    }

  @Test
  fun secondCallFailsWhileLockIsHeld() =
    withOrders { orders, target, _ ->
      val payment = async { orders.pay(42) }
      target.started.await()
      val refused = runCatching { orders.pay(42) }.exceptionOrNull()
      assertThat(refused).isInstanceOf(LockNotAcquiredException::class.java)
      target.outcome.complete("paid")
      payment.await()
    }

  @Test
  fun cancellingCallerCancelsFunctionAndReleasesLock() =
    withOrders { orders, target, isHeld ->
      val payment = launch { orders.pay(42) }
      target.started.await()
      payment.cancelAndJoin()
      target.cancelled.await()
      await { !isHeld() }
    }

  @Test
  fun finishOnCancelKeepsLockUntilFunctionEnds() =
    withOrders { orders, target, isHeld ->
      val payment = launch { orders.payDespiteCancel(42) }
      target.started.await()
      payment.cancelAndJoin()
      delay(100)
      assertThat(isHeld()).isTrue()
      target.outcome.complete("paid")
      await { !isHeld() }
    }

  @Test
  fun nullResultIsReturned() =
    withOrders { orders, _, isHeld ->
      assertThat(orders.returningNull(42)).isNull()
      assertThat(isHeld()).isFalse()
    }

  @Test
  fun exceptionPropagatesAndReleasesLock() =
    withOrders { orders, _, isHeld ->
      val thrown = runCatching { orders.failing(42) }.exceptionOrNull()
      assertThat(thrown).isInstanceOf(IOException::class.java).hasMessage("no payment")
      assertThat(isHeld()).isFalse()
    }

  @Test
  fun functionSeesCallerReactorContext() =
    withOrders { orders, _, _ ->
      withContext(ReactorContext(Context.of("tenant", "acme"))) {
        assertThat(orders.tenant(42)).isEqualTo("acme")
      }
    }

  @Test
  fun currentLockIsAvailableInContext() =
    withOrders { orders, _, _ ->
      assertThat(orders.current(42)).containsExactly("order:42")
    }

  open class SkippedOrders {
    @Locked(keys = ["'order:' + #id"], onBusy = Locked.OnBusy.SKIP)
    open suspend fun pay(id: Long): String? = "paid"

    @Locked(keys = ["'order:' + #id"], onBusy = Locked.OnBusy.SKIP)
    open suspend fun ship(
      id: Long,
      shipped: CompletableDeferred<Unit>,
    ) {
      shipped.complete(Unit)
    }
  }

  @Test
  fun skippedFunctionReturnsNull() {
    runner.withBean(SkippedOrders::class.java).run { context: AssertableApplicationContext ->
      assertThat(context).hasNotFailed()
      val orders = context.getBean(SkippedOrders::class.java)
      val locker = context.getBean(ReactiveLocker::class.java)
      runBlocking {
        assertThat(orders.pay(42)).isEqualTo("paid")
        val lock = locker.acquire("order:42", Duration.ofSeconds(20)).awaitSingle()
        assertThat(orders.pay(42)).isNull()
        val shipped = CompletableDeferred<Unit>()
        orders.ship(42, shipped)
        assertThat(shipped.isCompleted).isFalse()
        lock.release().awaitSingle()
        orders.ship(42, shipped)
        assertThat(shipped.isCompleted).isTrue()
      }
    }
  }

  open class NeverNull {
    @Locked(keys = ["'order:' + #id"], onBusy = Locked.OnBusy.SKIP)
    open suspend fun pay(id: Long): String = "paid"
  }

  @Test
  fun skipWithNonNullResultFailsAtStartup() {
    assertThat(failureOf(NeverNull::class.java))
      .hasMessageContainingAll("pay(", "String", "never null")
  }

  open class ReturnsFlow {
    @Locked(keys = ["'order:' + #id"])
    open fun follow(id: Long): Flow<String> = flowOf("packed")
  }

  open class SuspendReturnsFlow {
    @Locked(keys = ["'order:' + #id"])
    open suspend fun follow(id: Long): Flow<String> = flowOf("packed")
  }

  class NotOpen {
    @Locked(keys = ["'order:' + #id"])
    suspend fun pay(id: Long): String = "paid"
  }

  private fun failureOf(type: Class<*>): Throwable {
    var failure: Throwable? = null
    runner.withBean(type).run { context: AssertableApplicationContext ->
      failure =
        generateSequence(context.startupFailure) { it.cause }
          .first { it.message.orEmpty().startsWith("@Locked on ") }
    }
    return failure!!
  }

  @Test
  fun flowResultFailsAtStartup() {
    for (type in listOf(ReturnsFlow::class.java, SuspendReturnsFlow::class.java)) {
      assertThat(failureOf(type)).hasMessageContainingAll("follow(", "Flow.withLock")
    }
  }

  @Test
  fun nonOpenFunctionFailsAtStartup() {
    assertThat(failureOf(NotOpen::class.java)).hasMessageContainingAll("pay(", "`open`")
  }
}
