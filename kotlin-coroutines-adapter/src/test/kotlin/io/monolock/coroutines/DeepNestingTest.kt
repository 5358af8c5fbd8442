// SPDX-License-Identifier: Apache-2.0
package io.monolock.coroutines

import com.sun.management.ThreadMXBean
import io.monolock.ReactiveLocker
import io.monolock.memory.InMemoryLockStore
import kotlinx.coroutines.reactor.awaitSingleOrNull
import kotlinx.coroutines.runBlocking
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Test
import reactor.core.scheduler.Schedulers
import java.lang.management.ManagementFactory

class DeepNestingTest {
  private val threads = ManagementFactory.getThreadMXBean() as ThreadMXBean

  private suspend fun SuspendingLocker.nest(depth: Int) {
    if (depth > 0) {
      withLock("key$depth") { nest(depth - 1) }
    }
  }

  /** The locker runs on the test's thread, and load does not change this count. */
  private suspend fun SuspendingLocker.bytesAllocatedAt(depth: Int): Long {
    val before = threads.currentThreadAllocatedBytes
    nest(depth)
    return threads.currentThreadAllocatedBytes - before
  }

  @Test
  fun allocationGrowsAboutLinearlyWithDepth() =
    runBlocking<Unit> {
      val reactive =
        ReactiveLocker.builder(InMemoryLockStore.create()).publishOn(Schedulers.immediate()).build()
      val locker = reactive.suspending()
      locker.nest(50)

      val shallow = locker.bytesAllocatedAt(50)
      val deep = locker.bytesAllocatedAt(500)
      reactive.close().awaitSingleOrNull()

      assertThat(deep).isLessThan(25 * shallow)
    }
}
