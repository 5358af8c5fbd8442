// SPDX-License-Identifier: Apache-2.0
package io.monolock.coroutines

import io.lettuce.core.RedisClient
import io.lettuce.core.RedisURI
import io.monolock.LockLostException
import io.monolock.LockNotAcquiredException
import io.monolock.LockStoreException
import io.monolock.LockerClosedException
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
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.delay
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.flow.asFlow
import kotlinx.coroutines.flow.flowOf
import kotlinx.coroutines.flow.map
import kotlinx.coroutines.flow.toList
import kotlinx.coroutines.launch
import kotlinx.coroutines.reactor.awaitSingle
import kotlinx.coroutines.reactor.awaitSingleOrNull
import kotlinx.coroutines.reactor.mono
import kotlinx.coroutines.runBlocking
import kotlinx.coroutines.test.currentTime
import kotlinx.coroutines.test.runTest
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Test
import reactor.core.publisher.Mono
import java.util.concurrent.TimeUnit
import kotlin.test.assertFailsWith
import kotlin.time.Duration
import kotlin.time.Duration.Companion.days
import kotlin.time.Duration.Companion.milliseconds
import kotlin.time.Duration.Companion.minutes
import kotlin.time.Duration.Companion.seconds

/** Runs the examples of the manual and the KDoc. A test in core checks that the texts match. */
@OptIn(ExperimentalCoroutinesApi::class)
class Snippets(
  server: RedisServer,
) : RedisLockerFixture(server) {
  private val locker = locker()
  private val reactive = locker.reactive
  private val rows = flowOf("1", "2")
  private val written = mutableListOf<Long>()

  private fun charge(
    order: String,
    number: Long = 0,
  ): String = "$order, $number"

  private fun write(number: Long) {
    written += number
  }

  private fun reserve(item: String) = assertThat(item).isNotEmpty()

  @Test
  fun quickStartRunsBlockUnderLock() {
    val uri = RedisURI.create(server.uri())
    runBlocking<Unit> {
      val client = RedisClient.create()
      val locker = ReactiveLocker.create(RedisLockStore.create(client, uri)).suspending()

      val receipt = locker.withLock("order:42") { charge("order:42") }

      locker.reactive.close().awaitSingleOrNull()
      client.shutdown(0, 2, TimeUnit.SECONDS)
      assertThat(receipt).isEqualTo("order:42, 0")
    }
  }

  @Test
  fun multiKeyScopeReleasesAllKeys() =
    runBlocking<Unit> {
      locker.withLock(listOf("stock:7", "order:42"), ttl = 10.seconds) { lock ->
        launch { reserve("stock:7") }
        launch { reserve("order:42") }
        println("held for ${lock.remaining()}")
      }
      assertThat(keys()).isEmpty()
    }

  @Test
  fun perCallOptionsEnableFencing() =
    runBlocking<Unit> {
      val options = lockOptions(from = locker.reactive.defaults()) { fenced = true }
      val receipt =
        locker.withLock("order:42", options) { lock ->
          charge("order:42", lock.fencingToken().asLong)
        }

      assertThat(receipt).doesNotEndWith(" 0")
    }

  @Test
  fun reactiveLockerOffersSuspendingWithLock() {
    val locker = reactive
    runBlocking<Unit> {
      val receipt = locker.withLock("order:42", 10.seconds) { charge("order:42") }

      assertThat(receipt).isEqualTo("order:42, 0")
      assertThat(keys()).isEmpty()
    }
    val suspending = locker.suspending()

    assertThat(suspending.reactive).isSameAs(locker)
  }

  class Orders(
    private val locker: SuspendingLocker,
  ) {
    suspend fun pay(id: Long) = locker.withLock("order:$id") { charge(id) }

    private suspend fun charge(id: Long): String {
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
  fun leaderLoopResumesAfterLoss() =
    runTest {
      val locker = virtualLocker().suspending()
      var terms = 0

      suspend fun project() {
        terms++
        delay(1.days)
      }

      val instance =
        launch {
          val untilElected = lockOptions(locker.reactive.defaults()) { waitAtMost = 365.days }
          while (true) {
            try {
              locker.withLock("projection", untilElected) { project() }
            } catch (lost: LockLostException) {
              println("Leadership lost: ${lost.message}")
            }
          }
        }
      delay(1.minutes)
      locker.reactive.forceRelease("projection").awaitSingle()
      delay(1.minutes)
      instance.cancelAndJoin()

      assertThat(terms).isEqualTo(2)
      assertThat(locker.tryAcquire("projection")).isNotNull()
    }

  @Test
  fun mutexRunsBlockAndReleasesKey() =
    runBlocking<Unit> {
      val mutex = locker.mutex("order:42")
      val receipt = mutex.withLock { charge("order:42") }

      assertThat(receipt).isEqualTo("order:42, 0")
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
        reentrant.withLock("order:42") { charge("order:42") }
      }

      assertThat(keys()).isEmpty()
    }

  @Test
  fun busyLockIsCaughtWithRetryAfter() =
    runBlocking<Unit> {
      locker.acquire("order:42", 30.seconds)
      val options = lockOptions(ttl = 30.seconds) { waitAtMost = Duration.ZERO }

      val answer =
        try {
          locker.withLock("order:42", options) { charge("order:42") }
        } catch (busy: LockNotAcquiredException) {
          "try again in ${busy.retryAfter().orElse(java.time.Duration.ZERO)}"
        } catch (lost: LockLostException) {
          "lock lost: ${lost.reason()}"
        } catch (failure: LockStoreException) {
          "Redis error: ${failure.reason()}"
        } catch (closed: LockerClosedException) {
          "shutting down"
        }

      assertThat(answer).startsWith("try again in PT")
    }
}
