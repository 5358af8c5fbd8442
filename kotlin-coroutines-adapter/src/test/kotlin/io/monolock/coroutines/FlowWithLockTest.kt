// SPDX-License-Identifier: Apache-2.0
package io.monolock.coroutines

import io.monolock.LockLostException
import io.monolock.LockNotAcquiredException
import kotlinx.coroutines.CoroutineName
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.currentCoroutineContext
import kotlinx.coroutines.delay
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.flow.buffer
import kotlinx.coroutines.flow.catch
import kotlinx.coroutines.flow.collect
import kotlinx.coroutines.flow.emptyFlow
import kotlinx.coroutines.flow.first
import kotlinx.coroutines.flow.flow
import kotlinx.coroutines.flow.flowOf
import kotlinx.coroutines.flow.flowOn
import kotlinx.coroutines.flow.map
import kotlinx.coroutines.flow.onEach
import kotlinx.coroutines.flow.take
import kotlinx.coroutines.flow.toList
import kotlinx.coroutines.launch
import kotlinx.coroutines.withContext
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Test
import kotlin.test.assertFailsWith
import kotlin.test.fail
import kotlin.time.Duration.Companion.hours
import kotlin.time.Duration.Companion.minutes
import kotlin.time.Duration.Companion.seconds

class FlowWithLockTest {
  @Test
  fun elementsAreEmittedUnderLockAndKeysAreReleased() =
    runLockTest { env ->
      val seen = mutableListOf<Int>()

      flowOf(1, 2, 3).withLock(env.locker, listOf("a", "b"), TTL).collect {
        assertThat(env.isFree("a") || env.isFree("b")).isFalse()
        seen += it
      }

      assertThat(seen).containsExactly(1, 2, 3)
      assertThat(env.isFree("a") && env.isFree("b")).isTrue()
    }

  @Test
  fun eachCollectionAcquiresItsOwnLock() =
    runLockTest { env ->
      val tokens =
        flow {
          emit(currentCoroutineContext()[HeldLock]!!.lock.token())
        }.withLock(env.locker, "a", TTL)
      assertThat(env.isFree("a")).isTrue()

      assertThat(tokens.first()).isNotEqualTo(tokens.first())
    }

  @Test
  fun upstreamSeesLockAndCollectorKeepsItsContext() =
    runLockTest { env ->
      withContext(CoroutineName("collector")) {
        val upstream =
          flow {
            assertThat(currentCoroutineContext()[HeldLock]?.lock?.keys()).containsExactly("a")
            assertThat(currentCoroutineContext()[CoroutineName]?.name).isEqualTo("collector")
            emit(1)
            delay(1.seconds)
            emit(2)
          }

        upstream.withLock(env.locker, "a", options()).collect {
          assertThat(currentCoroutineContext()[HeldLock]).isNull()
          assertThat(currentCoroutineContext()[CoroutineName]?.name).isEqualTo("collector")
        }
        upstream
          .withLock(env.locker, "a", TTL)
          .flowOn(CoroutineName("collector"))
          .buffer(1)
          .map { it + 1 }
          .collect()
      }
    }

  @Test
  fun lockIsRefreshedWhileCollectorWorks() =
    runLockTest { env ->
      flowOf(1, 2).withLock(env.locker, "a", TTL).collect {
        delay(1.minutes)
        assertThat(env.other.tryAcquire("a", TTL)).isNull()
      }
    }

  @Test
  fun upstreamFailurePropagatesAndReleasesKey() =
    runLockTest { env ->
      val failing =
        flow {
          emit(1)
          throw ArithmeticException()
        }

      assertFailsWith<ArithmeticException> { failing.withLock(env.locker, "a", TTL).collect() }

      assertThat(env.isFree("a")).isTrue()
      assertThat(
        failing.withLock(env.locker, "a", TTL).catch { emit(2) }.toList(),
      ).containsExactly(1, 2)
    }

  @Test
  fun collectorFailurePropagatesAndReleasesKey() =
    runLockTest { env ->
      assertFailsWith<ArithmeticException> {
        flowOf(1).withLock(env.locker, "a", TTL).collect { throw ArithmeticException() }
      }

      assertThat(env.isFree("a")).isTrue()
    }

  @Test
  fun earlyEndOfCollectionReleasesKeyImmediately() =
    runLockTest { env ->
      val endless =
        flow {
          while (true) {
            emit(1)
          }
        }

      assertThat(endless.withLock(env.locker, "a", TTL).first()).isEqualTo(1)
      assertThat(env.isFree("a")).isTrue()
      assertThat(endless.withLock(env.locker, "a", TTL).take(2).toList()).hasSize(2)
      assertThat(env.isFree("a")).isTrue()
      assertThat(endless.take(2).withLock(env.locker, "a", TTL).toList()).hasSize(2)
      assertThat(env.isFree("a")).isTrue()
      assertThat(emptyFlow<Int>().withLock(env.locker, "a", TTL).toList()).isEmpty()
      assertThat(env.isFree("a")).isTrue()
    }

  @Test
  fun cancelledCollectionKeepsLockUntilUpstreamEnds() =
    runLockTest { env ->
      val nonCancellable = flow<Int> { withContext(NonCancellable) { delay(1.minutes) } }
      val collection = launch { nonCancellable.withLock(env.locker, "a", TTL).collect() }
      delay(1.seconds)

      collection.cancel()
      delay(58.seconds)
      assertThat(env.other.tryAcquire("a", TTL)).isNull()
      collection.join()

      assertThat(env.isFree("a")).isTrue()
    }

  @Test
  fun lossCancelsUpstreamAndIsThrown() =
    runLockTest { env ->
      val loss =
        assertFailsWith<LockLostException> {
          flow<Int> {
            env.forceRelease("a")
            awaitCancellation()
          }.withLock(env.locker, "a", TTL).collect()
        }

      assertThat(loss.suppressed).isEmpty()
    }

  @Test
  fun lossCancelsCollectorDuringElement() =
    runLockTest { env ->
      assertFailsWith<LockLostException> {
        flowOf(1).withLock(env.locker, "a", TTL).collect {
          env.forceRelease("a")
          awaitCancellation()
        }
      }
    }

  @Test
  fun elementAfterDeadlineIsNotEmitted() =
    runLockTest { env ->
      val seen = mutableListOf<Int>()

      val loss =
        assertFailsWith<LockLostException> {
          flow {
            emit(1)
            env.time.pause(TTL)
            emit(2)
          }.withLock(env.locker, "a", TTL).onEach { seen += it }.collect()
        }

      assertThat(seen).containsExactly(1)
      assertThat(loss.suppressed).isEmpty()
    }

  @Test
  fun completionAfterDeadlineThrowsLoss() =
    runLockTest { env ->
      assertFailsWith<LockLostException> {
        flow<Int> { env.time.pause(TTL) }.withLock(env.locker, "a", TTL).collect()
      }
    }

  @Test
  fun upstreamIsNotCollectedWithoutLock() =
    runLockTest { env ->
      env.other.acquire("a", 1.hours)

      assertFailsWith<LockNotAcquiredException> {
        flow<Int> { fail("collected") }.withLock(env.locker, "a", TTL).collect()
      }
    }

  @Test
  fun invalidArgumentsAreRejectedEagerly() =
    runLockTest { env ->
      val upstream: Flow<Int> = flowOf(1)

      assertFailsWith<IllegalArgumentException> { upstream.withLock(env.locker, "", TTL) }
      assertFailsWith<IllegalArgumentException> { upstream.withLock(env.locker, emptyList(), TTL) }
      assertFailsWith<IllegalArgumentException> { upstream.withLock(env.locker, "a", -TTL) }
    }
}
