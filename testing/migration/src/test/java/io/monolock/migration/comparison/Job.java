// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.comparison;

import static io.monolock.migration.comparison.Timing.LONG_LEASE;

import java.time.Duration;
import java.util.Optional;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;

/** A scheduler thread that makes the calls of ShedLock's task executor one at a time. */
final class Job {

  private final LockProvider provider;
  private final Worker worker;

  /** Used only by the worker. */
  private Optional<SimpleLock> lock = Optional.empty();

  Job(LockProvider provider, Worker worker) {
    this.provider = provider;
    this.worker = worker;
  }

  Job withInterruptFlag() {
    worker.setInterruptFlag();
    return this;
  }

  Worker.Call trigger() {
    return trigger(LONG_LEASE, Duration.ZERO);
  }

  Worker.Call trigger(Duration atMost, Duration atLeast) {
    return worker.call(
        "trigger",
        () -> {
          lock =
              provider.lock(
                  new LockConfiguration(
                      ClockProvider.now(), Deployment.LOCK_NAME, atMost, atLeast));
          return lock.isPresent() ? "runs" : "skips";
        });
  }

  Worker.Call extend(Duration atMost) {
    return worker.call(
        "extend",
        () -> {
          lock = lock.orElseThrow().extend(atMost, Duration.ZERO);
          return lock.isPresent();
        });
  }

  Worker.Call finish() {
    return worker.run("finish", () -> lock.orElseThrow().unlock());
  }
}
