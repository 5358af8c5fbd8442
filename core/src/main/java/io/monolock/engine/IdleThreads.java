// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Guesses from its stack whether a thread has finished its task. It knows only the pools of the JDK
 * and Tomcat, so an idle thread of any other pool counts as working.
 */
final class IdleThreads {

  /** Where the threads of those pools wait for their next task. */
  private static final Pattern IDLE_FRAME =
      Pattern.compile(".*\\.(ThreadPoolExecutor\\.getTask|ForkJoinPool\\.awaitWork)");

  private IdleThreads() {}

  static boolean isIdleOrEnded(Thread thread) {
    return Stream.of(thread.getStackTrace())
            .map(frame -> frame.getClassName() + "." + frame.getMethodName())
            .anyMatch(IDLE_FRAME.asMatchPredicate())
        || !thread.isAlive();
  }
}
