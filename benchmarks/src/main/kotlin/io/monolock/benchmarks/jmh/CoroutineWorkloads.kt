// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.jmh

import io.monolock.ReactiveLocker
import io.monolock.coroutines.suspending
import io.monolock.coroutines.withLock
import kotlinx.coroutines.flow.asFlow
import kotlinx.coroutines.flow.count
import kotlinx.coroutines.runBlocking
import kotlinx.coroutines.yield

/** The loops of `CoroutineBenchmark`, under one lock of the given locker, or without a lock. */
internal class CoroutineWorkloads(
  private val locker: ReactiveLocker?,
) {
  fun resume(times: Int): Unit =
    runBlocking {
      val loop = suspend { repeat(times) { yield() } }
      if (locker == null) loop() else locker.suspending().withLock(KEY) { loop() }
    }

  fun collect(elements: Int): Int =
    runBlocking {
      val numbers = (1..elements).asFlow()
      (if (locker == null) numbers else numbers.withLock(locker, KEY)).count()
    }

  private companion object {
    const val KEY = "benchmark"
  }
}
