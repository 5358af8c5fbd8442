// SPDX-License-Identifier: Apache-2.0
package io.monolock.coroutines

import io.monolock.LockLostException
import io.monolock.LockLostException.Reason
import io.monolock.LockerClosedException
import kotlinx.coroutines.CancellationException
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.async
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.delay
import kotlinx.coroutines.flow.flowOf
import kotlinx.coroutines.launch
import kotlinx.coroutines.reactor.awaitSingleOrNull
import kotlinx.coroutines.supervisorScope
import kotlinx.coroutines.withContext
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Test
import reactor.core.publisher.Mono
import kotlin.test.assertFailsWith
import kotlin.time.Duration
import kotlin.time.Duration.Companion.hours
import kotlin.time.Duration.Companion.minutes
import kotlin.time.Duration.Companion.seconds

/** A block is cancelled when its lock is lost or its locker closes. */
class CoroutineLockLossTest {
  @Test
  fun lossCancelsBlockAndChildrenAndIsThrown() =
    runLockTest { env ->
      val cancelled = mutableListOf<String>()

      val loss =
        assertFailsWith<LockLostException> {
          env.locker.withLock("a", TTL) {
            launch { recordCancellation(cancelled, "child") }
            env.forceRelease("a")
            recordCancellation(cancelled, "block")
          }
        }

      assertThat(loss.reason()).isEqualTo(Reason.TAKEN)
      assertThat(loss.suppressed).isEmpty()
      assertThat(cancelled).containsExactlyInAnyOrder("child", "block")
      assertThat(env.time.elapsed()).isLessThan(TTL)
    }

  @Test
  fun withLockFailsIfReleaseFindsKeyGone() =
    assertLossAtRelease { env -> env.locker.withLock("a", TTL) { env.forceRelease("a") } }

  @Test
  fun tryWithLockFailsIfReleaseFindsKeyGone() =
    assertLossAtRelease { env -> env.locker.tryWithLock("a", TTL) { env.forceRelease("a") } }

  @Test
  fun flowFailsIfReleaseFindsKeyGone() =
    assertLossAtRelease { env ->
      flowOf(1).withLock(env.locker, "a", TTL).collect { env.forceRelease("a") }
    }

  /** No time passes, so no refresh can have found the loss. */
  private fun assertLossAtRelease(scope: suspend (TestScopeLocker) -> Unit) =
    runLockTest { env ->
      val loss = assertFailsWith<LockLostException> { scope(env) }

      assertThat(loss.keys()).containsExactly("a")
      assertThat(env.time.elapsed()).isEqualTo(Duration.ZERO)
    }

  @Test
  fun lossAtReleaseIsSuppressedInBlockFailure() =
    runLockTest { env ->
      val failure =
        assertFailsWith<ArithmeticException> {
          env.locker.withLock("a", TTL) {
            env.forceRelease("a")
            throw ArithmeticException()
          }
        }

      assertThat(failure.suppressed).singleElement().isInstanceOf(LockLostException::class.java)
    }

  private suspend fun recordCancellation(
    cancelled: MutableList<String>,
    name: String,
  ) {
    try {
      awaitCancellation()
    } catch (e: CancellationException) {
      assertThat(e.cause ?: e).isNotNull()
      cancelled += name
      throw e
    }
  }

  @Test
  fun blockThatIgnoresCancellationIsJoined() =
    runLockTest { env ->
      val loss =
        assertFailsWith<LockLostException> {
          env.locker.withLock("a", TTL) {
            env.forceRelease("a")
            withContext(NonCancellable) { delay(1.minutes) }
          }
        }

      assertThat(loss.reason()).isEqualTo(Reason.TAKEN)
      assertThat(env.time.elapsed()).isEqualTo(1.minutes)
    }

  @Test
  fun lossIsThrownEvenIfBlockSwallowsCancellation() =
    runLockTest { env ->
      assertFailsWith<LockLostException> {
        env.locker.withLock<String>("a", TTL) {
          env.forceRelease("a")
          try {
            awaitCancellation()
          } catch (_: CancellationException) {
            "done"
          }
        }
      }
    }

  @Test
  fun valueAfterDeadlineIsLossEvenBeforeTimerFires() =
    runLockTest { env ->
      val loss =
        assertFailsWith<LockLostException> {
          env.locker.withLock<String>("a", options { autoRefresh = false }) {
            env.time.pause(TTL)
            "late"
          }
        }

      assertThat(loss.reason()).isEqualTo(Reason.EXPIRED)
    }

  @Test
  fun blockFailureAfterDeadlineIsThrownWithLossSuppressed() =
    runLockTest { env ->
      val failure =
        assertFailsWith<ArithmeticException> {
          env.locker.withLock("a", TTL) {
            env.time.pause(TTL)
            throw ArithmeticException()
          }
        }

      assertThat(failure.suppressed).singleElement().isInstanceOf(LockLostException::class.java)
    }

  @Test
  fun failureOfCancelledBlockIsThrownWithLossSuppressed() =
    runLockTest { env ->
      val failure =
        assertFailsWith<ArithmeticException> {
          env.locker.withLock("a", TTL) {
            env.forceRelease("a")
            try {
              awaitCancellation()
            } finally {
              throw ArithmeticException()
            }
          }
        }

      assertThat(failure.suppressed).hasAtLeastOneElementOfType(LockLostException::class.java)
    }

  @Test
  fun lossIsThrownAtDeadlineWhenStoreDoesNotReply() =
    runLockTest { env ->
      env.store.onExtend = { Mono.never<Any>() }
      env.store.onRelease = { Mono.never<Any>() }

      val loss =
        assertFailsWith<LockLostException> { env.locker.withLock("a", TTL) { awaitCancellation() } }

      assertThat(loss.reason()).isEqualTo(Reason.UNREACHABLE)
      assertThat(env.time.elapsed()).isLessThanOrEqualTo(TTL)
    }

  @Test
  fun lossIsThrownEvenIfBlockReleasesAfterwards() =
    runLockTest { env ->
      assertFailsWith<LockLostException> {
        env.locker.withLock("a", TTL) { lock ->
          env.forceRelease("a")
          withContext(NonCancellable) {
            delay(TTL)
            lock.releaseAndJoin()
          }
        }
      }
    }

  @Test
  fun lossFailsCallerInsteadOfCancellingIt() =
    runLockTest { env ->
      supervisorScope {
        val caller =
          async {
            env.locker.withLock("a", TTL) {
              env.forceRelease("a")
              awaitCancellation()
            }
          }

        assertFailsWith<LockLostException> { caller.await() }
      }
    }

  @Test
  fun cancelledCallerStaysCancelledDespiteLoss() =
    runLockTest { env ->
      val caller =
        launch {
          env.locker.withLock("a", TTL) { withContext(NonCancellable) { delay(1.minutes) } }
        }
      delay(1.seconds)

      caller.cancel()
      env.forceRelease("a")
      caller.join()

      assertThat(env.time.elapsed()).isEqualTo(1.minutes)
      assertThat(caller.isCancelled).isTrue()
    }

  @Test
  fun lockOfNextHolderIsUntouchedAfterLoss() =
    runLockTest { env ->
      assertFailsWith<LockLostException> {
        env.locker.withLock("a", TTL) {
          env.forceRelease("a")
          env.other.acquire("a", 1.hours)
          awaitCancellation()
        }
      }

      assertThat(env.isFree("a")).isFalse()
    }

  @Test
  fun closeCancelsAndJoinsBlockAndThrowsLockerClosed() =
    runLockTest { env ->
      for (finishing in listOf(false, true)) {
        val locker = TestScopeLocker(this).locker
        val start = env.time.elapsed()
        launch {
          delay(1.seconds)
          locker.reactive.close().awaitSingleOrNull()
        }

        val closed =
          assertFailsWith<LockerClosedException> {
            locker.withLock("a", options { finishOnCancel = finishing }) {
              try {
                awaitCancellation()
              } finally {
                withContext(NonCancellable) { delay(1.minutes) }
              }
            }
          }

        assertThat(closed.keys()).containsExactly("a")
        val closeTimeout = if (finishing) 5.seconds else 0.seconds
        assertThat(env.time.elapsed() - start).isEqualTo(1.seconds + closeTimeout + 1.minutes)
      }
    }

  @Test
  fun closeFailsWaitingCaller() =
    runLockTest { env ->
      env.other.acquire("a", 1.hours)
      launch {
        delay(1.seconds)
        env.locker.reactive
          .close()
          .awaitSingleOrNull()
      }

      assertFailsWith<LockerClosedException> { env.locker.withLock("a", TTL) { } }

      assertThat(env.time.elapsed()).isEqualTo(1.seconds)
    }
}
