// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.comparison;

import static io.monolock.migration.comparison.Comparison.compare;
import static io.monolock.migration.comparison.Timing.LONG_LEASE;
import static org.junit.jupiter.api.parallel.ExecutionMode.CONCURRENT;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import net.javacrumbs.shedlock.support.KeepAliveLockProvider;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Compares ShedLock providers that are wrapped in a {@code KeepAliveLockProvider}. */
@Tag("thorough")
@Tag("full")
@Execution(CONCURRENT)
class JobKeepAliveTest {

  @ParameterizedTest
  @EnumSource
  void keepAliveContinuesAfterOutage(Outage outage) throws Exception {
    compare(
            deployment -> {
              deployment.shortenCommandTimeout();
              ManualTimer timer = new ManualTimer(deployment.worker("timer"));
              Job job = runningJob(deployment, timer);
              String duringOutage = outage.during(deployment, timer::tick);
              Duration half = LONG_LEASE.dividedBy(2);
              deployment.redis().command("PEXPIRE", Deployment.KEY, Long.toString(half.toMillis()));
              var outcome =
                  List.of(
                      duringOutage,
                      timer.tick().result(),
                      deployment.ttlExceeds(half),
                      job.finish().result());
              deployment.awaitFreeKey();
              return outcome;
            })
        .assertBoth("timer tick: ok", "timer tick: ok", "TTL: longer", "first finish: ok");
  }

  @Test
  void keepAliveDoesNotRestoreLostKey() throws Exception {
    compare(
            deployment -> {
              ManualTimer timer = new ManualTimer(deployment.worker("timer"));
              Job job = runningJob(deployment, timer);
              deployment.deleteKey();
              return List.of(
                  timer.tick().result(),
                  JobInstance.start(deployment).job("second").trigger().result(),
                  job.finish().result());
            })
        .assertBoth(
            "timer tick: ok", "second trigger: runs", "first finish: IllegalStateException");
  }

  private static Job runningJob(Deployment deployment, ManualTimer timer) throws Exception {
    deployment.onClose(timer::shutdownNow);
    var provider = new KeepAliveLockProvider(JobInstance.start(deployment).provider(), timer);
    Job job = new Job(provider, deployment.worker("first"));
    job.trigger().expect("runs");
    return job;
  }

  /** Runs the extension on demand, because its period cannot be shorter than 15 seconds. */
  private static final class ManualTimer extends ScheduledThreadPoolExecutor {

    private final Worker worker;
    private volatile Runnable extension;

    ManualTimer(Worker worker) {
      super(1);
      this.worker = worker;
    }

    @Override
    public ScheduledFuture<?> schedule(Runnable task, long delay, TimeUnit unit) {
      extension = task;
      return super.schedule(task, delay, unit);
    }

    Worker.Call tick() {
      return worker.run("tick", extension::run);
    }
  }
}
