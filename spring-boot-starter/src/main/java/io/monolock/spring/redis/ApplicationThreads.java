// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import java.util.concurrent.ThreadFactory;
import org.jspecify.annotations.Nullable;

/**
 * Creates all threads of the starter. They run the application's code, so they have its class
 * loader, but not the thread-locals of the caller that happens to start them.
 */
record ApplicationThreads(@Nullable ClassLoader loader) {

  ThreadFactory named(String name) {
    return task -> {
      Thread thread = new Thread(null, task, name, 0, /* inheritThreadLocals= */ false);
      thread.setDaemon(true);
      thread.setContextClassLoader(loader);
      return thread;
    };
  }
}
