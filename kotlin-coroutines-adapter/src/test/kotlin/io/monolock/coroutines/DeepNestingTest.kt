// SPDX-License-Identifier: Apache-2.0
package io.monolock.coroutines

import com.sun.management.ThreadMXBean
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Test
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
    runLockTest { env ->
      env.locker.nest(50)

      val shallow = env.locker.bytesAllocatedAt(50)

      assertThat(env.locker.bytesAllocatedAt(500)).isLessThan(25 * shallow)
    }
}
