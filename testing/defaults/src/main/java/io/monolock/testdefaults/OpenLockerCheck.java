// SPDX-License-Identifier: Apache-2.0
package io.monolock.testdefaults;

import static java.util.stream.Collectors.toSet;
import static org.awaitility.Awaitility.await;

import java.time.Duration;
import java.util.Set;
import org.jspecify.annotations.NullMarked;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Fails a test class that leaves a locker's default timer running. The locks of that locker would
 * expire during later tests, and add warnings to the log that those tests check. JUnit loads it as
 * a service in the modules that enable extension autodetection.
 */
@NullMarked
public final class OpenLockerCheck implements BeforeAllCallback, AfterAllCallback {

  private Set<Thread> earlierTimers = Set.of();

  @Override
  public void beforeAll(ExtensionContext context) {
    if (isTopLevel(context)) {
      earlierTimers = timers();
    }
  }

  @Override
  public void afterAll(ExtensionContext context) {
    if (isTopLevel(context)) {
      await("Close every locker that the class creates")
          .pollDelay(Duration.ZERO)
          .dontCatchUncaughtExceptions()
          .until(OpenLockerCheck::timers, earlierTimers::containsAll);
    }
  }

  /** A nested class may use a locker that its enclosing class closes later. */
  private static boolean isTopLevel(ExtensionContext context) {
    return context.getEnclosingTestClasses().isEmpty();
  }

  private static Set<Thread> timers() {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> thread.getName().startsWith("monolock-timer-"))
        .collect(toSet());
  }
}
