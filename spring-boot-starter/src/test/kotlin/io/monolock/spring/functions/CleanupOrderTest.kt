// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.functions

import io.monolock.LockNotAcquiredException
import io.monolock.LockerClosedException
import io.monolock.coroutines.suspending
import io.monolock.reactor.ReentrantLocker
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.CoroutineStart
import kotlinx.coroutines.Job
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.coroutineScope
import kotlinx.coroutines.delay
import kotlinx.coroutines.future.await
import kotlinx.coroutines.launch
import kotlinx.coroutines.reactor.awaitSingleOrNull
import kotlinx.coroutines.reactor.mono
import kotlinx.coroutines.withContext
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.AfterAll
import org.junit.jupiter.api.Test
import org.junit.jupiter.api.TestInstance
import org.junit.jupiter.params.ParameterizedTest
import org.junit.jupiter.params.provider.ValueSource
import java.util.concurrent.CopyOnWriteArrayList
import kotlin.time.Duration.Companion.milliseconds

/** Cleanup gets a key once the body that acquired it has ended. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class CleanupOrderTest {
  private val shop = Shop()
  private val orders = shop.orders
  private val locker = shop.locker
  private val reentrant = ReentrantLocker.wrap(locker.reactive).suspending()

  @AfterAll
  fun stop() = shop.close()

  private fun cleanup(body: Body) = SlowToStop(body).apply { mayEnd.complete() }

  private suspend fun CoroutineScope.cancelAfter(
    vararg events: Job,
    call: Body,
  ) = launch { call() }.also { caller ->
    events.forEach { it.join() }
    caller.cancel()
  }

  /** An early grant has time to show itself; a slow machine cannot fail this check. */
  private suspend fun assertWaitsFor(
    running: SlowToStop,
    served: Job,
  ) {
    running.cleanedUp.join()
    delay(200)
    assertThat(served.isCompleted).describedAs("served early").isFalse()
    running.mayEnd.complete()
    served.join()
  }

  @ParameterizedTest
  @ValueSource(booleans = [false, true])
  fun cleanupWaitsForChildOfCancelledBlock(reenters: Boolean) =
    shop.test { key ->
      val child = SlowToStop()
      val undo = cleanup { orders.locked(key) {} }
      val call: Body = { orders.proxied(undo::run) }
      cancelAfter(child.started, undo.started) {
        locker.withLock(key) {
          launch { child.run() }
          if (reenters) reentrant.withLock(key) { call() } else call()
        }
      }

      assertWaitsFor(child, undo.cleanedUp)
    }

  @Test
  fun coroutineWithItsOwnJobWaitsForCancelledBlock() =
    shop.test { key ->
      val inner = SlowToStop()
      val served = Job()
      cancelAfter(inner.started) {
        locker.withLock(key) {
          CoroutineScope(coroutineContext + Job()).launch {
            inner.cleanedUp.join()
            locker.withLock(key) { served.complete() }
          }
          locker.withLock("$key-2") { inner.run() }
        }
      }

      assertWaitsFor(inner, served)
    }

  @Test
  fun cleanupInReenteredScopeWaitsForAnotherCleanup() =
    shop.test { key ->
      val first = SlowToStop()
      val second =
        cleanup {
          first.started.join()
          orders.locked(key) {}
        }
      val outer = cleanup { orders.locked(key) { cancelAfterStart(first) } }
      cancelAfter(second.started, outer.started) {
        orders.locked(key) {
          coroutineScope {
            launch { reentrant.withLock(key) { orders.proxied(second::run) } }
            outer.run()
          }
        }
      }

      assertWaitsFor(first, second.cleanedUp)
    }

  private suspend fun cancelAfterStart(work: SlowToStop) =
    coroutineScope { cancelAfter(work.started, call = work::run).join() }

  @ParameterizedTest
  @ValueSource(booleans = [false, true])
  fun cleanupUnderNestedScopeGetsOuterKey(reenters: Boolean) =
    shop.test { key ->
      val undo = cleanup { orders.locked(key) {} }
      val body: Body = {
        coroutineScope {
          cancelAfter(undo.started) { orders.proxied(undo::run) }.join()
        }
        delay(200) // The cleanup asks while both scopes are running.
      }

      orders.locked(key) {
        if (reenters) reentrant.withLock(key) { body() } else orders.locked("$key-2", body)
      }

      undo.cleanedUp.join()
    }

  /** Cancels a proxied function whose cleanup runs the body, and does not wait for it. */
  private suspend fun abandon(body: Body) =
    cleanup(body).also { work ->
      coroutineScope { cancelAfter(work.started) { orders.proxied(work::run) } }
    }

  @Test
  fun writerInsideLoanForReadingWaitsForOtherReader() =
    shop.test { key ->
      val reading = locker.options { shared = true }
      val reader = SlowToStop()
      val written = Job()
      locker.withLock(key) {
        abandon { locker.withLock(key, reading) { cancelAfterStart(reader) } }
        abandon {
          reader.started.join()
          locker.withLock(key, reading) { abandon { locker.withLock(key) { written.complete() } } }
        }
      }

      assertWaitsFor(reader, written)
    }

  @Test
  fun loanDoesNotLendKeyOfAnotherLoan() =
    shop.test { key ->
      val both = listOf(key, "$key-2")
      val other = SlowToStop()
      val served = Job()
      locker.withLock(both) {
        abandon { locker.withLock("$key-2") { cancelAfterStart(other) } }
        abandon {
          other.started.join()
          locker.withLock(key) { abandon { locker.withLock(both) { served.complete() } } }
        }
      }

      assertWaitsFor(other, served)
    }

  @ParameterizedTest
  @ValueSource(booleans = [false, true])
  fun loanThatOutlivesAnotherLoanStillExcludesCleanup(hasSecondKey: Boolean) =
    shop.test { key ->
      val keys = if (hasSecondKey) listOf(key, "$key-2") else listOf(key)
      val detached = SlowToStop()
      val served = Job()
      locker.withLock(keys) {
        abandon {
          locker.withLock(keys) {
            abandon { detached.started.join() }
            CoroutineScope(coroutineContext + Job()).launch(start = CoroutineStart.UNDISPATCHED) {
              locker.withLock(key) { cancelAfterStart(detached) }
            }
          }
        }
        abandon {
          detached.started.join()
          locker.withLock(key) { served.complete() }
        }
      }

      assertWaitsFor(detached, served)
    }

  @Test
  fun loanThatIsReleasedForFurtherKeysLeavesItsOwnLoanExclusive() =
    shop.test { a ->
      val (b, c) = listOf("$a-2", "$a-3")
      val inner = SlowToStop()
      val served = Job()
      locker.withLock(listOf(a, b, c)) {
        abandon {
          locker.withLock(listOf(a, b)) {
            abandon { locker.withLock(a) { cancelAfterStart(inner) } }
            abandon {
              inner.started.join()
              locker.withLock(listOf(b, c)) {}
            }
          }
        }
        abandon {
          inner.started.join()
          locker.withLock(a) { served.complete() }
        }
      }

      assertWaitsFor(inner, served)
    }

  @Test
  fun loanFreesKeyThatItsOwnLoanDoesNotNeed() =
    shop.test { a ->
      val b = "$a-2"
      val borrowed = Job()
      val served = Job()
      locker.withLock(listOf(a, b)) {
        abandon {
          locker.withLock(listOf(a, b)) {
            abandon { borrowed.join() }
            CoroutineScope(coroutineContext + Job()).launch(start = CoroutineStart.UNDISPATCHED) {
              locker.withLock(a) {
                borrowed.complete()
                served.join()
              }
            }
          }
        }
      }

      borrowed.join()
      locker.withLock(b) { served.complete() }
    }

  @Test
  fun loanGetsSecondKeyWhileAnotherCleanupWaitsForBoth() =
    shop.test { a ->
      val b = "$a-2"
      val (borrowed, asked) = List(2) { Job() }
      val order = CopyOnWriteArrayList<String>()
      val both =
        locker.withLock(listOf(a, b)) {
          abandon {
            locker.withLock(a) {
              borrowed.complete()
              asked.join()
              locker.withLock(b) { order += "nested" }
            }
          }
          abandon {
            borrowed.join()
            coroutineScope {
              launch(start = CoroutineStart.UNDISPATCHED) {
                locker.withLock(listOf(a, b)) { order += "both" }
              }
              asked.complete()
            }
          }
        }

      both.cleanedUp.join()
      assertThat(order).containsExactly("nested", "both")
    }

  @Test
  fun cleanupInReenteredScopeWaitsForReactorBody() =
    shop.test { key ->
      val rest = SlowToStop()
      val served = Job()
      val body =
        mono {
          reentrant.withLock(key) { abandon { locker.withLock(key) { served.complete() } } }
          cancelAfterStart(rest)
        }
      launch { reentrant.reactive.withLock(key, locker.options {}, body).awaitSingleOrNull() }

      assertWaitsFor(rest, served)
    }

  /** The outer body waits for the aborted call, which ends only after the cleanup. */
  @Test
  fun closeFailsCleanupThatWaitsForFinishingBody() =
    Shop().use { closing ->
      closing.test { key ->
        val service = closing.orders
        var error: Throwable? = null
        val undo = cleanup { error = runCatching { service.locked(key) {} }.exceptionOrNull() }
        val reactive = closing.locker.reactive
        val closeStarted = Job()
        launch {
          undo.started.join()
          val closed = reactive.close().toFuture()
          closeStarted.complete()
          closed.await()
        }

        // Fails if the close reaches its timeout and aborts this body too.
        service.finishing(key) {
          coroutineScope {
            cancelAfter(closeStarted) { service.locked("$key-2") { service.proxied(undo::run) } }
          }
          undo.cleanedUp.join()
        }

        assertThat(error).isInstanceOf(LockerClosedException::class.java)
      }
    }

  @Test
  fun blockThatWaitsForItsOwnKeyTimesOut() =
    shop.test { key ->
      val child = SlowToStop()
      var error: Throwable? = null
      val briefly = locker.options { waitAtMost = 100.milliseconds }
      val block =
        cleanup {
          error =
            runCatching { locker.withLock(key, briefly) {} }.exceptionOrNull()
        }
      cancelAfter(child.started, block.started) {
        locker.withLock(key) {
          launch { orders.proxied(child::run) }
          block.run()
        }
      }.join()
      child.mayEnd.complete()

      assertThat(error).isInstanceOf(LockNotAcquiredException::class.java)
    }

  /** The two remedies in the upgrade guide. */
  @Test
  fun callReentersInsideBlockOrFollowsIt() =
    shop.test { key ->
      val calls = mutableListOf<String>()
      val child = cleanup { delay(50) }
      val block = cleanup { reentrant.withLock(key) { calls += "inside" } }
      cancelAfter(child.started, block.started) {
        try {
          locker.withLock(key) {
            launch { orders.proxied(child::run) }
            block.run()
          }
        } finally {
          withContext(NonCancellable) { orders.locked(key) { calls += "after" } }
        }
      }.join()

      assertThat(calls).containsExactly("inside", "after")
    }
}
