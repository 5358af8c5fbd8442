// SPDX-License-Identifier: Apache-2.0
package io.monolock.coroutines

import io.monolock.Lock
import io.monolock.LockLostException
import io.monolock.LockStoreException
import io.monolock.LockerClosedException
import io.monolock.ReactiveLocker
import io.monolock.reactor.ReentrantLocker
import io.monolock.store.StoreFailure
import io.monolock.store.StoreProblem
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.delay
import kotlinx.coroutines.flow.single
import kotlinx.coroutines.launch
import kotlinx.coroutines.reactor.awaitSingleOrNull
import kotlinx.coroutines.withContext
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Test
import reactor.core.publisher.Mono
import kotlin.test.assertFailsWith
import kotlin.test.fail
import kotlin.time.Duration
import kotlin.time.Duration.Companion.hours
import kotlin.time.Duration.Companion.milliseconds
import kotlin.time.Duration.Companion.minutes
import kotlin.time.Duration.Companion.seconds
import kotlin.time.toKotlinDuration

class SuspendingLockerTest {
  @Test
  fun lockerDefaultsApplyWithoutOptions() =
    runLockTest { env ->
      val locker = lockerWithDefaults(env)

      locker.withLock("a") { lock -> assertHasDefaults(lock) }
      locker.tryWithLock("a") { lock -> assertHasDefaults(lock) }
      locker.mutex("a").withLock { lock -> assertHasDefaults(lock) }
      assertHasDefaults(locker.acquire("a"))
      assertHasDefaults(locker.tryAcquire("b")!!)
      assertThat(locker.acquire("c") { metadata = "m" }.metadata()).isEqualTo("m")
    }

  @Test
  fun listIsForwardedThroughWrappers() =
    runLockTest { env ->
      env.locker.acquire(listOf("order:1", "stock:1"))

      val wrapped = ReentrantLocker.wrap(env.other.reactive).suspending()

      assertThat(wrapped.list("order:").single().key).isEqualTo("order:1")
    }

  private fun lockerWithDefaults(env: TestScopeLocker): SuspendingLocker =
    ReactiveLocker
      .builder(env.store.store)
      .timer(env.time)
      .publishOn(env.time)
      .defaults(lockOptions(1.hours) { fenced = true })
      .build()
      .suspending()

  private fun assertHasDefaults(lock: Lock) {
    assertThat(lock.fencingToken()).isPresent()
    assertThat(lock.remaining().toKotlinDuration()).isGreaterThan(50.minutes)
  }

  @Test
  fun tryWithLockReturnsBlockValueAndReleasesKey() =
    runLockTest { env ->
      val value =
        env.locker.tryWithLock("a") {
          assertThat(env.isFree("a")).isFalse()
          "done"
        }

      assertThat(value).isEqualTo("done")
      assertThat(env.isFree("a")).isTrue()
    }

  @Test
  fun tryWithLockReturnsNullImmediatelyWhenKeyIsBusy() =
    runLockTest { env ->
      env.other.acquire("a", 1.hours)
      val longWait = options { waitAtMost = 1.hours }

      val values =
        listOf<Any?>(
          env.locker.tryWithLock("a") { fail("the block ran") },
          env.locker.tryWithLock("a", longWait) { fail("the block ran") },
          env.locker.tryWithLock(listOf("b", "a"), TTL) { fail("the block ran") },
          env.locker.mutex("a", longWait).tryWithLock { fail("the block ran") },
        )

      assertThat(values).hasSize(4).containsOnlyNulls()
      assertThat(env.time.elapsed()).isEqualTo(Duration.ZERO)
      assertThat(env.isFree("b")).isTrue()
    }

  @Test
  fun tryWithLockRefreshesLockWhileBlockRuns() =
    runLockTest { env ->
      val block = launch { env.locker.tryWithLock("a", TTL) { delay(5.minutes) } }

      delay(5.minutes - 1.seconds)
      assertThat(env.other.tryAcquire("a", TTL)).isNull()
      block.join()

      assertThat(block.isCancelled).isFalse()
      assertThat(env.isFree("a")).isTrue()
    }

  @Test
  fun cancelledTryWithLockKeepsLockUntilBlockEnds() =
    runLockTest { env ->
      val caller =
        launch {
          env.locker.tryWithLock("a", TTL) { withContext(NonCancellable) { delay(1.minutes) } }
        }
      delay(1.seconds)

      caller.cancel()
      delay(58.seconds)
      assertThat(env.other.tryAcquire("a", TTL)).isNull()
      caller.join()

      assertThat(env.time.elapsed()).isEqualTo(1.minutes)
      assertThat(env.isFree("a")).isTrue()
    }

  @Test
  fun tryWithLockThrowsLossInsteadOfReturningNull() =
    runLockTest { env ->
      assertFailsWith<LockLostException> {
        env.locker.tryWithLock("a", TTL) {
          env.forceRelease("a")
          awaitCancellation()
        }
      }
    }

  @Test
  fun tryWithLockThrowsStoreAndClosedErrors() =
    runLockTest { env ->
      env.store.onAcquire =
        { Mono.error<Any>(StoreFailure(StoreProblem.Reason.UNAVAILABLE, true, "no", null)) }
      assertFailsWith<LockStoreException> { env.locker.tryWithLock("a") { } }
      env.locker.reactive
        .close()
        .awaitSingleOrNull()
      assertFailsWith<LockerClosedException> { env.locker.tryWithLock("a") { } }
    }

  @Test
  fun mutexesOnSameKeyExcludeEachOther() =
    runLockTest { env ->
      val mutexes =
        listOf(env.locker.mutex("a", TTL), env.locker.mutex("a", TTL), env.other.mutex("a"))
      var inside = 0
      val jobs =
        mutexes.map { mutex ->
          launch {
            repeat(3) {
              mutex.withLock {
                assertThat(++inside).isEqualTo(1)
                delay(100.milliseconds)
                inside--
              }
            }
          }
        }

      jobs.forEach { it.join() }

      assertThat(jobs).noneMatch { it.isCancelled }
      assertThat(env.time.elapsed()).isGreaterThanOrEqualTo(900.milliseconds)
      assertThat(env.isFree("a")).isTrue()
    }

  @Test
  fun multiKeyMutexAcquiresAllKeys() =
    runLockTest { env ->
      val keys = env.locker.mutex(listOf("b", "a")).withLock { it.keys() }
      val attempt = env.locker.mutex(listOf("b", "a"), TTL).tryWithLock { it.keys() }

      assertThat(keys).containsExactly("a", "b").isEqualTo(attempt)
      assertThat(env.isFree("a") && env.isFree("b")).isTrue()
    }

  @Test
  fun invalidMutexArgumentsAreRejectedEagerly() =
    runLockTest { env ->
      assertFailsWith<IllegalArgumentException> { env.locker.mutex("") }
      assertFailsWith<IllegalArgumentException> { env.locker.mutex(emptyList()) }
      assertFailsWith<IllegalArgumentException> { env.locker.mutex("a", Duration.ZERO) }
      assertThat(env.store.calls).isZero()
    }
}
