// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.comparison;

import static io.monolock.migration.comparison.Comparison.compare;
import static io.monolock.migration.comparison.Timing.LONG_LEASE;
import static org.junit.jupiter.api.parallel.ExecutionMode.CONCURRENT;

import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;

/** Compares ShedLock providers with several threads and with interrupts. */
@Tag("thorough")
@Tag("full")
@Execution(CONCURRENT)
class JobThreadsTest {

  @Test
  void secondThreadSkipsJobUntilItHasFinished() throws Exception {
    compare(
            deployment -> {
              JobInstance instance = JobInstance.start(deployment);
              Job first = instance.runningJob();
              Job sibling = instance.job("sibling");
              String whileRunning = sibling.trigger().result();
              String finish = first.finish().result();
              deployment.awaitFreeKey();
              return List.of(whileRunning, finish, sibling.trigger().result());
            })
        .assertBoth("sibling trigger: skips", "first finish: ok", "sibling trigger: runs");
  }

  @Test
  void secondThreadSkipsJobWithinLockAtLeastFor() throws Exception {
    compare(
            deployment -> {
              JobInstance instance = JobInstance.start(deployment);
              Job first = instance.job("first");
              first.trigger(LONG_LEASE, LONG_LEASE).expect("runs");
              first.finish().expect("ok");
              return List.of(instance.job("sibling").trigger().result());
            })
        .assertBoth("sibling trigger: skips");
  }

  @Test
  void interruptedJobReleasesItsLock() throws Exception {
    compare(
            deployment -> {
              Job job = JobInstance.start(deployment).runningJob();
              // Lettuce ignores the interrupt flag if the reply arrives first.
              deployment.redis().pause();
              Worker.Call finish = job.withInterruptFlag().finish().awaitBlocked();
              deployment.redis().resume();
              deployment.awaitFreeKey();
              return List.of(finish.result());
            })
        .assertDifference(
            List.of("first finish: LockException, flag set"),
            List.of("first finish: ok, flag set"));
  }

  @Test
  void interruptEndsTriggerThatWaitsForRedis() throws Exception {
    compare(
            deployment -> {
              Job job = JobInstance.start(deployment).job("first");
              deployment.redis().pause();
              String trigger = job.trigger().interrupt().result();
              deployment.redis().resume();
              return List.of(trigger);
            })
        .assertDifference(
            List.of("first trigger: RedisSystemException, flag set"),
            List.of("first trigger: LockInterruptedException, flag set"));
  }
}
