// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.comparison;

import static io.monolock.migration.comparison.Comparison.compare;
import static io.monolock.migration.comparison.Timing.EXPIRING_LEASE;
import static io.monolock.migration.comparison.Timing.LONG_LEASE;
import static io.monolock.migration.comparison.Timing.await;
import static org.junit.jupiter.api.parallel.ExecutionMode.CONCURRENT;

import io.monolock.test.FaultProxy;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Compares ShedLock providers while Redis is unavailable. */
@Tag("thorough")
@Tag("full")
@Execution(CONCURRENT)
class JobOutageTest {

  @ParameterizedTest
  @EnumSource
  void jobTriggeredDuringOutageRunsOnce(Outage outage) throws Exception {
    compare(
            deployment -> {
              deployment.shortenCommandTimeout();
              Job first = JobInstance.start(deployment).job("instance");
              Job second = JobInstance.start(deployment).job("instance");
              outage.begin(deployment.redis());
              Worker.Call one = first.trigger();
              Worker.Call other = second.trigger();
              Timing.outlast(EXPIRING_LEASE);
              outage.end(deployment.redis());
              return Stream.of(one.result(), other.result()).sorted().toList();
            })
        .assertBoth("instance trigger: runs", "instance trigger: skips");
  }

  @ParameterizedTest
  @EnumSource
  void jobRunsAfterOutageThatOutlastsLockAtLeastFor(Outage outage) throws Exception {
    compare(
            deployment -> {
              deployment.shortenCommandTimeout();
              Job job = JobInstance.start(deployment).job("first");
              return List.of(
                  outage.during(deployment, () -> job.trigger(LONG_LEASE, Duration.ofSeconds(1))));
            })
        .assertBoth("first trigger: runs");
  }

  @ParameterizedTest
  @EnumSource
  void runningJobKeepsItsLockThroughOutage(Outage outage) throws Exception {
    compare(
            deployment -> {
              deployment.shortenCommandTimeout();
              Job first = JobInstance.start(deployment).runningJob();
              outage.occur(deployment);
              return List.of(
                  JobInstance.start(deployment).job("second").trigger().result(),
                  first.finish().result());
            })
        .assertBoth("second trigger: skips", "first finish: ok");
  }

  @ParameterizedTest
  @EnumSource
  void jobThatEndsDuringOutageReleasesItsLock(Outage outage) throws Exception {
    compare(
            deployment -> {
              deployment.shortenCommandTimeout();
              Job first = JobInstance.start(deployment).runningJob();
              String finish = outage.during(deployment, first::finish);
              deployment.awaitFreeKey();
              return List.of(
                  finish, JobInstance.start(deployment).job("second").trigger().result());
            })
        .assertBoth("first finish: ok", "second trigger: runs");
  }

  @Test
  void extensionWaitsForRestart() throws Exception {
    compare(
            deployment -> {
              deployment.shortenCommandTimeout();
              Job job = JobInstance.start(deployment).runningJob();
              return List.of(
                  Outage.RESTART.during(deployment, () -> job.extend(LONG_LEASE.multipliedBy(2))),
                  deployment.ttlExceeds(LONG_LEASE));
            })
        .assertBoth("first extend: true", "TTL: longer");
  }

  @Test
  void onlyMonolockRunsJobWhoseAcquisitionReplyWasLost() throws Exception {
    compare(
            deployment -> {
              FaultProxy proxy = deployment.startProxy();
              // An earlier run loads the scripts, so that the dropped reply is that of the
              // acquisition.
              Job job = JobInstance.start(deployment, proxy.port()).runningJob();
              job.finish().expect("ok");
              deployment.awaitFreeKey();
              proxy.dropReplies(true);
              Worker.Call trigger = job.trigger();
              await("the key to be set", deployment::keyExists);
              proxy.refuse();
              proxy.cut();
              proxy.reset();
              return List.of("job runs: " + trigger.result().endsWith("runs"));
            })
        .assertDifference(List.of("job runs: false"), List.of("job runs: true"));
  }

  @Test
  void delayedTriggerSkipsJobWithinLockAtLeastFor() throws Exception {
    compare(deployment -> delayTriggerPastAnotherRun(deployment, LONG_LEASE, () -> {}))
        .assertBoth("delayed trigger: skips");
  }

  @Test
  void onlyMonolockSkipsTriggerDelayedBeyondLockAtLeastForOfAnotherRun() throws Exception {
    compare(
            deployment ->
                delayTriggerPastAnotherRun(deployment, EXPIRING_LEASE, deployment::awaitFreeKey))
        .assertDifference(List.of("delayed trigger: runs"), List.of("delayed trigger: skips"));
  }

  @Test
  void delayedTriggerRepeatsJobWithoutLockAtLeastFor() throws Exception {
    compare(
            deployment ->
                delayTriggerPastAnotherRun(deployment, Duration.ZERO, deployment::awaitFreeKey))
        .assertBoth("delayed trigger: runs");
  }

  private static List<String> delayTriggerPastAnotherRun(
      Deployment deployment, Duration atLeast, Runnable beforeReconnect) throws Exception {
    Job punctual = JobInstance.start(deployment).job("punctual");
    deployment.shortenCommandTimeout();
    FaultProxy proxy = deployment.startProxy();
    Job delayed = JobInstance.start(deployment, proxy.port()).job("delayed");
    proxy.refuse();
    proxy.cut();
    Clients.awaitDisconnection(proxy.port());
    Worker.Call trigger = delayed.trigger(LONG_LEASE, atLeast).awaitBlocked();
    punctual.trigger(LONG_LEASE, atLeast).expect("runs");
    punctual.finish().expect("ok");
    beforeReconnect.run();
    proxy.accept();
    return List.of(trigger.result());
  }
}
