// SPDX-License-Identifier: Apache-2.0
package io.monolock.coroutines

import kotlinx.coroutines.CoroutineDispatcher
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.Runnable
import kotlinx.coroutines.async
import kotlinx.coroutines.delay
import kotlinx.coroutines.flow.flowOf
import kotlinx.coroutines.flow.single
import kotlinx.coroutines.launch
import kotlinx.coroutines.reactor.awaitSingleOrNull
import kotlinx.coroutines.withContext
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Test
import org.junit.jupiter.params.ParameterizedTest
import org.junit.jupiter.params.provider.ValueSource
import kotlin.coroutines.CoroutineContext
import kotlin.time.Duration.Companion.seconds

/** A lock covers its block from the grant to the block's end, however late the coroutine runs. */
class BusyDispatcherTest {
  /** Runs nothing until the test drains it. */
  private class StalledDispatcher : CoroutineDispatcher() {
    private val tasks = ArrayDeque<Runnable>()

    override fun dispatch(
      context: CoroutineContext,
      block: Runnable,
    ) {
      tasks += block
    }

    fun drain() {
      while (tasks.isNotEmpty()) {
        tasks.removeFirst().run()
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = ["withLock", "tryWithLock", "mutex", "tryMutex", "flow"])
  fun lockIsRefreshedUntilCoroutineResumes(form: String) =
    runLockTest { env ->
      val dispatcher = StalledDispatcher()
      val result =
        async(dispatcher) {
          runCatching {
            when (form) {
              "withLock" -> env.locker.withLock("a", TTL) { "done" }
              "tryWithLock" -> env.locker.tryWithLock("a", TTL) { "done" }
              "mutex" -> env.locker.mutex("a", TTL).withLock { "done" }
              "tryMutex" -> env.locker.mutex("a", TTL).tryWithLock { "done" }
              else -> flowOf("done").withLock(env.locker, "a", TTL).single()
            }
          }
        }

      while (!result.isCompleted) {
        dispatcher.drain()
        delay(TTL * 3)
      }

      assertThat(result.await().getOrThrow()).isEqualTo("done")
      assertThat(env.isFree("a")).isTrue()
    }

  @Test
  fun closingLockerReleasesOnlyAfterCancelledBlockEnds() =
    runLockTest { env ->
      var releases = 0
      env.store.onRelease = { release -> release.doOnSuccess { releases++ } }
      launch {
        runCatching {
          env.locker.withLock(
            "a",
            TTL,
          ) { withContext(NonCancellable) { delay(3.seconds) } }
        }
      }
      delay(1.seconds)
      val closing =
        launch {
          env.locker.reactive
            .close()
            .awaitSingleOrNull()
        }

      delay(1.seconds)
      assertThat(releases).isZero()
      closing.join()

      assertThat(releases).isOne()
    }
}
