// SPDX-License-Identifier: Apache-2.0
package io.monolock.coroutines

import io.monolock.Lock
import io.monolock.LockLostException
import io.monolock.reactor.CurrentLock
import io.monolock.reactor.LockOperators
import io.monolock.reactor.ReentrantLocker
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.delay
import kotlinx.coroutines.flow.flow
import kotlinx.coroutines.flow.single
import kotlinx.coroutines.launch
import kotlinx.coroutines.reactor.awaitSingle
import kotlinx.coroutines.reactor.mono
import kotlinx.coroutines.withContext
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Test
import reactor.core.publisher.Mono
import kotlin.test.assertFailsWith
import kotlin.time.Duration
import kotlin.time.Duration.Companion.minutes
import kotlin.time.Duration.Companion.seconds

/** A lock that a coroutine holds is visible to Reactor operators, and vice versa. */
class ReactorInteropTest {
  @Test
  fun currentLockSeesLockOfBlock() =
    runLockTest { env ->
      env.locker.withLock("a") { outer ->
        assertThat(CurrentLock.require("a").awaitSingle()).isSameAs(outer)
        env.locker.withLock("b") { inner ->
          assertThat(CurrentLock.get().awaitSingle()).isSameAs(inner)
          assertThat(CurrentLock.require("a").awaitSingle()).isSameAs(outer)
          assertThat(HeldLock.current()).isSameAs(inner)
          assertThat(HeldLock.require("a")).isSameAs(outer)
        }
        launch { assertThat(CurrentLock.get().awaitSingle()).isSameAs(outer) }
      }

      assertThat(HeldLock.current()).isNull()
      assertFailsWith<IllegalStateException> { CurrentLock.require("a").awaitSingle() }
    }

  @Test
  fun currentLockSeesLockOfFlow() =
    runLockTest { env ->
      val keys = flow { emit(CurrentLock.require("a").awaitSingle().keys()) }

      assertThat(keys.withLock(env.locker, "a").single()).containsExactly("a")
    }

  @Test
  fun heldLockSeesLockOfOperator() =
    runLockTest { env ->
      val found =
        mono(Dispatchers.Unconfined) { HeldLock.require("a") to HeldLock.current() }
          .transformDeferred(LockOperators.locked(env.locker.reactive, "a", options()))

      val (required, current) = found.awaitSingle()

      assertThat(required).isSameAs(current)
      assertThat(required.keys()).containsExactly("a")
    }

  @Test
  fun heldLockIsInnermostOfReactorAndCoroutineScopes() =
    runLockTest { env ->
      val reentrant = ReentrantLocker.wrap(env.locker.reactive)
      env.locker.withLock("a") { outer ->
        val inner: Lock =
          reentrant
            .withLock("b", options()) { lock ->
              mono(Dispatchers.Unconfined) {
                // on another thread, virtual time would advance in the meantime
                assertThat(HeldLock.current()).isSameAs(lock)
                assertThat(HeldLock.require("a")).isSameAs(outer)
                env.locker.withLock("c") { assertThat(HeldLock.current()).isSameAs(it) }
                lock
              }
            }.awaitSingle()
        assertThat(inner.keys()).containsExactly("b")
        assertThat(HeldLock.current()).isSameAs(outer)
      }
    }

  @Test
  fun heldLockCanBeSuppliedAsContextElement() =
    runLockTest { env ->
      val lock = env.locker.acquire("a")

      withContext(HeldLock(lock)) {
        assertThat(HeldLock.current()).isSameAs(lock)
        assertThat(HeldLock.require("a")).isSameAs(lock)
        assertFailsWith<IllegalStateException> { HeldLock.require("b") }
      }
      assertFailsWith<IllegalArgumentException> { HeldLock.require("") }
    }

  @Test
  fun requireThrowsLossAfterRelease() =
    runLockTest { env ->
      env.locker.withLock("a") { lock ->
        lock.releaseAndJoin()

        assertFailsWith<LockLostException> { HeldLock.require("a") }
        assertThat(HeldLock.current()).isSameAs(lock)
      }
    }

  @Test
  fun reactiveScopeReentersLockOfBlock() =
    runLockTest { env ->
      val reentrant = ReentrantLocker.wrap(env.locker.reactive)
      env.locker.withLock("a") {
        val calls = env.store.calls
        val value =
          reentrant.withLock("a", options()) { Mono.just("inside") }.awaitSingle()

        assertThat(value).isEqualTo("inside")
        assertThat(env.store.calls).isEqualTo(calls)
        assertThat(env.isFree("a")).isFalse()
      }
      assertThat(env.time.elapsed()).isEqualTo(Duration.ZERO)
    }

  @Test
  fun blockReentersHeldLockWithoutCommands() =
    runLockTest { env ->
      val locker = ReentrantLocker.wrap(env.locker.reactive).suspending()
      locker.withLock("a") {
        val calls = env.store.calls
        val values: List<Any?> =
          listOf(
            locker.withLock("a") { locker.withLock("a", TTL) { "twice" } },
            locker.tryWithLock("a") { "at once" },
            locker.mutex("a").withLock { "mutex" },
            locker.acquire("a").releaseAndJoin(),
            locker.tryAcquire("a")?.releaseAndJoin(),
          )
        launch { locker.withLock("a") { assertThat(env.isFree("a")).isFalse() } }.join()

        assertThat(values).containsExactly("twice", "at once", "mutex", true, true)
        assertThat(env.store.calls).isEqualTo(calls)
        assertThat(env.isFree("a")).isFalse()
      }
      assertThat(env.time.elapsed()).isEqualTo(Duration.ZERO)
      assertThat(env.isFree("a")).isTrue()
    }

  @Test
  fun unrelatedCoroutineDoesNotReenter() =
    runLockTest { env ->
      val locker = ReentrantLocker.wrap(env.locker.reactive).suspending()
      val holder = launch { locker.withLock("a") { delay(1.minutes) } }
      delay(1.seconds)

      assertThat(locker.tryWithLock("a") { }).isNull()
      holder.join()
    }

  @Test
  fun missingKeysAreAcquiredAndReleasedWithInnerBlock() =
    runLockTest { env ->
      val locker = ReentrantLocker.wrap(env.locker.reactive).suspending()
      locker.withLock("a") {
        locker.withLock(listOf("a", "b")) { lock ->
          assertThat(lock.keys()).containsExactly("a", "b")
          assertThat(env.isFree("b")).isFalse()
        }
        assertThat(env.isFree("b")).isTrue()
        assertThat(env.isFree("a")).isFalse()
      }
    }

  @Test
  fun releasingInnerHandleKeepsOuterLock() =
    runLockTest { env ->
      val locker = ReentrantLocker.wrap(env.locker.reactive).suspending()
      locker.withLock("a") { outer ->
        val value =
          locker.withLock("a") { inner ->
            inner.releaseAndJoin()
            "goes on"
          }

        assertThat(value).isEqualTo("goes on")
        assertThat(outer.isValid).isTrue()
        assertThat(env.isFree("a")).isFalse()
      }
    }

  @Test
  fun innermostBlockDependsOnOutermostLockOnItsKey() =
    runLockTest { env ->
      val locker = ReentrantLocker.wrap(env.other.reactive).suspending()
      val shared = options { shared = true }
      locker.withLock("a", options { fenced = true }) { outermost ->
        locker.withLock(listOf("a", "b"), shared) { both ->
          assertThat(HeldLock.require("a")).isSameAs(both)
          assertFailsWith<IllegalStateException> { HeldLock.require("b") }
          val value =
            locker.withLock("a", options { fenced = true }) { innermost ->
              assertThat(innermost.fencingToken()).isEqualTo(outermost.fencingToken())
              both.releaseAndJoin()
              delay(1.minutes)
              "goes on"
            }
          assertThat(value).isEqualTo("goes on")
        }
      }
    }

  @Test
  fun outerLossReleasesInnerKeysDespiteUnansweredExtends() =
    runLockTest { env ->
      val locker = ReentrantLocker.wrap(env.locker.reactive).suspending()
      assertFailsWith<LockLostException> {
        locker.withLock("a", 1.seconds) {
          locker.withLock(listOf("a", "b"), TTL) {
            env.store.onExtend = { Mono.never<Any>() }
            delay(1.minutes)
          }
        }
      }

      assertThat(env.time.elapsed()).isLessThan(2.seconds)
      assertThat(env.isFree("b")).isTrue()
    }

  @Test
  fun requireNeedsExclusiveLock() =
    runLockTest { env ->
      env.other.withLock("a", options { shared = true }) { lock ->
        assertFailsWith<IllegalStateException> { HeldLock.require("a") }
        assertThat(HeldLock.requireShared("a")).isSameAs(lock)
      }
    }

  @Test
  fun lossOfOuterLockCancelsInnerBlock() =
    runLockTest { env ->
      val locker = ReentrantLocker.wrap(env.locker.reactive).suspending()
      var ended = false
      assertFailsWith<LockLostException> {
        locker.withLock("a", TTL) {
          locker.withLock("a") {
            env.forceRelease("a")
            try {
              delay(1.minutes)
            } finally {
              ended = true
            }
          }
        }
      }

      assertThat(ended).isTrue()
      assertThat(env.time.elapsed()).isLessThan(TTL)
    }
}
