// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.test.RedisMasters;
import io.monolock.test.ServerNode;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Uses a primary and its replica, without sentinels or a cluster. */
@Tag("thorough")
class FailoverMonitorTest {

  private final RedisMasters servers = RedisMasters.start(2);
  private final ServerNode primary = servers.node(0);
  private final ServerNode replica = servers.node(1);
  private FailoverMonitor monitor;

  @BeforeEach
  void startMonitor() {
    follow(replica, primary);
    monitor = FailoverMonitor.start(servers.nodes(), 1, SentinelServers::ownedKeys);
  }

  @AfterEach
  void close() {
    monitor.close();
    servers.close();
  }

  private static void follow(ServerNode node, ServerNode primary) {
    node.server().command("REPLICAOF", primary.host(), "" + primary.port());
  }

  private static void promote(ServerNode node) {
    node.server().command("REPLICAOF", "NO", "ONE");
  }

  /** Waits for the condition, bounded only by the test timeout. */
  private List<LossyFailover> awaitLossyFailovers(Predicate<List<LossyFailover>> condition) {
    while (!condition.test(monitor.lossy())) {
      LockSupport.parkNanos(1_000_000);
    }
    return monitor.lossy();
  }

  private static boolean isOver(List<LossyFailover> lossy) {
    return lossy.stream().noneMatch(failover -> failover.until() == LossyFailover.ONGOING);
  }

  @Test
  void failoverStaysOpenUntilFormerPrimaryIsDemoted() {
    long before = System.nanoTime();
    promote(replica);
    LossyFailover open = awaitLossyFailovers(lossy -> !lossy.isEmpty()).get(0);
    assertThat(open.until()).isEqualTo(LossyFailover.ONGOING);
    assertThat(open.keys())
        .contains("chaos:a", ChaosTopology.FAIR_KEY, ChaosTopology.SEMAPHORE_KEY);
    assertThat(open.from()).isLessThan(System.nanoTime());

    follow(primary, replica);
    LossyFailover failover = awaitLossyFailovers(FailoverMonitorTest::isOver).get(0);
    assertThat(failover.until()).isGreaterThan(before);
    assertThat(monitor.lossy()).hasSize(1);
  }

  @Test
  void pausedPrimaryKeepsFailoverOpen() {
    primary.server().pause();
    promote(replica);
    awaitLossyFailovers(lossy -> !lossy.isEmpty());
    monitor.runGracefully(replica, () -> {});
    assertThat(isOver(monitor.lossy())).isFalse();

    primary.server().resume();
    follow(primary, replica);
    assertThat(awaitLossyFailovers(FailoverMonitorTest::isOver)).hasSize(1);
  }

  @Test
  void failoverEndsIfFormerPrimaryIsDead() {
    primary.server().kill();
    promote(replica);
    assertThat(awaitLossyFailovers(lossy -> !lossy.isEmpty() && isOver(lossy))).hasSize(1);
  }

  @Test
  void gracefulFailoverIsNotLossy() {
    monitor.runGracefully(
        replica,
        () -> {
          promote(replica);
          follow(primary, replica);
        });
    assertThat(monitor.lossy()).isEmpty();
  }

  @Test
  void primaryRestartIsNotLossyFailover() {
    primary.server().restart();
    monitor.runGracefully(replica, () -> {});
    assertThat(monitor.lossy()).isEmpty();
  }
}
