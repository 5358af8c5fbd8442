// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.runtime;

import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.Executor;

/**
 * Turns recursion into iteration: a task submitted from within another task runs after that task
 * has returned, on the same thread. Thread-safe.
 */
final class Trampoline implements Executor {

  /** The running task, followed by the tasks that it submitted. */
  @SuppressWarnings("ThreadLocalUsage") // one trampoline must not delay the tasks of another
  private final ThreadLocal<Queue<Runnable>> tasks =
      ThreadLocal.withInitial(() -> new ArrayDeque<>(2));

  @Override
  public void execute(Runnable task) {
    Queue<Runnable> queue = tasks.get();
    queue.add(task);
    if (queue.size() > 1) {
      return;
    }
    while (!queue.isEmpty()) {
      try {
        CallbackExecutor.runSafely(queue.element());
      } finally {
        queue.remove();
      }
    }
  }
}
