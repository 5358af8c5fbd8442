// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.rollout;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;

/** Triggers jobs through a ShedLock provider or an annotated method. */
final class Jobs {

  static final String REPORT_KEY = "job-lock:default:report";

  private Jobs() {}

  static LockConfiguration job(String name, Duration lockAtMostFor) {
    return new LockConfiguration(Instant.now(), name, lockAtMostFor, Duration.ZERO);
  }

  /** Starts a job and leaves it running, or returns empty if it is skipped. */
  static Optional<SimpleLock> trigger(LockProvider provider, String name) {
    return provider.lock(job(name, Instances.LEASE));
  }

  /** Returns whether a locked method runs the work that it is given. */
  static boolean runs(Consumer<Runnable> method) {
    return runs(method, () -> {});
  }

  static boolean runs(Consumer<Runnable> method, Runnable work) {
    AtomicBoolean ran = new AtomicBoolean();
    method.accept(
        () -> {
          ran.set(true);
          work.run();
        });
    return ran.get();
  }

  static void assertExclusion(LockProvider old, LockProvider next) {
    assertThat(trigger(old, "old-first")).isPresent();
    assertThat(trigger(next, "old-first")).isEmpty();
    assertThat(trigger(next, "new-first")).isPresent();
    assertThat(trigger(old, "new-first")).isEmpty();
  }
}
