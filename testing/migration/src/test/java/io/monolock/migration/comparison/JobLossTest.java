// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.comparison;

import static io.monolock.migration.comparison.Comparison.compare;
import static io.monolock.migration.comparison.Timing.EXPIRING_LEASE;
import static io.monolock.migration.comparison.Timing.LONG_LEASE;
import static org.junit.jupiter.api.parallel.ExecutionMode.CONCURRENT;

import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;

/** Compares ShedLock providers when a running job's key is lost or expires. */
@Tag("thorough")
@Tag("full")
@Execution(CONCURRENT)
class JobLossTest {

  @Test
  void jobWithLostKeyEndsNormally() throws Exception {
    compare(
            deployment -> {
              Job job = JobInstance.start(deployment).runningJob();
              deployment.deleteKey();
              return List.of(job.finish().result());
            })
        .assertBoth("first finish: ok");
  }

  @Test
  void lockCannotBeExtendedAfterRestartWithoutData() throws Exception {
    compare(
            deployment -> {
              Job job = JobInstance.start(deployment).runningJob();
              Outage.RESTART.begin(deployment.redis());
              deployment.redis().restartEmpty();
              return List.of(job.extend(LONG_LEASE).result());
            })
        .assertBoth("first extend: false");
  }

  @Test
  void secondThreadRunsJobWhoseKeyWasLost() throws Exception {
    compare(
            deployment -> {
              JobInstance instance = JobInstance.start(deployment);
              instance.runningJob();
              deployment.deleteKey();
              return List.of(instance.job("sibling").trigger().result());
            })
        .assertBoth("sibling trigger: runs");
  }

  @Test
  void onlyOriginalExtendsLockOfNextHolder() throws Exception {
    compare(
            deployment -> {
              Job first = JobInstance.start(deployment).runningJob();
              deployment.deleteKey();
              JobInstance.start(deployment).job("second").trigger().expect("runs");
              return List.of(first.extend(LONG_LEASE).result());
            })
        .assertDifference(List.of("first extend: true"), List.of("first extend: false"));
  }

  @Test
  void onlyOriginalReleasesLockOfNextHolderAfterOverrun() throws Exception {
    compare(
            deployment -> {
              Job first = overrunningJob(deployment);
              JobInstance.start(deployment).job("second").trigger().expect("runs");
              first.finish().expect("ok");
              return List.of(JobInstance.start(deployment).job("third").trigger().result());
            })
        .assertDifference(List.of("third trigger: runs"), List.of("third trigger: skips"));
  }

  @Test
  void threadThatNeverUnlockedRunsJobAgainAfterLockAtMostFor() throws Exception {
    compare(deployment -> List.of(overrunningJob(deployment).trigger().result()))
        .assertBoth("first trigger: runs");
  }

  private static Job overrunningJob(Deployment deployment) throws Exception {
    Job job = JobInstance.start(deployment).job("first");
    job.trigger(EXPIRING_LEASE, Duration.ZERO).expect("runs");
    Timing.outlast(EXPIRING_LEASE);
    deployment.awaitFreeKey();
    return job;
  }
}
