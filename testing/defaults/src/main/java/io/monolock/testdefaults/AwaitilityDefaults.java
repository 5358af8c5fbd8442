// SPDX-License-Identifier: Apache-2.0
package io.monolock.testdefaults;

import java.time.Duration;
import org.awaitility.Awaitility;
import org.junit.platform.launcher.LauncherSession;
import org.junit.platform.launcher.LauncherSessionListener;

/**
 * Sets the limit of every {@code await()} that has none of its own. JUnit loads it as a service.
 */
public final class AwaitilityDefaults implements LauncherSessionListener {

  /** Stays below the default TTL of 30 seconds, so that an expiry cannot pass for a release. */
  private static final Duration TIMEOUT = Duration.ofSeconds(25);

  @Override
  public void launcherSessionOpened(LauncherSession session) {
    Awaitility.setDefaultTimeout(TIMEOUT);
  }
}
