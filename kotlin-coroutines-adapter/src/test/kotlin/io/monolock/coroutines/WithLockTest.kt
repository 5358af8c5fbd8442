// SPDX-License-Identifier: Apache-2.0
package io.monolock.coroutines

import io.monolock.LockLostException
import io.monolock.LockNotAcquiredException
import io.monolock.LockStoreException
import io.monolock.LockerClosedException
import io.monolock.ReactiveLocker
import io.monolock.store.StoreFailure
import io.monolock.store.StoreProblem
import kotlinx.coroutines.delay
import kotlinx.coroutines.job
import kotlinx.coroutines.launch
import kotlinx.coroutines.reactor.awaitSingleOrNull
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Test
import org.junit.jupiter.params.ParameterizedTest
import org.junit.jupiter.params.provider.MethodSource
import reactor.core.publisher.Mono
import kotlin.coroutines.coroutineContext
import kotlin.test.assertFailsWith
import kotlin.time.Duration
import kotlin.time.Duration.Companion.hours
import kotlin.time.Duration.Companion.minutes
import kotlin.time.Duration.Companion.seconds
import kotlin.time.toJavaDuration

class WithLockTest {
  @Test
  fun blockValueIsReturnedAndKeyIsReleased() =
    runLockTest { env ->
      val value =
        env.locker.withLock("a", TTL) { lock ->
          assertThat(lock.isValid).isTrue()
          assertThat(env.isFree("a")).isFalse()
          "done"
        }

      assertThat(value).isEqualTo("done")
      assertThat(env.isFree("a")).isTrue()
    }

  @Test
  fun blockFailureIsThrownAndKeyIsReleased() =
    runLockTest { env ->
      val thrown = Exception("own")

      val failure = assertFailsWith<Exception> { env.locker.withLock("a", TTL) { throw thrown } }

      assertThat(failure.original()).isSameAs(thrown)
      assertThat(failure.suppressed).isEmpty()
      assertThat(env.isFree("a")).isTrue()
    }

  @Test
  fun multipleKeysAreAcquiredTogether() =
    runLockTest { env ->
      env.locker.withLock(listOf("b", "a"), TTL) { lock ->
        assertThat(lock.keys()).containsExactly("a", "b")
        assertThat(env.isFree("a") || env.isFree("b")).isFalse()
      }

      assertThat(env.isFree("a") && env.isFree("b")).isTrue()
    }

  @Test
  fun ttlArgumentOverridesOnlyDefaultTtl() =
    runLockTest { env ->
      val locker =
        ReactiveLocker
          .builder(env.store.store)
          .timer(env.time)
          .publishOn(env.time)
          .defaults(lockOptions(1.hours) { fenced = true })
          .build()
          .suspending()

      locker.withLock("a", TTL) { lock ->
        assertThat(lock.fencingToken()).isPresent()
        assertThat(lock.remaining()).isLessThan(TTL.toJavaDuration())
      }
      locker.tryWithLock("a", TTL) { lock ->
        assertThat(lock.fencingToken()).isPresent()
        assertThat(lock.remaining()).isLessThan(TTL.toJavaDuration())
      }
      assertThat(locker.acquire("b", TTL).fencingToken()).isPresent()
      assertThat(locker.tryAcquire("c", TTL) { metadata = "m" }?.metadata()).isEqualTo("m")
    }

  @Test
  fun lockIsRefreshedWhileBlockRuns() =
    runLockTest { env ->
      val block = launch { env.locker.withLock("a", TTL) { delay(5.minutes) } }

      delay(5.minutes - 1.seconds)
      assertThat(env.other.tryAcquire("a", TTL)).isNull()
      block.join()

      assertThat(block.isCancelled).isFalse()
      assertThat(env.isFree("a")).isTrue()
    }

  @Test
  fun childrenAreJoinedBeforeRelease() =
    runLockTest { env ->
      val block = launch { env.locker.withLock("a", TTL) { launch { delay(1.minutes) } } }

      delay(59.seconds)
      assertThat(env.other.tryAcquire("a", TTL)).isNull()
      block.join()

      assertThat(env.time.elapsed()).isGreaterThanOrEqualTo(1.minutes)
      assertThat(env.isFree("a")).isTrue()
    }

  @Test
  fun childFailureIsThrownAndKeyIsReleased() =
    runLockTest { env ->
      assertFailsWith<ArithmeticException> {
        env.locker.withLock("a", TTL) {
          launch { throw ArithmeticException() }
          delay(1.hours)
        }
      }

      assertThat(env.time.elapsed()).isEqualTo(Duration.ZERO)
      assertThat(env.isFree("a")).isTrue()
    }

  @ParameterizedTest
  @MethodSource("fatal")
  fun fatalErrorIsThrownAndKeyIsReleased(fatal: Throwable) =
    runLockTest { env ->
      val failure = assertFailsWith<Throwable> { env.locker.withLock("a", TTL) { throw fatal } }
      val later =
        assertFailsWith<Throwable> {
          env.locker.withLock("b", TTL) {
            delay(1.seconds)
            throw fatal
          }
        }

      assertThat(failure.original()).isSameAs(fatal)
      assertThat(later.original()).isSameAs(fatal)
      assertThat(env.isFree("a") && env.isFree("b")).isTrue()
    }

  @Test
  fun blockCanReleaseEarlyAndContinue() =
    runLockTest { env ->
      val value =
        env.locker.withLock("a", TTL) { lock ->
          assertThat(lock.releaseAndJoin()).isTrue()
          assertThat(env.isFree("a")).isTrue()
          delay(1.minutes)
          "done"
        }

      assertThat(value).isEqualTo("done")
    }

  @Test
  fun blockCanExtendLock() =
    runLockTest { env ->
      env.locker.withLock("a", options { autoRefresh = false }) { lock ->
        lock.extend(1.minutes)
        delay(59.seconds)
        assertThat(lock.isValid).isTrue()
      }
    }

  @Test
  fun lockIsInContextOfBlockAndChildren() =
    runLockTest { env ->
      env.locker.withLock("a", TTL) { outer ->
        assertThat(coroutineContext[HeldLock]?.lock).isSameAs(outer)
        launch { assertThat(coroutineContext[HeldLock]?.lock).isSameAs(outer) }
        env.locker.withLock("b", TTL) { inner ->
          assertThat(coroutineContext[HeldLock]?.lock).isSameAs(inner)
        }
        assertThat(coroutineContext[HeldLock]?.lock).isSameAs(outer)
      }

      assertThat(coroutineContext[HeldLock]).isNull()
    }

  @Test
  fun cancellationMessageAndMutexShowKeysOnOneShortLine() =
    runLockTest { env ->
      val key = "a\nb" + "x".repeat(10_000)
      var message: String? = null

      assertFailsWith<LockLostException> {
        env.locker.withLock(key, TTL) {
          coroutineContext.job.invokeOnCompletion { message = it?.message }
          env.locker.reactive
            .forceRelease(key)
            .awaitSingleOrNull()
          delay(1.hours)
        }
      }

      assertThat(listOf(message, env.locker.mutex(key, TTL).toString())).allSatisfy {
        assertThat(it).contains("a\\nb").hasSizeLessThan(400)
      }
    }

  @Test
  fun toStringOmitsOwnerToken() =
    runLockTest { env ->
      env.locker.withLock("a", TTL) { lock ->
        assertThat(lock.toString()).contains("[a]").doesNotContain(lock.token())
        assertThat(coroutineContext.toString()).contains("[a]").doesNotContain(lock.token())
      }
    }

  @Test
  fun lockExceptionsAreThrownWithoutCopying() =
    runLockTest { env ->
      val storeFailure = StoreFailure(StoreProblem.Reason.PERMISSION, false, "no", null)
      env.other.acquire("a", 1.hours)

      val busy = assertFailsWith<LockNotAcquiredException> { env.locker.withLock("a", TTL) { } }
      env.store.onAcquire = { Mono.error<Any>(storeFailure) }
      val broken = assertFailsWith<LockStoreException> { env.locker.withLock("b", TTL) { } }
      env.locker.reactive
        .close()
        .awaitSingleOrNull()
      val closed = assertFailsWith<LockerClosedException> { env.locker.withLock("c", TTL) { } }

      assertThat(busy.waited().toSeconds()).isEqualTo(10)
      assertThat(busy.cause).isNull()
      assertThat(broken.reason()).isEqualTo(StoreProblem.Reason.PERMISSION)
      assertThat(broken.cause).isSameAs(storeFailure)
      assertThat(closed.keys()).containsExactly("c")
      assertThat(closed.cause).isNull()
    }

  @Test
  fun invalidArgumentsAreRejectedBeforeAnyCommand() =
    runLockTest { env ->
      val bad: List<suspend () -> Unit> =
        listOf(
          { env.locker.withLock("", TTL) { } },
          { env.locker.withLock(emptyList(), TTL) { } },
          { env.locker.withLock("a", Duration.ZERO) { } },
          { env.locker.withLock("a", -TTL) { } },
          { env.locker.withLock("a", Duration.INFINITE) { } },
          { env.locker.acquire("a", TTL) { maxHold = Duration.ZERO } },
          { env.locker.tryAcquire(listOf("a", ""), TTL) },
        )

      bad.forEach { assertFailsWith<IllegalArgumentException> { it() } }

      assertThat(env.store.calls).isZero()
    }

  @ParameterizedTest
  @MethodSource("failedReleases")
  fun failedReleaseKeepsValueAndDelaysItAtMostOneSecond(releaseReply: Mono<*>) =
    runLockTest { env ->
      env.store.onRelease = { releaseReply }

      assertThat(env.locker.withLock("a", TTL) { "done" }).isEqualTo("done")
      assertThat(env.time.elapsed()).isLessThanOrEqualTo(1.seconds)
    }

  companion object {
    @JvmStatic
    fun fatal(): List<Throwable> =
      listOf(NoClassDefFoundError("x"), StackOverflowError("x"), OutOfMemoryError("x"))

    @JvmStatic
    fun failedReleases(): List<Mono<*>> =
      listOf(
        Mono.error<Any>(StoreFailure(StoreProblem.Reason.PERMISSION, false, "no", null)),
        Mono.error<Any>(StoreFailure(StoreProblem.Reason.UNAVAILABLE, true, "no", null)),
        Mono.never<Any>(),
      )
  }
}
