// SPDX-License-Identifier: Apache-2.0
@file:OptIn(ExperimentalCoroutinesApi::class)

package io.monolock.coroutines.test

import io.monolock.ReactiveLocker
import io.monolock.memory.InMemoryLockStore
import io.monolock.store.LockStore
import kotlinx.coroutines.ExperimentalCoroutinesApi
import kotlinx.coroutines.test.TestCoroutineScheduler
import kotlinx.coroutines.test.TestScope
import reactor.core.scheduler.Scheduler

/**
 * Creates an in-memory locker whose waits, TTLs and refreshes use this test's virtual time. It
 * needs no closing.
 *
 * ```kotlin
 * @Test
 * fun secondPaymentWaitsForFirst() =
 *   runTest {
 *     val orders = Orders(virtualLocker().suspending())
 *
 *     val receipts = List(3) { async { orders.pay(42) } }.awaitAll()
 *
 *     assertThat(receipts).hasSize(3)
 *     assertThat(currentTime).isGreaterThanOrEqualTo(300)
 *   }
 * ```
 *
 * The locker's timers are background work, as in [TestScope.backgroundScope]. They run during
 * `delay`, `advanceTimeBy` or while a result is awaited, but `advanceUntilIdle` does not wait for
 * them. With an `UnconfinedTestDispatcher`, advance time only with `delay`: the test resumes inside
 * a locker signal, which must return before the next one can run.
 *
 * @param store the store; to simulate several processes, share one created by
 *   `InMemoryLockStore.create(testScheduler.asReactorScheduler())`
 * @param settings customizes the locker, for example its `defaults`
 */
public fun TestScope.virtualLocker(
  store: LockStore = InMemoryLockStore.create(testScheduler.asReactorScheduler()),
  settings: ReactiveLocker.Builder.() -> Unit = {},
): ReactiveLocker {
  val time = testScheduler.asReactorScheduler()
  return ReactiveLocker
    .builder(store)
    .timer(time)
    .publishOn(time)
    .apply(settings)
    .build()
}

/**
 * Returns a Reactor scheduler that uses this scheduler's virtual clock and thread.
 *
 * Immediate tasks are run by `advanceUntilIdle`. Delayed and periodic tasks are background work,
 * which runs only when something else advances the time. A task that throws fails the test.
 */
public fun TestCoroutineScheduler.asReactorScheduler(): Scheduler = VirtualScheduler(this)
