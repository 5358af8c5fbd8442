// SPDX-License-Identifier: Apache-2.0
package io.monolock.coroutines

import io.monolock.test.CapturedLog
import kotlinx.coroutines.CancellationException
import kotlinx.coroutines.CoroutineName
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.TimeoutCancellationException
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.cancel
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.delay
import kotlinx.coroutines.flow.collect
import kotlinx.coroutines.flow.flow
import kotlinx.coroutines.launch
import kotlinx.coroutines.reactor.ReactorContext
import kotlinx.coroutines.reactor.awaitSingle
import kotlinx.coroutines.reactor.awaitSingleOrNull
import kotlinx.coroutines.withContext
import kotlinx.coroutines.withTimeout
import kotlinx.coroutines.withTimeoutOrNull
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.AutoClose
import org.junit.jupiter.api.Test
import reactor.core.publisher.Mono
import reactor.util.context.Context
import kotlin.test.assertFailsWith
import kotlin.time.Duration.Companion.hours
import kotlin.time.Duration.Companion.seconds

/** In these tests, the client disconnects after one second of virtual time. */
class FinishOnDisconnectTest {
  @AutoClose private val log = CapturedLog()

  /** Returns what the caller gets, once it has got it. */
  private suspend fun CoroutineScope.disconnectDuring(
    handler: suspend CoroutineScope.() -> Unit,
  ): Throwable? {
    var thrown: Throwable? = null
    val request = launch { thrown = runCatching { finishOnDisconnect(handler) }.exceptionOrNull() }
    delay(1.seconds)
    request.cancelAndJoin()
    return thrown
  }

  @Test
  fun valueIsReturnedAfterChildrenComplete() =
    runLockTest { env ->
      val value =
        finishOnDisconnect {
          launch { delay(1.hours) }
          env.locker.withLock("a", TTL) { "done" }
        }

      assertThat(value).isEqualTo("done")
      assertThat(env.time.elapsed()).isEqualTo(1.hours)
      assertThat(finishOnDisconnect<String?> { null }).isNull()
    }

  @Test
  fun failuresOfHandlerAndChildrenAreThrownWithoutWarning() =
    runLockTest {
      assertFailsWith<ArithmeticException> { finishOnDisconnect { throw ArithmeticException() } }
      assertFailsWith<StackOverflowError> { finishOnDisconnect { throw StackOverflowError() } }
      assertFailsWith<CancellationException> { finishOnDisconnect { cancel() } }
      assertFailsWith<TimeoutCancellationException> {
        finishOnDisconnect { withTimeout(1.seconds) { awaitCancellation() } }
      }
      assertFailsWith<ArithmeticException> {
        finishOnDisconnect {
          launch { throw ArithmeticException() }
          awaitCancellation()
        }
      }

      assertThat(log.lines("WARN")).isEmpty()
    }

  @Test
  fun handlerHasCallersCoroutineAndReactorContext() =
    runLockTest {
      val user = Mono.deferContextual { Mono.just(it.get<String>("user")) }

      val seen =
        withContext(CoroutineName("call") + ReactorContext(Context.of("user", "alice"))) {
          finishOnDisconnect { listOf(coroutineContext[CoroutineName]?.name, user.awaitSingle()) }
        }

      assertThat(seen).containsExactly("call", "alice")
    }

  @Test
  fun lockedWorkAndRestOfHandlerFinishAfterDisconnect() =
    runLockTest { env ->
      val steps = mutableListOf<String>()

      val thrown =
        disconnectDuring {
          env.locker.withLock("a", TTL) {
            delay(2.seconds)
            steps += if (env.isFree("a")) "unlocked" else "charge"
          }
          launch {
            delay(2.seconds)
            steps += "receipt"
          }
        }

      assertThat(steps).containsExactly("charge", "receipt")
      assertThat(thrown).isInstanceOf(CancellationException::class.java)
      assertThat(env.isFree("a")).isTrue()
      assertThat(log.lines("WARN")).isEmpty()
    }

  @Test
  fun lockOfAwaitedPublisherProtectsHandler() =
    runLockTest { env ->
      disconnectDuring {
        env.locker.reactive
          .withLock("a", Mono.just("charge"))
          .awaitSingle()
        delay(5.seconds)
      }

      assertThat(env.time.elapsed()).isEqualTo(5.seconds)
    }

  @Test
  fun handlerWithoutLockIsCancelledAtOnceAndJoined() =
    runLockTest { env ->
      disconnectDuring {
        try {
          awaitCancellation()
        } finally {
          withContext(NonCancellable) { delay(2.seconds) }
        }
      }

      assertThat(env.time.elapsed()).isEqualTo(3.seconds)
    }

  @Test
  fun handlerOfCancelledCallerDoesNotStart() =
    runLockTest {
      var hasStarted = false

      launch {
        cancel()
        finishOnDisconnect { hasStarted = true }
      }.join()

      assertThat(hasStarted).isFalse()
    }

  @Test
  fun waitForFirstLockIsCancelledAtOnce() =
    runLockTest { env ->
      env.other.acquire("a", 1.hours)

      disconnectDuring { env.locker.withLock("a", TTL) { } }

      assertThat(env.time.elapsed()).isEqualTo(1.seconds)
      assertThat(env.locker.reactive.activity()).isEmpty()
    }

  @Test
  fun lockedFlowIsCancelledAtOnce() =
    runLockTest { env ->
      disconnectDuring {
        flow<Int> { awaitCancellation() }
          .withLock(
            env.locker,
            "a",
            TTL,
          ).collect()
      }

      assertThat(env.time.elapsed()).isEqualTo(1.seconds)
      assertThat(env.isFree("a")).isTrue()
    }

  @Test
  fun leaderIsCancelledAtOnce() =
    runLockTest { env ->
      disconnectDuring { env.locker.whileLeader("a", TTL) { awaitCancellation() } }

      assertThat(env.time.elapsed()).isEqualTo(1.seconds)
      assertThat(env.isFree("a")).isTrue()
    }

  @Test
  fun timeoutInsideHandlerCancelsBlockAtOnce() =
    runLockTest { env ->
      finishOnDisconnect {
        withTimeoutOrNull(1.seconds) { env.locker.withLock("a", TTL) { awaitCancellation() } }

        assertThat(env.time.elapsed()).isEqualTo(1.seconds)
        assertThat(env.isFree("a")).isTrue()
      }
    }

  @Test
  fun hungHandlerIsCancelledOneTtlAfterDisconnect() =
    runLockTest { env ->
      disconnectDuring { env.locker.withLock("a", TTL) { awaitCancellation() } }

      assertThat(env.time.elapsed()).isEqualTo(1.seconds + TTL)
      assertThat(env.isFree("a")).isTrue()
      assertThat(log.lines("WARN")).singleElement().asString().contains("[a] was cancelled")
    }

  @Test
  fun blockWithFinishOnCancelOutlastsTtl() =
    runLockTest { env ->
      disconnectDuring {
        env.locker.withLock("a", options { finishOnCancel = true }) { delay(1.hours) }
      }

      assertThat(env.time.elapsed()).isEqualTo(1.hours)
    }

  @Test
  fun failureAfterDisconnectIsLoggedAndNotThrown() =
    assertLoggedAfterDisconnect {
      delay(2.seconds)
      throw ArithmeticException()
    }

  @Test
  fun timeoutAfterDisconnectIsLogged() =
    assertLoggedAfterDisconnect { withTimeout(2.seconds) { awaitCancellation() } }

  private fun assertLoggedAfterDisconnect(block: suspend () -> Unit) =
    runLockTest { env ->
      val thrown = disconnectDuring { env.locker.withLock("a", TTL) { block() } }

      assertThat(thrown).isInstanceOf(CancellationException::class.java)
      assertThat(log.lines("WARN")).singleElement().asString().contains("[a] failed after")
    }

  @Test
  fun failedCleanupOfCancelledHandlerIsThrown() =
    runLockTest {
      val thrown =
        disconnectDuring {
          try {
            awaitCancellation()
          } catch (e: CancellationException) {
            throw ArithmeticException()
          }
        }

      assertThat(thrown).isInstanceOf(ArithmeticException::class.java)
    }

  @Test
  fun drainWaitsForLockedWorkAndRestOfHandler() =
    runLockTest { env ->
      var hasFinished = false
      launch {
        disconnectDuring {
          env.locker.withLock("a", TTL) { delay(3.seconds) }
          delay(1.seconds)
          hasFinished = true
        }
      }
      delay(2.seconds)

      env.locker.reactive
        .drain()
        .awaitSingleOrNull()

      assertThat(hasFinished).isTrue()
      assertThat(log.lines("WARN")).isEmpty()
    }

  @Test
  fun closeLetsLockedWorkFinish() =
    runLockTest { env ->
      var hasFinished = false
      launch {
        disconnectDuring {
          env.locker.withLock("a", TTL) {
            delay(3.seconds)
            hasFinished = true
          }
        }
      }
      delay(2.seconds)

      env.locker.reactive
        .close()
        .awaitSingleOrNull()

      assertThat(hasFinished).isTrue()
    }
}
