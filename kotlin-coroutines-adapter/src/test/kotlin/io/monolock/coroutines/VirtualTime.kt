// SPDX-License-Identifier: Apache-2.0
@file:OptIn(ExperimentalCoroutinesApi::class)

package io.monolock.coroutines

import io.monolock.coroutines.test.asReactorScheduler
import kotlinx.coroutines.ExperimentalCoroutinesApi
import kotlinx.coroutines.test.TestScope
import kotlinx.coroutines.test.currentTime
import reactor.core.Disposable
import reactor.core.scheduler.Scheduler
import java.util.concurrent.TimeUnit
import java.util.concurrent.TimeUnit.NANOSECONDS
import kotlin.time.Duration
import kotlin.time.Duration.Companion.milliseconds

/** A locker's clock, timer and thread in the virtual time of a test. Can simulate a pause. */
internal class VirtualTime(
  private val test: TestScope,
) : Scheduler {
  private val time = test.testScheduler.asReactorScheduler()
  private var paused = Duration.ZERO

  /** Advances the clock without running timers, as when a process is suspended. */
  fun pause(time: Duration) {
    paused += time
  }

  /** Returns the virtual time since the start of the test. */
  fun elapsed(): Duration = test.currentTime.milliseconds

  override fun now(unit: TimeUnit): Long =
    unit.convert((elapsed() + paused).inWholeNanoseconds, NANOSECONDS)

  override fun schedule(task: Runnable): Disposable = time.schedule(task)

  override fun schedule(
    task: Runnable,
    delay: Long,
    unit: TimeUnit,
  ): Disposable = time.schedule(task, delay, unit)

  override fun createWorker(): Scheduler.Worker = time.createWorker()
}
