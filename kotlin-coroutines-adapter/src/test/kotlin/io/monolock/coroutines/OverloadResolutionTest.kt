// SPDX-License-Identifier: Apache-2.0
package io.monolock.coroutines

import io.monolock.Lock
import io.monolock.LockOptions
import io.monolock.ReactiveLocker
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.delay
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.flow.flowOf
import kotlinx.coroutines.flow.toList
import kotlinx.coroutines.reactor.awaitSingle
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Test
import reactor.core.publisher.Mono
import kotlin.time.Duration.Companion.milliseconds
import kotlin.time.toJavaDuration

/**
 * Overload resolution: where both fit, the members of [ReactiveLocker] win over its extension
 * functions. The explicit types make the compiler check the result. Calls that must not compile are
 * in [CompileErrorTest].
 */
class OverloadResolutionTest {
  private val javaTtl = TTL.toJavaDuration()
  private val keys = listOf("a", "b")
  private val options = options()

  @Test
  fun suspendingLockerScopeOverloadsReturnValues() =
    runLockTest { env ->
      val locker: SuspendingLocker = env.locker
      val values: List<String> =
        listOf(
          locker.withLock("a") { work() },
          locker.withLock("a") { lock -> inScope(lock) },
          locker.withLock("a", TTL) { work() },
          locker.withLock("a", options) { lock -> work(lock) },
          locker.withLock(keys) { work() },
          locker.withLock(keys, TTL) { lock -> work(lock) },
          locker.withLock(keys, options) { work() },
          locker.withLock(keys = keys, ttl = TTL, block = { work() }),
          locker.withLock("a", block = ::blockFunction),
        )
      val attempts: List<String?> =
        listOf(
          locker.tryWithLock("a") { work() },
          locker.tryWithLock("a", TTL) { lock -> work(lock) },
          locker.tryWithLock("a", options) { work() },
          locker.tryWithLock(keys) { work() },
          locker.tryWithLock(keys, TTL) { work() },
          locker.tryWithLock(keys, options) { lock -> inScope(lock) },
        )

      assertThat(values + attempts).hasSize(15).allMatch { it == "done" }
    }

  @Test
  fun suspendingLockerAcquireOverloadsReturnLocks() =
    runLockTest { env ->
      val locker: SuspendingLocker = env.locker
      val acquired: List<Lock> =
        listOf(
          locker.acquire("a"),
          locker.acquire("b", TTL),
          locker.acquire("c", TTL) { fenced = true },
          locker.acquire("d") { fenced = true },
          locker.acquire("e", options),
          locker.acquire(listOf("f", "g")),
          locker.acquire(listOf("h", "i"), ttl = TTL) { fenced = true },
          locker.acquire(listOf("j", "k"), options = options),
        )
      val tried: List<Lock?> =
        listOf(
          locker.tryAcquire("l"),
          locker.tryAcquire("m", TTL),
          locker.tryAcquire("n", TTL) { fenced = true },
          locker.tryAcquire("o", options),
          locker.tryAcquire(listOf("p", "q")),
          locker.tryAcquire(listOf("r", "s"), TTL),
          locker.tryAcquire(listOf("t", "u"), options),
        )
      val busy: List<Lock?> =
        listOf(
          locker.tryAcquire("a"),
          locker.tryAcquire("a", TTL),
          locker.tryAcquire("a", options),
          locker.tryAcquire(keys),
          locker.tryAcquire(keys, TTL),
          locker.tryAcquire(keys, options),
        )

      assertThat(acquired + tried).hasSize(15).allMatch { it!!.isValid }
      assertThat((acquired + tried).filter { it!!.fencingToken().isPresent }).hasSize(4)
      assertThat(busy).containsOnlyNulls()
    }

  @Test
  fun reactiveLockerHasSuspendingWithLockExtensions() =
    runLockTest { env ->
      val locker: ReactiveLocker = env.locker.reactive
      val block: suspend CoroutineScope.(Lock) -> String = { lock -> inScope(lock) }
      val values: List<String> =
        listOf(
          locker.withLock("a", TTL) { work() },
          locker.withLock("a", TTL) { lock -> inScope(lock) },
          locker.withLock(keys, TTL) { lock -> work(lock) },
          locker.withLock("a", options = options) { work() },
          locker.withLock(keys, options = options) { lock -> work(lock) },
          locker.withLock("a", options, block), // not a lambda, so it cannot match a member
        )

      assertThat(values).hasSize(6).allMatch { it == "done" }
    }

  @Test
  fun flowWithLockAcceptsEitherLocker() =
    runLockTest { env ->
      val rows: Flow<Int> = flowOf(1, 2)
      val locked: List<Flow<Int>> =
        listOf(
          rows.withLock(env.locker, "a"),
          rows.withLock(env.locker, "a", TTL),
          rows.withLock(env.locker, "a", options),
          rows.withLock(env.locker, keys),
          rows.withLock(env.locker, keys, TTL),
          rows.withLock(env.locker, keys, options),
          rows.withLock(env.locker.reactive, "a"),
          rows.withLock(env.locker.reactive, keys),
        )

      assertThat(locked.map { it.toList() }).hasSize(8).allMatch { it == listOf(1, 2) }
    }

  @Test
  fun positionalOptionsAndJavaDurationResolveToReactiveMembers() =
    runLockTest { env ->
      val locker: ReactiveLocker = env.locker.reactive
      val one: Mono<String> = locker.withLock("a", options) { Mono.just("done") }
      val given: Mono<String> = locker.withLock("a", javaTtl) { lock -> Mono.just(lock.token()) }
      val body: Mono<String> = locker.withLock("a", javaTtl, Mono.just("done"))
      val acquired: Mono<Lock> = locker.acquire("a", options)
      val tried: Mono<Lock> = locker.tryAcquire(keys, options)

      assertThat(one.awaitSingle()).isEqualTo("done")
      assertThat(listOf(given, body, acquired, tried)).doesNotContainNull()
    }

  private suspend fun blockFunction(
    scope: CoroutineScope,
    lock: Lock,
  ): String = scope.inScope(lock)

  private suspend fun work(lock: Lock? = null): String {
    delay(1.milliseconds)
    assertThat(lock == null || lock.isValid).isTrue()
    return "done"
  }

  private suspend fun CoroutineScope.inScope(lock: Lock): String {
    assertThat(coroutineContext[HeldLock]?.lock).isSameAs(lock)
    return work(lock)
  }
}
