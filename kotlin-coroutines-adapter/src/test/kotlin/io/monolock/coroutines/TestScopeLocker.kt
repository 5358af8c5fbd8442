// SPDX-License-Identifier: Apache-2.0
package io.monolock.coroutines

import io.monolock.LockOptions
import io.monolock.ReactiveLocker
import io.monolock.memory.InMemoryLockStore
import io.monolock.store.AcquireRequest
import io.monolock.store.ExtendRequest
import io.monolock.store.LockStore
import io.monolock.store.ReleaseRequest
import kotlinx.coroutines.reactor.awaitSingleOrNull
import kotlinx.coroutines.test.TestScope
import kotlinx.coroutines.test.runTest
import reactor.core.publisher.Mono
import kotlin.time.Duration.Companion.seconds

internal val TTL = 9.seconds

/** A locker over an in-memory store that runs in the virtual time of a test. */
internal class TestScopeLocker(
  test: TestScope,
) {
  val time = VirtualTime(test)
  val store = InterceptingStore(InMemoryLockStore.create(time))
  val locker: SuspendingLocker =
    ReactiveLocker
      .builder(store)
      .timer(time)
      .publishOn(time)
      .build()
      .suspending()

  /** A second locker on the same store, which stands for another process. */
  val other: SuspendingLocker =
    ReactiveLocker
      .builder(store.store)
      .timer(time)
      .publishOn(time)
      .build()
      .suspending()

  suspend fun isFree(key: String): Boolean = store.inspect(key).awaitSingleOrNull() == null

  /** Takes the key away from its holder, as a deletion in Redis would. */
  suspend fun forceRelease(key: String) {
    store.forceRelease(key).awaitSingleOrNull()
  }
}

/** Runs a test with a [TestScopeLocker]. */
internal fun runLockTest(test: suspend TestScope.(TestScopeLocker) -> Unit) =
  runTest { test(TestScopeLocker(this)) }

internal fun options(
  settings: LockOptionsBuilder.() -> Unit = {
  },
): LockOptions = lockOptions(TTL, settings)

/** Unwraps the copy that coroutine stack trace recovery throws in tests. */
internal fun Throwable.original(): Throwable = cause?.takeIf { it::class == this::class } ?: this

/** Counts store calls and lets a test intercept them. */
internal class InterceptingStore(
  val store: LockStore,
) : LockStore by store {
  var calls = 0

  @Volatile
  var onAcquire: (Mono<*>) -> Mono<*> = { it }
  var onExtend: (Mono<*>) -> Mono<*> = { it }
  var onRelease: (Mono<*>) -> Mono<*> = { it }

  override fun acquire(request: AcquireRequest) = onAcquire.around(store.acquire(request))

  override fun extend(request: ExtendRequest) = onExtend.around(store.extend(request))

  override fun release(request: ReleaseRequest) = onRelease.around(store.release(request))

  @Suppress("UNCHECKED_CAST")
  private fun <T : Any> ((Mono<*>) -> Mono<*>).around(call: Mono<T>): Mono<T> {
    calls++
    return this(call) as Mono<T>
  }
}
