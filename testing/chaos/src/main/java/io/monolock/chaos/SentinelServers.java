// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import io.monolock.test.RedisSentinels;
import io.monolock.test.ServerNode;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** A master, two replicas and three sentinels. */
final class SentinelServers extends ReplicatedServers {

  /** One polling interval of the clients, and a margin for a busy machine. */
  private static final Duration TIME_TO_SWITCH = Duration.ofSeconds(3);

  private static final Duration BETWEEN_PLANNED_FAILOVERS = Duration.ofMinutes(1);

  private final RedisSentinels sentinels;
  private long nextPlannedFailover = System.nanoTime();

  private SentinelServers(RedisSentinels sentinels) {
    super(
        sentinels.nodes(),
        Stream.concat(
                proxiesOf("server", sentinels.nodes()),
                proxiesOf("sentinel", sentinels.sentinels()))
            .toList(),
        SentinelServers::keysMastered);
    this.sentinels = sentinels;
  }

  static SentinelServers start() {
    return new SentinelServers(RedisSentinels.startBehindProxies(durable()));
  }

  /** All keys or none. */
  static Set<String> keysMastered(ServerNode node) {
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
        this::killMaster,
        this::failOver,
        this::plannedFailover,
        this::pauseNode,
        this::killSentinel,
        this::flushScripts);
  }

  private void killMaster(FaultInjector injector, int number, Duration time) {
    if (isIdle()) {
      Duration away = time.multipliedBy(4);
      injector.begins("kill the master, restart it", "", away);
      operate(injector, () -> restartAfter(away, sentinels.killMaster()));
    }
  }

  /** Sentinels do not wait until the replica has all writes. */
  private void failOver(FaultInjector injector, int number, Duration time) {
    if (isIdle()) {
      injector.happens("fail over");
      operate(injector, sentinels::failOver);
    }
  }

  /**
   * Fails over at Redis's default timers, which leave the former master writable. No other fault
   * runs meanwhile, so every client must switch promptly and the checker excuses nothing after
   * that.
   */
  private void plannedFailover(FaultInjector injector, int number, Duration time) {
    if (System.nanoTime() - nextPlannedFailover < 0) {
      return;
    }
    injector.endAll();
    settle();
    injector.happens("planned failover at default timers");
    ServerNode former = sentinels.beginPlannedFailover();
    ServerOperation.pass(TIME_TO_SWITCH);
    expectClientsOnNewMaster();
    disconnectHalfOfTheClients(former);
    awaitSettled();
    recover();
    nextPlannedFailover = System.nanoTime() + BETWEEN_PLANNED_FAILOVERS.toNanos();
  }

  /** Splits any clients that have stayed on the former master between both masters. */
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
      int which = number % sentinels.nodes().size();
      Duration away = time.multipliedBy(3);
      injector.begins("pause a server", " " + (which + 1), away);
      operate(injector, () -> pauseFor(away, sentinels.nodes().get(which)));
    }
  }

  private void killSentinel(FaultInjector injector, int number, Duration time) {
    if (isIdle()) {
      int which = number % sentinels.sentinels().size();
      injector.begins("kill a sentinel, restart it", " " + (which + 1), time);
      operate(
          injector,
          () -> {
            ServerNode sentinel = sentinels.sentinels().get(which);
            sentinel.server().kill();
            ServerOperation.pass(time);
            sentinels.restart(sentinel);
          });
    }
  }

  @Override
  List<ServerNode> masters() {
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
