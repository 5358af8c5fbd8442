// SPDX-License-Identifier: Apache-2.0
package io.monolock.coroutines

import io.monolock.Lock
import io.monolock.LockNotAcquiredException
import io.monolock.LockStoreException
import io.monolock.LockerClosedException
import io.monolock.store.StoreFailure
import io.monolock.store.StoreProblem.Reason
import io.monolock.test.CapturedLog
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.async
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.cancel
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.delay
import kotlinx.coroutines.launch
import kotlinx.coroutines.test.TestScope
import kotlinx.coroutines.withContext
import kotlinx.coroutines.withTimeout
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Test
import org.junit.jupiter.params.ParameterizedTest
import org.junit.jupiter.params.provider.EnumSource
import reactor.core.publisher.Mono
import kotlin.test.assertFailsWith
import kotlin.time.Duration.Companion.hours
import kotlin.time.Duration.Companion.minutes
import kotlin.time.Duration.Companion.seconds

class WhileLeaderTest {
  private val events = mutableListOf<String>()

  /** An election that never ends would keep virtual time running, so this fails and stops it. */
  private fun runElectionTest(test: suspend TestScope.(TestScopeLocker) -> Unit) =
    runLockTest { env ->
      try {
        withTimeout(10.minutes) { test(env) }
      } finally {
        env.locker.close()
      }
    }

  /** Runs until cancelled, and then takes longer than the TTL to clean up. */
  private suspend fun work(name: String) {
    events += "$name starts"
    try {
      awaitCancellation()
    } finally {
      withContext(NonCancellable) { delay(TTL * 2) }
      events += "$name ends"
    }
  }

  private fun TestScopeLocker.failWith(reason: Reason) {
    store.onAcquire = { Mono.error<Any>(StoreFailure(reason, false, "no", null)) }
    store.onExtend = store.onAcquire
  }

  @Test
  fun followerTakesOverAfterCancelledBlockHasEnded() =
    runElectionTest { env ->
      val finishing = options { finishOnCancel = true }
      val leader = launch { env.locker.whileLeader("a", finishing) { work("A") } }
      delay(1.seconds)
      val follower = async { env.other.whileLeader("a", TTL) { events.toList() } }
      delay(1.minutes)

      leader.cancel()

      assertThat(follower.await()).containsExactly("A starts", "A ends")
      assertThat(env.isFree("a")).isTrue()
    }

  @Test
  fun lostTermIsJoinedBeforeNextOne() =
    runElectionTest { env ->
      val leader = launch { env.locker.whileLeader("a", TTL) { work("A") } }
      delay(1.seconds)

      env.forceRelease("a")
      delay(1.minutes)

      assertThat(events).containsExactly("A starts", "A ends", "A starts")
      leader.cancelAndJoin()
    }

  @Test
  fun releaseEndsTerm() =
    runElectionTest { env ->
      val locks = mutableListOf<Lock>()
      val leader =
        launch {
          env.locker.whileLeader("a", TTL) { lock ->
            locks += lock
            work("A")
          }
        }
      delay(1.seconds)

      locks[0].releaseAndJoin()
      delay(1.minutes)

      assertThat(events).containsExactly("A starts", "A ends", "A starts")
      leader.cancelAndJoin()
    }

  @Test
  fun leaderIsReelectedAfterRefusedLoginsWithoutFloodingStore() =
    runElectionTest { env ->
      val leader = launch { env.locker.whileLeader("a", TTL) { work("A") } }
      delay(1.seconds)

      env.failWith(Reason.PERMISSION)
      delay(1.minutes)
      env.store.calls = 0
      delay(1.minutes)
      assertThat(env.store.calls).isBetween(12, 25)
      env.store.onAcquire = { it }
      env.store.onExtend = { it }
      delay(6.seconds)

      assertThat(events).containsExactly("A starts", "A ends", "A starts")
      leader.cancelAndJoin()
    }

  @Test
  fun outageIsLoggedOnceWhileWaiting() =
    runElectionTest { env ->
      val outage = StoreFailure(Reason.UNAVAILABLE, true, "down", null)
      env.store.onAcquire = { Mono.error<Any>(outage) }

      CapturedLog().use { log ->
        val candidate = launch { env.locker.whileLeader("a") { work("A") } }
        delay(1.minutes)
        candidate.cancelAndJoin()

        assertThat(log.lines("WARN").filter { "Leader election for a" in it }).hasSize(1)
      }
    }

  @ParameterizedTest
  @EnumSource(names = ["MISUSE", "UNAVAILABLE"])
  fun misuseOrClosedStoreIsThrown(reason: Reason) =
    runElectionTest { env ->
      env.failWith(reason)

      assertFailsWith<LockStoreException> { env.locker.whileLeader("a") { work("A") } }
    }

  @Test
  fun leaderOutlastsMaxHold() =
    runLockTest { env ->
      val leader = launch { env.locker.whileLeader("a", 10.minutes) { work("A") } }
      delay(23.hours)
      val follower = launch { env.other.whileLeader("a") { work("B") } }

      delay(2.hours)

      assertThat(events).containsExactly("A starts")
      follower.cancelAndJoin()
      leader.cancelAndJoin()
    }

  @Test
  fun lockErrorOfBlockIsThrownAndNotRetried() =
    runElectionTest { env ->
      env.other.acquire("busy", 1.hours)

      assertFailsWith<LockNotAcquiredException> {
        env.locker.whileLeader("a") { env.locker.withLock("busy") { } }
      }
      assertThat(env.isFree("a")).isTrue()
    }

  @Test
  fun announcedShutdownJoinsBlockAndReleases() =
    runElectionTest { env ->
      launch {
        delay(1.seconds)
        env.locker.reactive.announceShutdown()
      }

      assertFailsWith<LockerClosedException> { env.locker.whileLeader("a", TTL) { work("A") } }

      assertThat(events).containsExactly("A starts", "A ends")
      assertThat(env.isFree("a")).isTrue()
    }

  @Test
  fun closeInCancelledCoroutineEndsElection() =
    runElectionTest { env ->
      launch {
        delay(1.seconds)
        cancel()
        env.locker.close()
        events += "closed"
      }

      assertFailsWith<LockerClosedException> { env.locker.whileLeader("a", TTL) { work("A") } }

      assertThat(events).containsExactly("A starts", "closed", "A ends")
    }
}
