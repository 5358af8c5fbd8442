// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import io.monolock.test.RedisSentinels;
import io.monolock.test.ServerNode;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** A primary, two replicas and three sentinels. */
final class SentinelServers extends AsyncReplicatedServers {

  /** One polling interval of the clients, and a margin for a busy machine. */
  private static final Duration TIME_TO_SWITCH = Duration.ofSeconds(3);

  private static final Duration BETWEEN_PLANNED_FAILOVERS = Duration.ofMinutes(1);

  private final RedisSentinels sentinels;
  private long nextPlannedFailover = System.nanoTime();

  private SentinelServers(RedisSentinels sentinels) {
    super(
        sentinels.nodes(),
        sentinels.replicas().size(),
        Stream.concat(
                proxiesOf("server", sentinels.nodes()),
                proxiesOf("sentinel", sentinels.sentinels()))
            .toList(),
        SentinelServers::ownedKeys);
    this.sentinels = sentinels;
  }

  static SentinelServers start() {
    return new SentinelServers(RedisSentinels.startBehindProxies(durable()));
  }

  /** Returns all keys if the node is a primary, otherwise none. */
  static Set<String> ownedKeys(ServerNode node) {
    return node.server().command("ROLE") instanceof List<?> role && "master".equals(role.get(0))
        ? ChaosTopology.SENTINEL.allKeys()
        : Set.of();
  }

  @Override
  public String addressFor(int client) {
    return sentinels.uri();
  }

  @Override
  public List<Fault> faults() {
    return List.of(
        this::killPrimary,
        this::failOver,
        this::plannedFailover,
        this::pauseNode,
        this::killSentinel,
        this::flushScripts);
  }

  private void killPrimary(FaultInjector injector, int number, Duration time) {
    if (isIdle()) {
      Duration downtime = time.multipliedBy(4);
      injector.reportStart("kill the primary, restart it", "", downtime);
      startOperation(injector, () -> restartAfter(downtime, sentinels.killMaster()));
    }
  }

  /** Sentinels do not wait until the replica has all writes. */
  private void failOver(FaultInjector injector, int number, Duration time) {
    if (isIdle()) {
      injector.report("failover");
      startOperation(injector, sentinels::failOver);
    }
  }

  /**
   * Fails over with Redis's default timers, which leave the former primary writable. No other fault
   * runs meanwhile, so every client must switch promptly and the checker excuses nothing after
   * that.
   */
  private void plannedFailover(FaultInjector injector, int number, Duration time) {
    if (System.nanoTime() - nextPlannedFailover < 0) {
      return;
    }
    injector.healAll();
    settle();
    injector.report("planned failover at default timers");
    ServerNode former = sentinels.beginPlannedFailover();
    ServerOperation.sleep(TIME_TO_SWITCH);
    expectClientsOnNewPrimary();
    disconnectHalfOfTheClients(former);
    awaitSettled();
    recover();
    nextPlannedFailover = System.nanoTime() + BETWEEN_PLANNED_FAILOVERS.toNanos();
  }

  /** Splits any clients that have stayed on the former primary between both primaries. */
  private static void disconnectHalfOfTheClients(ServerNode former) {
    List<String> ids =
        String.valueOf(former.server().commandAsString("CLIENT", "LIST"))
            .lines()
            .filter(line -> line.contains(" cmd=eval"))
            .map(line -> line.substring("id=".length(), line.indexOf(' ')))
            .toList();
    for (int i = 0; i < ids.size(); i += 2) {
      var unused = former.server().command("CLIENT", "KILL", "ID", ids.get(i));
    }
  }

  private void pauseNode(FaultInjector injector, int number, Duration time) {
    if (isIdle()) {
      int index = number % sentinels.nodes().size();
      Duration downtime = time.multipliedBy(3);
      injector.reportStart("pause a server", " " + (index + 1), downtime);
      startOperation(injector, () -> pauseFor(downtime, sentinels.nodes().get(index)));
    }
  }

  private void killSentinel(FaultInjector injector, int number, Duration time) {
    if (isIdle()) {
      int index = number % sentinels.sentinels().size();
      injector.reportStart("kill a sentinel, restart it", " " + (index + 1), time);
      startOperation(
          injector,
          () -> {
            ServerNode sentinel = sentinels.sentinels().get(index);
            sentinel.server().kill();
            ServerOperation.sleep(time);
            sentinels.restart(sentinel);
          });
    }
  }

  @Override
  List<ServerNode> primaries() {
    return List.of(sentinels.master());
  }

  @Override
  void awaitSettled() {
    sentinels.awaitSettled();
  }

  @Override
  void recover() {
    sentinels.recover();
  }

  @Override
  public void close() {
    super.close();
    sentinels.close();
  }
}
