// SPDX-License-Identifier: Apache-2.0
package io.monolock.coroutines

import io.monolock.LockActivity
import io.monolock.LockLostException
import io.monolock.LockNotAcquiredException
import io.monolock.LockOptions
import io.monolock.LockStoreException
import io.monolock.LockerClosedException
import io.monolock.ReactiveLocker
import io.monolock.memory.InMemoryLockStore
import io.monolock.store.StoreFailure
import io.monolock.store.StoreProblem
import kotlinx.coroutines.launch
import kotlinx.coroutines.reactor.awaitSingleOrNull
import kotlinx.coroutines.test.runTest
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Test
import reactor.core.publisher.Mono
import reactor.core.publisher.Sinks
import reactor.test.scheduler.VirtualTimeScheduler
import kotlin.test.assertFailsWith
import kotlin.time.Duration.Companion.hours
import kotlin.time.Duration.Companion.minutes
import kotlin.time.Duration.Companion.seconds
import kotlin.time.toJavaDuration

class SuspendAcquireTest {
  @Test
  fun tryAcquireReturnsNullWhenKeyIsBusy() =
    runLockTest { env ->
      val holder = env.other.acquire("a", TTL)

      assertThat(env.locker.tryAcquire("a", TTL)).isNull()
      assertThat(env.locker.tryAcquire(listOf("a", "b"), TTL)).isNull()
      assertThat(env.locker.tryAcquire("a", options())).isNull()
      assertThat(env.locker.tryAcquire(listOf("b", "a"), options())).isNull()

      holder.releaseAndJoin()
      assertThat(env.locker.tryAcquire("a", TTL)).isNotNull()
    }

  @Test
  fun acquireWaitsForHolder() =
    runLockTest { env ->
      env.other.acquire("a", TTL)

      val lock = env.locker.acquire("a", TTL)

      assertThat(env.time.elapsed()).isBetween(TTL, TTL + 1.seconds)
      assertThat(lock.keys()).containsExactly("a")
      assertThat(lock.isValid).isTrue()
    }

  @Test
  fun releaseReturnsWhetherLockWasStillHeld() =
    runLockTest { env ->
      val lock = env.locker.acquire(listOf("a", "b"), TTL)
      val lost = env.locker.acquire("c", TTL)
      env.forceRelease("c")

      assertThat(lock.releaseAndJoin()).isTrue()
      assertThat(lock.releaseAndJoin()).isTrue()
      assertThat(lost.releaseAndJoin()).isFalse()
    }

  @Test
  fun extendSetsTtlAndReportsLoss() =
    runLockTest { env ->
      val lock = env.locker.acquire("a", TTL)

      lock.extend(1.minutes)

      assertThat(
        lock.remaining(),
      ).isBetween(59.seconds.toJavaDuration(), 60.seconds.toJavaDuration())
      assertFailsWith<IllegalArgumentException> { lock.extend(0.seconds) }
      env.forceRelease("a")
      assertFailsWith<LockLostException> { lock.extend(1.minutes) }
    }

  @Test
  fun lockExceptionsAreThrownWithoutCopying() =
    runLockTest { env ->
      env.other.acquire("a", 1.hours)
      val busy = assertFailsWith<LockNotAcquiredException> { env.locker.acquire("a", TTL) }
      val held = env.locker.acquire("b", TTL)
      env.forceRelease("b")
      val lost = assertFailsWith<LockLostException> { held.extend(TTL) }
      val failure = StoreFailure(StoreProblem.Reason.PERMISSION, false, "no", null)
      env.store.onAcquire = { Mono.error<Any>(failure) }
      val broken = assertFailsWith<LockStoreException> { env.locker.tryAcquire("c", TTL) }
      env.locker.reactive
        .close()
        .awaitSingleOrNull()
      val closed = assertFailsWith<LockerClosedException> { env.locker.acquire("d", TTL) }

      assertThat(listOf(busy, lost, closed)).allMatch { it.cause == null }
      assertThat(broken.cause).isSameAs(failure)
      assertThat(busy.retryAfter()).isPresent()
      assertThat(lost.reason()).isEqualTo(LockLostException.Reason.TAKEN)
    }

  @Test
  fun undispatchedGrantIsReleasedOnCancel() {
    for (acquisition in acquisitionCalls()) {
      assertThat(isKeyFreeAfterCancellingUndispatchedGrant(options(), acquisition)).isTrue()
    }
  }

  @Test
  fun undispatchedGrantWithSuppliedTokenIsLeftToExpire() {
    // Other callers may hold the lock with the same token.
    val known = options { token = "a".repeat(22) }

    for (acquisition in acquisitionCalls()) {
      assertThat(isKeyFreeAfterCancellingUndispatchedGrant(known, acquisition)).isFalse()
    }
  }

  private fun acquisitionCalls(): List<suspend (SuspendingLocker, LockOptions) -> Any?> =
    listOf(
      { locker, options -> locker.acquire("a", options) },
      { locker, options -> locker.tryAcquire("a", options) },
      { locker, options -> locker.withLock("a", options) { error("the block ran") } },
    )

  private fun isKeyFreeAfterCancellingUndispatchedGrant(
    options: LockOptions,
    acquisition: suspend (SuspendingLocker, LockOptions) -> Any?,
  ): Boolean {
    val time = VirtualTimeScheduler.create()
    val store = InterceptingStore(InMemoryLockStore.create(time))
    val builder = ReactiveLocker.builder(store).timer(time).publishOn(time)
    val locker = builder.build().suspending()
    val reply = Sinks.empty<Any>()
    store.onAcquire = { call -> call.delayUntil { reply.asMono() } }
    var lock: Any? = null
    runTest {
      val caller = launch { lock = acquisition(locker, options) }
      testScheduler.runCurrent()
      reply.tryEmitEmpty()
      time.advanceTime()
      assertThat(locker.reactive.activity().map { it.state })
        .containsExactly(LockActivity.State.HELD)
      caller.cancel()
    }
    time.advanceTime()
    assertThat(lock).isNull()
    return store.inspect("a").blockOptional().isEmpty
  }
}
