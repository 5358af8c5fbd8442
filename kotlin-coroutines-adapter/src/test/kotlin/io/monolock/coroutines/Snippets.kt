// SPDX-License-Identifier: Apache-2.0
package io.monolock.coroutines

import io.lettuce.core.RedisClient
import io.lettuce.core.RedisURI
import io.monolock.LockLostException
import io.monolock.ReactiveLocker
import io.monolock.coroutines.test.asReactorScheduler
import io.monolock.coroutines.test.virtualLocker
import io.monolock.memory.InMemoryLockStore
import io.monolock.reactor.CurrentLock
import io.monolock.reactor.LockOperators.locked
import io.monolock.reactor.ReentrantLocker
import io.monolock.redis.RedisLockStore
import io.monolock.test.RedisServer
import kotlinx.coroutines.ExperimentalCoroutinesApi
import kotlinx.coroutines.async
import kotlinx.coroutines.awaitAll
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.delay
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.flow.asFlow
import kotlinx.coroutines.flow.flowOf
import kotlinx.coroutines.flow.map
import kotlinx.coroutines.flow.onEach
import kotlinx.coroutines.flow.retry
import kotlinx.coroutines.flow.toList
import kotlinx.coroutines.launch
import kotlinx.coroutines.reactor.awaitSingle
import kotlinx.coroutines.reactor.mono
import kotlinx.coroutines.runBlocking
import kotlinx.coroutines.test.currentTime
import kotlinx.coroutines.test.runTest
import kotlinx.coroutines.withTimeout
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Test
import reactor.core.publisher.Mono
import java.util.concurrent.TimeUnit
import kotlin.test.assertFailsWith
import kotlin.time.Duration
import kotlin.time.Duration.Companion.milliseconds
import kotlin.time.Duration.Companion.seconds

/** Runs the examples of the manual and the KDoc. A test in core checks that the texts match. */
@OptIn(ExperimentalCoroutinesApi::class)
class Snippets(
  server: RedisServer,
) : RedisLockerFixture(server) {
  private val locker = lockerWithStoppedClock()
  private val reactive = locker.reactive
  private val rows = flowOf("1", "2")
  private val written = mutableListOf<Long>()

  private fun render(
    order: String,
    number: Long = 0,
  ): String = "$order, $number"

  private fun write(number: Long) {
    written += number
  }

  private fun reindex(item: String) = assertThat(item).isNotEmpty()

  @Test
  fun quickStartRunsBlockUnderLock() {
    reactive.inspect("loads the classes of a connection").block()
    val uri = RedisURI.create(server.uri())
    runBlocking<Unit> {
      val client = RedisClient.create()
      val locker = ReactiveLocker.create(RedisLockStore.create(client, uri)).suspending()

      val invoice = locker.withLock("order:42") { render("order:42") }

      locker.close()
      client.shutdown(0, 2, TimeUnit.SECONDS)
      assertThat(invoice).isEqualTo("order:42, 0")
    }
  }

  @Test
  fun multiKeyScopeReleasesAllKeys() =
    runBlocking<Unit> {
      locker.withLock(listOf("stock:7", "order:42"), ttl = 10.seconds) { lock ->
        launch { reindex("stock:7") }
        launch { reindex("order:42") }
        println("held for ${lock.remaining()}")
      }
      assertThat(keys()).isEmpty()
    }

  @Test
  fun perCallOptionsEnableFencing() =
    runBlocking<Unit> {
      val options = locker.options { fenced = true }
      val invoice =
        locker.withLock("order:42", options) { lock ->
          render("order:42", lock.fencingToken().asLong)
        }

      assertThat(invoice).doesNotEndWith(" 0")
    }

  @Test
  fun reactiveLockerOffersSuspendingWithLock() {
    val locker = reactive
    runBlocking<Unit> {
      val invoice = locker.withLock("order:42", 10.seconds) { render("order:42") }

      assertThat(invoice).isEqualTo("order:42, 0")
      assertThat(keys()).isEmpty()
    }
    val suspending = locker.suspending()

    assertThat(suspending.reactive).isSameAs(locker)
  }

  class Orders(
    private val locker: SuspendingLocker,
  ) {
    suspend fun pay(id: Long) = locker.withLock("order:$id") { render(id) }

    private suspend fun render(id: Long): String {
      delay(100.milliseconds)
      return "order:$id"
    }
  }

  @Test
  fun secondPaymentWaitsForFirst() =
    runTest {
      val orders = Orders(virtualLocker().suspending())

      val receipts = List(3) { async { orders.pay(42) } }.awaitAll()

      assertThat(receipts).hasSize(3)
      assertThat(currentTime).isGreaterThanOrEqualTo(300)
    }

  @Test
  fun lockersOnSharedStoreExcludeEachOther() =
    runTest {
      val store = InMemoryLockStore.create(testScheduler.asReactorScheduler())
      val here = virtualLocker(store).suspending()
      val there = virtualLocker(store).suspending()

      there.withLock("order:42") {
        assertThat(here.tryWithLock("order:42") { "paid" }).isNull()
      }
    }

  @Test
  fun serviceUsesInjectedLocker() =
    runBlocking<Unit> {
      assertThat(Orders(locker).pay(42)).isEqualTo("order:42")
    }

  @Test
  fun tryWithLockRunsBlockWhenKeyIsFree() =
    runBlocking<Unit> {
      var reports = 0
      val report = { reports++ }
      locker.tryWithLock("nightly-report") { report() } ?: println("Already running")

      assertThat(reports).isEqualTo(1)
    }

  @Test
  fun paymentIsChargedOnceIfCallerTimesOutAndRetries() =
    runTest {
      val store = InMemoryLockStore.create(testScheduler.asReactorScheduler())
      var charges = 0
      var paid = false

      suspend fun chargeIfUnpaid(id: Long): Long {
        if (!paid) {
          charges++
          delay(2.seconds)
          paid = true
        }
        return id
      }

      suspend fun pay(locker: SuspendingLocker): Long {
        val options = lockOptions(locker.reactive.defaults()) { finishOnCancel = true }
        val receipt = locker.withLock("order:42", options) { chargeIfUnpaid(42) }
        return receipt
      }

      launch { withTimeout(1.seconds) { pay(virtualLocker(store).suspending()) } }
      delay(1_500.milliseconds)

      assertThat(pay(virtualLocker(store).suspending())).isEqualTo(42)
      assertThat(charges).isOne()
    }

  @Test
  fun mutexRunsBlockAndReleasesKey() =
    runBlocking<Unit> {
      val mutex = locker.mutex("order:42")
      val invoice = mutex.withLock { render("order:42") }

      assertThat(invoice).isEqualTo("order:42, 0")
      assertThat(keys()).isEmpty()
    }

  @Test
  fun lockOptionsDslSetsOptions() {
    val options =
      lockOptions(ttl = 30.seconds) {
        waitAtMost = 2.seconds
        fenced = true
        metadata = "host-7"
      }
    val fenced = lockOptions(ttl = 30.seconds) { fenced = true }
    val noWait = lockOptions(from = locker.reactive.defaults()) { waitAtMost = Duration.ZERO }

    assertThat(options.fenced() && fenced.fenced()).isTrue()
    assertThat(noWait.waitAtMost()).isZero()
  }

  @Test
  fun manuallyManagedLockIsReleased() =
    runBlocking<Unit> {
      val lock = locker.acquire("report", ttl = 30.seconds) { fenced = true }
      try {
        write(lock.fencingToken().asLong)
      } finally {
        lock.releaseAndJoin()
      }

      assertThat(written).hasSize(1)
      assertThat(keys()).containsExactly("report:fence")
    }

  @Test
  fun secondTryAcquireReturnsNull() =
    runBlocking<Unit> {
      val lock = locker.tryAcquire("nightly", ttl = 30.seconds)

      assertThat(lock).isNotNull()
      assertThat(locker.tryAcquire("nightly", ttl = 30.seconds)).isNull()
    }

  @Test
  fun acquireAcceptsWaitAtMost() =
    runBlocking<Unit> {
      locker.withLock("warm-up") { }
      val lock = locker.acquire("report") { waitAtMost = 2.seconds }

      assertThat(lock.releaseAndJoin()).isTrue()
    }

  @Test
  fun flowIsCollectedUnderLock() =
    runBlocking<Unit> {
      val exported: Flow<String> = rows.withLock(locker, "export", 30.seconds)

      assertThat(exported.toList()).containsExactly("1", "2")
    }

  @Test
  fun retrySeesLossDuringUpstreamWork() =
    runBlocking<Unit> {
      val locker = locker()
      var isFirst = true
      val work =
        rows.onEach {
          if (isFirst) {
            isFirst = false
            reactive.forceRelease("export").awaitSingle()
            awaitCancellation()
          }
        }

      val retried = work.withLock(locker, "export", 3.seconds).retry { it is LockLostException }

      assertThat(retried.toList()).containsExactly("1", "2")
    }

  @Test
  fun heldLockIsVisibleInCalledFunctions() =
    runBlocking<Unit> {
      val fenced = lockOptions(30.seconds) { this.fenced = true }
      locker.withLock("order:42", fenced) {
        val token = HeldLock.current()?.fencingToken()

        assertThat(token).isNotNull()
        save()
      }
      mono { save() }.transformDeferred(locked(locker.reactive, "order:42", fenced)).awaitSingle()
      assertThat(written).hasSize(2)
      assertThat(keys()).hasSize(1)
    }

  private suspend fun save() {
    val lock = HeldLock.current() ?: error("save() requires a lock")
    write(lock.fencingToken().asLong)
  }

  @Test
  fun locksAreSharedWithReactorOperators() =
    runBlocking<Unit> {
      val debit = Mono.just("debited")
      locker.withLock("order:42") {
        val debited = CurrentLock.require("order:42").then(debit).awaitSingle()
        println(debited)
      }

      val options = lockOptions(ttl = 30.seconds)
      val checked =
        mono { HeldLock.require("order:42") }
          .transformDeferred(locked(locker.reactive, "order:42", options))

      assertThat(checked.awaitSingle().keys()).containsExactly("order:42")
    }

  @Test
  fun reentrantLockerAllowsNesting() =
    runBlocking<Unit> {
      val reentrant = ReentrantLocker.wrap(locker.reactive).suspending()
      reentrant.withLock("order:42") {
        reentrant.withLock("order:42") { render("order:42") }
      }

      assertThat(keys()).isEmpty()
    }
}
