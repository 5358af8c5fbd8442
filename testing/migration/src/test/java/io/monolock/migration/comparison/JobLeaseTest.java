// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.comparison;

import static io.monolock.migration.comparison.Comparison.compare;
import static io.monolock.migration.comparison.Timing.EXPIRING_LEASE;
import static io.monolock.migration.comparison.Timing.LONG_LEASE;
import static io.monolock.migration.comparison.Timing.REFRESHED_LEASE;
import static io.monolock.migration.comparison.Timing.TIMEOUT;
import static org.junit.jupiter.api.parallel.ExecutionMode.CONCURRENT;

import java.time.Duration;
import java.util.List;
import java.util.function.Supplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;

/** Compares how long ShedLock providers keep a job's key. */
@Tag("thorough")
@Tag("full")
@Execution(CONCURRENT)
class JobLeaseTest {

  @Test
  void leaseCoversLockAtMostForOfSeveralDays() throws Exception {
    compare(
            deployment -> {
              Duration atMost = Duration.ofDays(3);
              JobInstance.start(deployment)
                  .job("first")
                  .trigger(atMost, Duration.ZERO)
                  .expect("runs");
              return List.of(
                  deployment.ttlExceeds(atMost.minus(TIMEOUT)),
                  deployment.ttlExceeds(atMost.plus(TIMEOUT)));
            })
        .assertBoth("TTL: longer", "TTL: not longer");
  }

  @Test
  void extensionCanLowerLockAtMostFor() throws Exception {
    compare(
            deployment -> {
              JobInstance.start(deployment).runningJob().extend(EXPIRING_LEASE).expect("true");
              deployment.awaitFreeKey();
              return List.of(JobInstance.start(deployment).job("second").trigger().result());
            })
        .assertBoth("second trigger: runs");
  }

  @Test
  void onlyOriginalShortensTtlWhenLockAtMostForIsLowered() throws Exception {
    compare(
            deployment -> {
              Duration half = LONG_LEASE.dividedBy(2);
              JobInstance.start(deployment).runningJob().extend(half).expect("true");
              return List.of(deployment.ttlExceeds(half));
            })
        .assertDifference(List.of("TTL: not longer"), List.of("TTL: longer"));
  }

  @Test
  void shortLeaseIsRefreshedWhileJobRuns() throws Exception {
    assertRefreshedShortLease(
        compare(
            deployment ->
                outlastLease(
                    deployment, () -> JobInstance.withShortLease(deployment, REFRESHED_LEASE))));
  }

  @Test
  void quorumThatRefusesLockAtMostForUsesShortLease() throws Exception {
    assertRefreshedShortLease(
        compare(
            deployment -> {
              var servers =
                  List.of(deployment.redis(), deployment.startServer(), deployment.startServer());
              return outlastLease(deployment, () -> JobInstance.onQuorum(deployment, servers));
            }));
  }

  @Test
  void shortLeaseExpiresInLongerOutage() throws Exception {
    compare(
            deployment -> {
              JobInstance.withShortLease(deployment, EXPIRING_LEASE).runningJob();
              Outage.RESTART.occur(deployment);
              return List.of(JobInstance.start(deployment).job("second").trigger().result());
            })
        .assertDifference(List.of("second trigger: skips"), List.of("second trigger: runs"));
  }

  private static List<String> outlastLease(Deployment deployment, Supplier<JobInstance> instances)
      throws Exception {
    Job second = instances.get().job("second");
    instances.get().runningJob().extend(LONG_LEASE).expect("true");
    Timing.outlast(REFRESHED_LEASE);
    return List.of(second.trigger().result(), deployment.ttlExceeds(REFRESHED_LEASE));
  }

  private static void assertRefreshedShortLease(Comparison comparison) {
    comparison.assertDifference(
        List.of("second trigger: skips", "TTL: longer"),
        List.of("second trigger: skips", "TTL: not longer"));
  }
}
