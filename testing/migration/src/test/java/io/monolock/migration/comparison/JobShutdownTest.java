// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.comparison;

import static io.monolock.migration.comparison.Comparison.compare;
import static io.monolock.migration.comparison.Timing.LONG_LEASE;
import static org.junit.jupiter.api.parallel.ExecutionMode.CONCURRENT;

import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;

/** Compares ShedLock providers when an instance shuts down. */
@Tag("thorough")
@Tag("full")
@Execution(CONCURRENT)
class JobShutdownTest {

  @Test
  void runningJobKeepsItsLockAfterShutdown() throws Exception {
    compare(
            deployment -> {
              JobInstance instance = JobInstance.start(deployment);
              instance.runningJob();
              instance.shutDown();
              return List.of(
                  JobInstance.start(deployment).job("second").trigger().result(),
                  deployment.ttlExceeds(LONG_LEASE.dividedBy(2)));
            })
        .assertBoth("second trigger: skips", "TTL: longer");
  }

  @Test
  void lockAtLeastForSurvivesShutdown() throws Exception {
    compare(
            deployment -> {
              JobInstance instance = JobInstance.start(deployment);
              Job first = instance.job("first");
              first.trigger(LONG_LEASE, LONG_LEASE).expect("runs");
              first.finish().expect("ok");
              instance.shutDown();
              return List.of(JobInstance.start(deployment).job("second").trigger().result());
            })
        .assertBoth("second trigger: skips");
  }

  @Test
  void jobThatEndsDuringOutageReleasesItsLockBeforeShutdown() throws Exception {
    compare(
            deployment -> {
              JobInstance instance = JobInstance.start(deployment);
              Job job = instance.runningJob();
              Worker main = deployment.worker("main");
              String exit =
                  Outage.RESTART.during(
                      deployment,
                      () ->
                          main.run(
                              "exit",
                              () -> {
                                job.finish().expect("ok");
                                instance.shutDown();
                              }));
              return List.of(exit, JobInstance.start(deployment).job("second").trigger().result());
            })
        .assertBoth("main exit: ok", "second trigger: runs");
  }

  @Test
  void noJobStartsAfterShutdown() throws Exception {
    compare(
            deployment -> {
              JobInstance instance = JobInstance.start(deployment);
              Job job = instance.runningJob();
              instance.shutDown();
              return List.of(job.finish().result(), job.trigger().result());
            })
        .assertDifference(
            List.of("first finish: LockException", "first trigger: IllegalStateException"),
            List.of("first finish: ok", "first trigger: LockerClosedException"));
  }
}
