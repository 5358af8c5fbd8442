// SPDX-License-Identifier: Apache-2.0
@file:OptIn(ExperimentalCoroutinesApi::class)

package io.monolock.coroutines.test

import io.monolock.LockNotAcquiredException
import io.monolock.LockOptions
import io.monolock.ReactiveLocker
import io.monolock.memory.InMemoryLockStore
import kotlinx.coroutines.ExperimentalCoroutinesApi
import kotlinx.coroutines.delay
import kotlinx.coroutines.launch
import kotlinx.coroutines.reactor.awaitSingle
import kotlinx.coroutines.reactor.awaitSingleOrNull
import kotlinx.coroutines.reactor.mono
import kotlinx.coroutines.test.StandardTestDispatcher
import kotlinx.coroutines.test.TestScope
import kotlinx.coroutines.test.UnconfinedTestDispatcher
import kotlinx.coroutines.test.advanceUntilIdle
import kotlinx.coroutines.test.currentTime
import kotlinx.coroutines.test.runTest
import org.assertj.core.api.Assertions.assertThat
import org.assertj.core.api.Assertions.catchThrowable
import org.junit.jupiter.api.Test
import reactor.core.publisher.Mono
import java.time.Duration

class VirtualLockerTest {
  private val options =
    LockOptions.of(Duration.ofSeconds(30)).waitAtMost(Duration.ofMinutes(1))

  /** Two lockers on one store, which stand for two processes. */
  private class TwoProcesses(
    test: TestScope,
  ) {
    private val store = InMemoryLockStore.create(test.testScheduler.asReactorScheduler())
    val first: ReactiveLocker = test.virtualLocker(store)
    val second: ReactiveLocker = test.virtualLocker(store)
  }

  private fun TestScope.work(millis: Long): Mono<Unit> =
    mono(StandardTestDispatcher(testScheduler)) { delay(millis) }

  @Test
  fun waiterAcquiresLockAfterHolderExpires() =
    runTest {
      val lockers = TwoProcesses(this)
      lockers.second.acquire("a", options).awaitSingle()

      assertThat(
        lockers.first
          .acquire("a", options)
          .awaitSingle()
          .isValid,
      ).isTrue()

      assertThat(currentTime).isBetween(30_000, 31_000)
    }

  @Test
  fun waiterTimesOutInVirtualTime() =
    runTest {
      val lockers = TwoProcesses(this)
      lockers.second.acquire("a", Duration.ofHours(1)).awaitSingle()

      val failure =
        runCatching { lockers.first.acquire("a", options).awaitSingle() }.exceptionOrNull()

      assertThat(failure).isInstanceOf(LockNotAcquiredException::class.java)
      assertThat(currentTime).isBetween(60_000, 60_100)
    }

  @Test
  fun lockIsRefreshedWhileBodyRunsForHours() =
    runTest {
      val lockers = TwoProcesses(this)
      val work =
        launch { lockers.first.withLock("a", options, work(7_200_000)).awaitSingleOrNull() }

      delay(7_199_000)
      assertThat(lockers.second.tryAcquire("a", options).awaitSingleOrNull()).isNull()
      work.join()

      assertThat(lockers.second.tryAcquire("a", options).awaitSingleOrNull()).isNotNull()
    }

  @Test
  fun advanceUntilIdleRunsBodiesAndReturnsWhileLockIsHeld() =
    runTest {
      val locker = virtualLocker()
      val done = launch { locker.withLock("a", options, work(1_000)).awaitSingleOrNull() }
      val held = launch { locker.withLock("b", options, Mono.never<Unit>()).awaitSingleOrNull() }

      advanceUntilIdle()

      assertThat(done.isCompleted).isTrue()
      assertThat(held.isActive).isTrue()
      assertThat(currentTime).isEqualTo(1_000)
      held.cancel()
    }

  @Test
  fun lockerWorksWithUnconfinedTestDispatcher() =
    runTest(UnconfinedTestDispatcher()) {
      val lockers = TwoProcesses(this)
      lockers.second.acquire("a", options).awaitSingle()
      val waiter = launch { lockers.first.acquire("a", options).awaitSingle() }

      delay(29_000)
      assertThat(waiter.isActive).isTrue()
      delay(3_000)
      assertThat(waiter.isCompleted).isTrue()
    }

  @Test
  fun builderSettingsAreApplied() =
    runTest {
      val locker = virtualLocker { defaults(options) }

      assertThat(locker.defaults()).isSameAs(options)
    }

  @Test
  fun throwingTaskFailsTest() {
    val failure =
      catchThrowable {
        runTest {
          testScheduler.asReactorScheduler().schedule { throw IllegalStateException("broken") }
          delay(1)
        }
      }

    assertThat(failure).hasStackTraceContaining("broken")
  }
}
