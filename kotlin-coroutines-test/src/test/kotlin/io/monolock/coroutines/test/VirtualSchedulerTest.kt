// SPDX-License-Identifier: Apache-2.0
@file:OptIn(ExperimentalCoroutinesApi::class)

package io.monolock.coroutines.test

import kotlinx.coroutines.ExperimentalCoroutinesApi
import kotlinx.coroutines.test.TestCoroutineScheduler
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Test
import reactor.core.publisher.Flux
import java.time.Duration
import java.util.concurrent.TimeUnit.MILLISECONDS
import java.util.concurrent.TimeUnit.NANOSECONDS
import java.util.concurrent.TimeUnit.SECONDS

/** The scheduler outside of [kotlinx.coroutines.test.runTest], as for a locker in a test field. */
class VirtualSchedulerTest {
  private val time = TestCoroutineScheduler()
  private val scheduler = time.asReactorScheduler()
  private val runTimes = mutableListOf<Long>()

  private fun recordTime() {
    runTimes += scheduler.now(MILLISECONDS)
  }

  @Test
  fun tasksRunAtScheduledTime() {
    scheduler.schedule(::recordTime, 2, SECONDS)
    scheduler.schedule(::recordTime, 1, NANOSECONDS)
    scheduler.schedule(::recordTime)

    time.advanceTimeBy(1_999)
    assertThat(runTimes).containsExactly(0, 1)
    time.advanceTimeBy(2)
    assertThat(runTimes).containsExactly(0, 1, 2_000)
  }

  @Test
  fun advanceUntilIdleIgnoresPeriodicTasks() {
    scheduler.schedulePeriodically(::recordTime, 10, 10, MILLISECONDS)
    scheduler.schedule(::recordTime)

    time.advanceUntilIdle()
    assertThat(runTimes).containsExactly(0)
    time.advanceTimeBy(31)
    assertThat(runTimes).containsExactly(0, 10, 20, 30)
  }

  @Test
  fun disposedTasksDoNotRun() {
    val interval = Flux.interval(Duration.ofMillis(10), scheduler).subscribe { recordTime() }
    val worker = scheduler.createWorker()
    worker.schedule(::recordTime)
    worker.schedule(::recordTime, 5, MILLISECONDS)
    worker.schedulePeriodically(::recordTime, 5, 5, MILLISECONDS)
    worker.dispose()
    scheduler.schedule(::recordTime).dispose()

    time.advanceTimeBy(21)
    interval.dispose()
    time.advanceTimeBy(100)

    assertThat(worker.isDisposed).isTrue()
    assertThat(runTimes).containsExactly(10, 20)
  }
}
