// SPDX-License-Identifier: Apache-2.0
package io.monolock.coroutines

import io.monolock.LockLostException
import io.monolock.test.CapturedLog
import kotlinx.coroutines.CancellationException
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.TimeoutCancellationException
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.delay
import kotlinx.coroutines.launch
import kotlinx.coroutines.withContext
import kotlinx.coroutines.withTimeout
import kotlinx.coroutines.withTimeoutOrNull
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Test
import reactor.core.publisher.Mono
import reactor.core.publisher.Sinks
import kotlin.test.assertFailsWith
import kotlin.test.assertTrue
import kotlin.test.fail
import kotlin.time.Duration.Companion.hours
import kotlin.time.Duration.Companion.milliseconds
import kotlin.time.Duration.Companion.minutes
import kotlin.time.Duration.Companion.seconds

/** A cancelled caller leaves no lock behind. */
class CoroutineCancelTest {
  @Test
  fun cancelWhileWaitingStopsAttempts() =
    runLockTest { env ->
      val holder = env.other.acquire("a", 1.hours)
      val waiter = launch { env.locker.withLock("a", TTL) { fail("the block ran") } }
      delay(1.seconds)

      waiter.cancel()
      waiter.join()
      val callsAtCancel = env.store.calls
      delay(5.seconds)
      assertThat(env.store.calls).isEqualTo(callsAtCancel)
      holder.releaseAndJoin()
      delay(1.seconds)

      assertThat(env.time.elapsed()).isEqualTo(7.seconds)
      assertThat(env.isFree("a")).isTrue()
    }

  @Test
  fun cancelDuringAcquireReleasesKey() =
    runLockTest { env ->
      val reply = Sinks.empty<Any>()
      env.store.onAcquire = { call -> call.delayUntil { reply.asMono() } }
      val caller = launch { env.locker.withLock("a", TTL) { fail("the block ran") } }
      delay(1.milliseconds)
      assertThat(env.isFree("a")).isFalse()

      caller.cancel()
      caller.join()
      reply.tryEmitEmpty()
      delay(1.milliseconds)

      assertThat(env.isFree("a")).isTrue()
    }

  @Test
  fun cancelBeforeStartSendsNoCommand() =
    runLockTest { env ->
      val caller =
        launch {
          coroutineContext.cancelJob()
          env.locker.withLock("a", TTL) { fail("the block ran") }
        }

      caller.join()

      assertThat(env.store.calls).isZero()
    }

  @Test
  fun cancelDuringBlockCancelsBlockAndReleasesKey() =
    runLockTest { env ->
      var cancelled = false
      val caller =
        launch {
          env.locker.withLock("a", TTL) {
            try {
              awaitCancellation()
            } catch (e: CancellationException) {
              cancelled = true
              throw e
            }
          }
        }
      delay(1.seconds)

      caller.cancel()
      caller.join()

      assertThat(cancelled).isTrue()
      assertThat(env.isFree("a")).isTrue()
    }

  @Test
  fun lockIsRefreshedUntilCancelledBlockEnds() =
    runLockTest { env ->
      var running = true
      val caller =
        launch {
          env.locker.withLock("a", TTL) {
            withContext(NonCancellable) { delay(5.minutes) }
            running = false
          }
        }
      val next =
        launch {
          env.other.withLock(
            "a",
            options =
              options {
                waitAtMost = 1.hours
              },
          ) { assertThat(running).isFalse() }
        }
      delay(1.seconds)

      caller.cancel()
      delay(4.minutes)
      assertThat(running).isTrue()
      assertThat(caller.isCompleted).isFalse()
      assertThat(env.other.tryAcquire("a", TTL)).isNull()
      caller.join()
      next.join()

      assertThat(env.time.elapsed()).isGreaterThanOrEqualTo(5.minutes)
      assertThat(next.isCancelled).isFalse()
    }

  @Test
  fun childrenThatIgnoreCancellationAreJoinedBeforeRelease() =
    runLockTest { env ->
      val caller =
        launch {
          env.locker.withLock("a", TTL) {
            launch {
              try {
                awaitCancellation()
              } finally {
                withContext(NonCancellable) { delay(1.minutes) }
              }
            }
          }
        }
      delay(1.seconds)

      caller.cancel()
      delay(1.minutes - 1.milliseconds)
      assertThat(env.other.tryAcquire("a", TTL)).isNull()
      caller.join()

      assertThat(env.isFree("a")).isTrue()
    }

  @Test
  fun cancelDuringReleaseStillReleasesAndReturnsValue() =
    runLockTest { env ->
      env.store.onRelease =
        { call -> Mono.delay(java.time.Duration.ofMillis(500), env.time).then(call) }
      var value: String? = null
      val caller = launch { value = env.locker.withLock("a", TTL) { "done" } }
      delay(1.milliseconds)
      assertThat(env.isFree("a")).isFalse()

      caller.cancel()
      caller.join()

      assertThat(env.isFree("a")).isTrue()
      assertThat(value).isEqualTo("done")
    }

  @Test
  fun releaseAndJoinWorksInCancelledCoroutine() =
    runLockTest { env ->
      var released: Boolean? = null
      val caller =
        launch {
          val lock = env.locker.acquire("a", TTL)
          try {
            awaitCancellation()
          } finally {
            released = lock.releaseAndJoin()
          }
        }
      delay(1.seconds)

      caller.cancel()
      caller.join()

      assertThat(released).isTrue()
      assertThat(env.isFree("a")).isTrue()
    }

  @Test
  fun timeoutAroundScopePropagatesAndReleasesKey() =
    runLockTest { env ->
      assertFailsWith<TimeoutCancellationException> {
        withTimeout(1.seconds) { env.locker.withLock("a", TTL) { awaitCancellation() } }
      }
      assertThat(
        withTimeoutOrNull(1.seconds) { env.locker.withLock("a", TTL) { delay(1.hours) } },
      ).isNull()

      assertThat(env.isFree("a")).isTrue()
    }

  @Test
  fun timeoutInsideBlockPropagatesAndReleasesKey() =
    runLockTest { env ->
      assertFailsWith<TimeoutCancellationException> {
        env.locker.withLock("a", TTL) { withTimeout(1.seconds) { delay(1.hours) } }
      }

      assertThat(env.isFree("a")).isTrue()
    }

  @Test
  fun finishOnCancelCompletesBlockAndDiscardsValue() =
    runLockTest { env ->
      var done = false
      var value: Any? = null
      val caller =
        launch {
          value =
            env.locker.withLock("a", options { finishOnCancel = true }) {
              launch { delay(1.minutes) }
              delay(2.minutes)
              done = true
            }
        }
      delay(1.seconds)

      caller.cancel()
      delay(2.minutes - 2.seconds)
      assertThat(env.other.tryAcquire("a", TTL)).isNull()
      caller.join()

      assertThat(done).isTrue()
      assertThat(value).isNull()
      assertThat(env.time.elapsed()).isEqualTo(2.minutes)
      assertThat(env.isFree("a")).isTrue()
    }

  @Test
  fun finishOnCancelBlockDoesNotStartAfterCancel() =
    runLockTest { env ->
      val holder = env.other.acquire("a", 1.hours)
      val caller =
        launch {
          env.locker.withLock(
            "a",
            options { finishOnCancel = true },
          ) { fail("the block ran") }
        }
      delay(1.seconds)

      caller.cancel()
      holder.releaseAndJoin()
      caller.join()
      delay(1.milliseconds)

      assertThat(env.isFree("a")).isTrue()
    }

  @Test
  fun lossCancelsBlockDespiteFinishOnCancel() =
    runLockTest { env ->
      val caller =
        launch {
          env.locker.withLock(
            "a",
            options { finishOnCancel = true },
          ) { awaitCancellation() }
        }
      delay(1.seconds)

      caller.cancel()
      env.forceRelease("a")
      caller.join()

      assertThat(env.time.elapsed()).isLessThan(TTL)
      assertFailsWith<LockLostException> {
        env.locker.withLock("b", options { finishOnCancel = true }) {
          env.forceRelease("b")
          awaitCancellation()
        }
      }
    }

  private fun kotlin.coroutines.CoroutineContext.cancelJob() =
    this[kotlinx.coroutines.Job]!!.cancel()

  @Test
  fun onlyBlockThatShutdownCutsOffIsReported() =
    runLockTest { env ->
      CapturedLog().use { log ->
        val jobs =
          listOf(false, true).map { finishes ->
            val job =
              options {
                holdAtLeast = 5.seconds
                finishOnCancel = finishes
              }
            launch { env.locker.withLock("finishes-$finishes", job) { delay(1.seconds) } }
          }
        testScheduler.runCurrent()

        env.locker.reactive.announceShutdown()
        jobs.forEach { it.cancelAndJoin() }

        val warning = log.lines("WARN").single { "Shutdown cancelled" in it }
        assertTrue("finishes-false" in warning, warning)
      }
    }
}
