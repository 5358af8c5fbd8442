// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

import com.sun.management.ThreadMXBean;
import java.lang.management.ManagementFactory;

/** Measures work in allocated bytes, which the machine's load does not change. */
public final class Allocation {

  private static final ThreadMXBean THREADS = (ThreadMXBean) ManagementFactory.getThreadMXBean();

  private Allocation() {}

  /** Returns the bytes that the calling thread allocates in a task. A first run loads classes. */
  public static long of(Runnable task) {
    task.run();
    long before = THREADS.getCurrentThreadAllocatedBytes();
    task.run();
    return THREADS.getCurrentThreadAllocatedBytes() - before;
  }
}
