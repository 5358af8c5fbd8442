// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.functions

import io.monolock.LockActivity.State.WAITING
import io.monolock.LockNotAcquiredException
import io.monolock.LockerClosedException
import io.monolock.coroutines.suspending
import io.monolock.coroutines.withLock
import io.monolock.reactor.ReentrantLocker
import io.monolock.spring.Locked
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.CoroutineStart
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.Job
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.coroutineScope
import kotlinx.coroutines.currentCoroutineContext
import kotlinx.coroutines.delay
import kotlinx.coroutines.flow.collect
import kotlinx.coroutines.flow.flow
import kotlinx.coroutines.future.await
import kotlinx.coroutines.launch
import kotlinx.coroutines.withContext
import kotlinx.coroutines.withTimeoutOrNull
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.AfterAll
import org.junit.jupiter.api.DynamicTest.dynamicTest
import org.junit.jupiter.api.Test
import org.junit.jupiter.api.TestFactory
import org.junit.jupiter.api.TestInstance
import org.springframework.beans.factory.getBean
import org.springframework.scheduling.annotation.EnableScheduling
import org.springframework.scheduling.annotation.Scheduled
import java.util.concurrent.CopyOnWriteArrayList
import java.util.concurrent.atomic.AtomicInteger
import kotlin.random.Random
import kotlin.time.Duration.Companion.milliseconds

private typealias Scope = suspend (key: String, Body) -> Unit

/** A lock outlasts the proxied functions that are cancelled under it. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class CancelledFunctionTest {
  private val shop = Shop()
  private val orders = shop.orders
  private val locker = shop.locker
  private val reentrant = ReentrantLocker.wrap(locker.reactive).suspending()

  private fun scope(
    name: String,
    run: Scope,
  ) = name to run

  private val locked = scope("@Locked") { key, body -> orders.locked(key, body) }
  private val withLock =
    scope("withLock") { key, body -> locker.withLock(key) { orders.proxied(body) } }
  private val inTransaction =
    scope("caller's transaction") { key, body ->
      orders.transaction {
        orders.lockedTransaction(key, body)
      }
    }
  private val scopes =
    listOf(
      locked,
      withLock,
      inTransaction,
      scope("interface proxy") { key, body -> shop.port.locked(key, body) },
      scope("own transaction") { key, body -> orders.lockedTransaction(key, body) },
      scope("child") { key, body ->
        orders.locked(key) {
          CoroutineScope(currentCoroutineContext()).launch { body() }
        }
      },
      scope(
        "@Locked around a proxy",
      ) { key, body -> orders.locked(key) { orders.transaction(body) } },
      scope("outer @Locked") { key, body -> orders.locked(key) { orders.locked("$key-2", body) } },
      scope(
        "outer withLock",
      ) { key, body -> locker.withLock(key) { orders.locked("$key-2", body) } },
      scope("withLock around a transaction") { key, body ->
        locker.withLock(key) {
          orders.transaction(body)
        }
      },
      scope("reentered") { key, body ->
        orders.locked(key) {
          reentrant.withLock(key) { orders.proxied(body) }
        }
      },
      scope(
        "flow",
      ) { key, body -> flow { emit(orders.proxied(body)) }.withLock(locker, key).collect() },
    )

  @AfterAll
  fun stop() = shop.close()

  private fun <T> List<Pair<String, T>>.each(steps: suspend CoroutineScope.(String, T) -> Unit) =
    map { (name, case) -> dynamicTest(name) { shop.test { key -> steps(key, case) } } }

  /** WebFlux calls its handlers on the unconfined dispatcher. */
  private suspend fun cancelOnceStarted(
    started: Job,
    call: Body,
  ) = coroutineScope {
    val caller = launch(Dispatchers.Unconfined) { call() }
    started.join()
    caller.cancelAndJoin()
  }

  private suspend fun assertHeldUntilEnd(
    key: String,
    work: SlowToStop,
  ) {
    work.cleanedUp.join()
    shop.assertStaysLocked(key)
    work.mayEnd.complete()
    shop.awaitFree(key)
  }

  @TestFactory
  fun callerResumesAndLockWaitsForFunction() =
    scopes.each { key, scope ->
      val work = SlowToStop()
      cancelOnceStarted(work.started) { scope(key, work::run) }
      assertHeldUntilEnd(key, work)
    }

  @TestFactory
  fun bodyThatCancelsProxiedCallReturnsAndLockWaits() =
    (scopes + scope("finishOnCancel") { key, body -> orders.finishing(key, body) }).each {
      key,
      scope,
      ->
      val work = SlowToStop()
      scope(key) { cancelOnceStarted(work.started) { orders.proxied(work::run) } }
      assertHeldUntilEnd(key, work)
    }

  @TestFactory
  fun errorOfBodyDoesNotWaitForCancelledCall() =
    listOf(locked, withLock).each { key, scope ->
      val work = SlowToStop()
      val outcome =
        runCatching {
          scope(key) {
            cancelOnceStarted(work.started) { orders.proxied(work::run) }
            error("too slow")
          }
        }
      assertThat(outcome.exceptionOrNull()).hasMessage("too slow")
      assertHeldUntilEnd(key, work)
    }

  @Test
  fun lockWaitsForFunctionThatOtherAdviceDoesNotCancel() =
    shop.test { key ->
      val started = Job()
      val mayEnd = Job()
      cancelOnceStarted(started) {
        orders.cached(key) {
          started.complete()
          mayEnd.join()
        }
      }
      shop.assertStaysLocked(key)
      mayEnd.complete()
      shop.awaitFree(key)
    }

  @TestFactory
  fun coroutineInAnotherScopeDoesNotKeepLock() =
    listOf(locked, withLock).each { key, scope ->
      val detached = SlowToStop()
      val other = Job()
      cancelOnceStarted(detached.started) {
        scope(key) {
          CoroutineScope(currentCoroutineContext() + other).launch { orders.proxied(detached::run) }
          awaitCancellation()
        }
      }
      shop.awaitFree(key)
      assertThat(detached.cleanedUp.isCompleted).isFalse()
      detached.mayEnd.complete()
      other.cancelAndJoin()
    }

  @TestFactory
  fun callsWithRandomTimeoutsDoNotOverlap() =
    scopes.each { key, scope ->
      val inside = AtomicInteger()
      val overlaps = AtomicInteger()
      val interrupted = AtomicInteger()
      val work: Body = {
        overlaps.addAndGet(inside.getAndIncrement())
        try {
          withContext(Dispatchers.IO) { Thread.sleep(10) }
        } catch (e: Exception) {
          interrupted.incrementAndGet()
          throw e
        } finally {
          inside.decrementAndGet()
        }
      }
      coroutineScope {
        listOf(Dispatchers.Default, Dispatchers.Unconfined).forEachIndexed { seed, dispatcher ->
          val random = Random(seed)
          launch(dispatcher) {
            while (interrupted.get() < 10) {
              withTimeoutOrNull(random.nextLong(1, 40)) { scope(key, work) }
            }
          }
        }
      }
      shop.awaitFree(key)
      assertThat(overlaps).hasValue(0)
    }

  @TestFactory
  fun immediateRetryIsNotSkipped() =
    listOf(
      scope("no transaction") { _, body -> body() },
      scope("one transaction") { _, body -> orders.transaction(body) },
    ).each { key, around ->
      var ran = false
      around(key) {
        val work = SlowToStop { delay(5) }.apply { mayEnd.complete() }
        cancelOnceStarted(work.started) { orders.skipping(key, work::run) }
        orders.skipping(key) { ran = work.cleanedUp.isCompleted }
      }
      assertThat(ran).isTrue()
    }

  @Test
  fun retryInSameTransactionWaitsForFunction() =
    shop.test { key ->
      val work = SlowToStop { delay(200) }.apply { mayEnd.complete() }
      orders.transaction {
        cancelOnceStarted(work.started) { orders.locked(key, work::run) }
        orders.locked(key) { assertThat(work.cleanedUp.isCompleted).isTrue() }
      }
    }

  @TestFactory
  fun reentrantCleanupRunsAheadOfQueuedRival() =
    scopes.each { key, scope ->
      val work = SlowToStop { reentrant.withLock(key) { orders.reentering(key) } }
      val caller = launch(Dispatchers.Unconfined) { scope(key, work::run) }
      work.started.join()
      val rival = launch { orders.locked(key) {} }
      awaitWaiter(key)
      caller.cancelAndJoin()
      work.cleanedUp.join()
      shop.assertStaysLocked(key)
      assertThat(rival.isActive).isTrue()
      work.mayEnd.complete()
    }

  @TestFactory
  fun cleanupThatLocksItsKeyAgainTimesOutUnderTheLock() =
    listOf(locked, withLock).each { key, scope ->
      var error: Throwable? = null
      val briefly = locker.options { waitAtMost = 100.milliseconds }
      val work =
        SlowToStop { error = runCatching { locker.withLock(key, briefly) {} }.exceptionOrNull() }
      cancelOnceStarted(work.started) { scope(key, work::run) }
      assertHeldUntilEnd(key, work)
      assertThat(error)
        .isInstanceOf(LockNotAcquiredException::class.java)
        .hasMessageContaining("ReentrantLocker")
    }

  @TestFactory
  fun followUpJobWaitsForCancelledFunctionBehindEarlierRival() =
    listOf(locked, withLock).each { key, scope ->
      val work = SlowToStop()
      val order = CopyOnWriteArrayList<String>()
      val mayFollow = Job()
      val followed = Job()
      cancelOnceStarted(work.started) {
        scope(key) {
          CoroutineScope(currentCoroutineContext() + Job()).launch {
            mayFollow.join()
            orders.locked(key) { order += "follow-up" }
            followed.complete()
          }
          work.run()
        }
      }
      launch { orders.locked(key) { order += "rival" } }
      awaitWaiter(key)
      mayFollow.complete()

      shop.assertStaysLocked(key)
      order += "function"
      work.mayEnd.complete()
      followed.join()

      assertThat(order).containsExactly("function", "rival", "follow-up")
    }

  private suspend fun awaitWaiter(key: String) {
    while (locker.reactive.activity().none { it.state() == WAITING && key in it.keys() }) {
      delay(5)
    }
  }

  @Test
  fun callAfterCancelledBlockGetsKeyOnceItsChildHasEnded() =
    shop.test { key ->
      val child = SlowToStop()
      val followed = Job()
      launch {
        cancelOnceStarted(child.started) {
          try {
            locker.withLock(key) { orders.proxied(child::run) }
          } finally {
            withContext(NonCancellable) { orders.locked(key) { followed.complete() } }
          }
        }
      }
      awaitWaiter(key)
      assertThat(followed.isCompleted).isFalse()

      child.mayEnd.complete()
      followed.join()
    }

  /** The outer body waits for the aborted call, which ends only after the cleanup. */
  @Test
  fun closeFailsCleanupThatWaitsForFinishingBody() =
    Shop().use { closing ->
      closing.test { key ->
        val service = closing.orders
        var error: Throwable? = null
        val undo = SlowToStop { error = runCatching { service.locked(key) {} }.exceptionOrNull() }
        undo.mayEnd.complete()
        val reactive = closing.locker.reactive
        val closeStarted = Job()
        launch {
          undo.started.join()
          val closed = reactive.close().toFuture()
          closeStarted.complete()
          closed.await()
        }

        service.finishing(key) {
          cancelOnceStarted(closeStarted) {
            service.locked("$key-2") { service.proxied(undo::run) }
          }
          undo.cleanedUp.join()
        }

        assertThat(error).isInstanceOf(LockerClosedException::class.java)
      }
    }

  @Test
  fun refusedAttemptInCleanupDoesNotEndLock() =
    shop.test { key ->
      val work = SlowToStop { assertThat(locker.tryWithLock(key) {}).isNull() }
      cancelOnceStarted(work.started) { orders.locked(key, work::run) }
      assertHeldUntilEnd(key, work)
    }

  @Test
  fun earlierWaiterWithSameContextDoesNotEndLock() =
    shop.test { key ->
      val work = SlowToStop()
      cancelOnceStarted(work.started) {
        orders.locked(key) {
          CoroutineScope(
            currentCoroutineContext() + Job(),
          ).launch(start = CoroutineStart.UNDISPATCHED) {
            orders.locked(key) {}
          }
          work.run()
        }
      }
      assertHeldUntilEnd(key, work)
    }

  @Test
  fun nestedCleanupTakesAnotherPermit() =
    shop.test { key ->
      val semaphore = locker.mutex(key, locker.options { permits = 10 })
      var ran = false
      val work = SlowToStop { semaphore.withLock { semaphore.withLock { ran = true } } }
      work.mayEnd.complete()
      cancelOnceStarted(work.started) { semaphore.withLock { orders.proxied(work::run) } }
      work.cleanedUp.join()
      assertThat(ran).isTrue()
    }

  @Test
  fun functionThatIsNotCancelledDoesNotReenter() =
    shop.test { key -> orders.locked(key) { assertThat(locker.tryWithLock(key) {}).isNull() } }

  @EnableScheduling
  open class Nightly {
    open val work = SlowToStop()

    @Scheduled(fixedRate = 3_600_000)
    @Locked(key = "nightly", finishOnCancel = [false])
    open suspend fun run() = work.run()
  }

  @Test
  fun shutdownWaitsForCancelledJob() =
    Shop(Nightly::class.java).use { other ->
      other.test {
        val work = other.context.getBean<Nightly>().work
        work.started.join()
        val closing = launch(Dispatchers.IO) { other.context.close() }
        work.cleanedUp.join()
        other.assertStaysLocked("nightly")
        assertThat(closing.isActive).isTrue()
        work.mayEnd.complete()
        other.awaitFree("nightly")
      }
    }
}
