// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import io.monolock.test.RedisCluster;
import io.monolock.test.ServerNode;
import io.monolock.test.SlotMigration;
import java.time.Duration;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;

/** A cluster of three primaries and their replicas. */
final class ClusterServers extends AsyncReplicatedServers {

  private static final List<List<String>> KEYS = ChaosTopology.CLUSTER.keys();

  private final RedisCluster cluster;

  private ClusterServers(RedisCluster cluster) {
    super(cluster.nodes(), 1, proxiesOf("node", cluster.nodes()).toList(), ownedKeysIn(cluster));
    this.cluster = cluster;
  }

  static ClusterServers start() {
    return new ClusterServers(RedisCluster.startBehindProxies(durable()));
  }

  /** Uses each node's own view, which may be stale. */
  private static Function<ServerNode, Set<String>> ownedKeysIn(RedisCluster cluster) {
    Map<String, Integer> slots =
        ChaosTopology.CLUSTER.allKeys().stream()
            .collect(Collectors.toUnmodifiableMap(key -> key, cluster::slotOf));
    return node -> {
      BitSet claimed = cluster.claimedSlots(node);
      return slots.entrySet().stream()
          .filter(slot -> claimed.get(slot.getValue()))
          .map(Map.Entry::getKey)
          .collect(Collectors.toUnmodifiableSet());
    };
  }

  @Override
  public String addressFor(int client) {
    return String.join(",", cluster.uris());
  }

  @Override
  public List<Fault> faults() {
    return List.of(
        this::killPrimary,
        this::failOver,
        this::takeOver,
        this::pauseNode,
        this::migrateSlot,
        this::flushScripts);
  }

  private void killPrimary(FaultInjector injector, int number, Duration time) {
    if (isIdle()) {
      Duration downtime = time.multipliedBy(4);
      injector.reportStart("kill a primary, restart it", "", downtime);
      startOperation(
          injector,
          () -> {
            ServerNode primary = pickPrimary(number);
            primary.server().kill();
            restartAfter(downtime, primary);
          });
    }
  }

  private void failOver(FaultInjector injector, int number, Duration time) {
    if (isIdle()) {
      injector.report("graceful failover");
      startOperation(
          injector,
          () -> {
            ServerNode replica = replicaOf(pickPrimary(number));
            changeGracefully(replica, () -> cluster.failOver(replica));
          });
    }
  }

  private void takeOver(FaultInjector injector, int number, Duration time) {
    if (isIdle()) {
      injector.report("forced takeover");
      startOperation(
          injector,
          () -> {
            cluster.takeOver(replicaOf(pickPrimary(number)));
            awaitSettled();
          });
    }
  }

  private void pauseNode(FaultInjector injector, int number, Duration time) {
    if (isIdle()) {
      Duration downtime = time.multipliedBy(3);
      injector.reportStart("pause a node", " " + (number + 1), downtime);
      startOperation(injector, () -> pauseFor(downtime, cluster.nodes().get(number)));
    }
  }

  private void migrateSlot(FaultInjector injector, int number, Duration time) {
    if (isIdle()) {
      List<String> keys = KEYS.get(number % KEYS.size());
      injector.reportStart("migrate a slot", " with " + keys, time);
      startOperation(injector, () -> migrate(keys.get(0), number, time));
    }
  }

  private void migrate(String key, int number, Duration time) {
    ServerNode source = cluster.ownerOf(key);
    List<ServerNode> others =
        primaries().stream().filter(primary -> !primary.equals(source)).toList();
    ServerNode target = others.get(number % others.size());
    SlotMigration migration = cluster.beginMigration(cluster.slotOf(key), target);
    try {
      ServerOperation.sleep(time.dividedBy(2));
      migration.moveKey(key);
      ServerOperation.sleep(time.dividedBy(2));
      changeGracefully(target, migration::finish);
    } finally {
      // do not leave a failed migration open
      for (ServerNode node : List.of(source, target)) {
        var unused = node.server().command("CLUSTER", "SETSLOT", "" + migration.slot(), "STABLE");
      }
    }
  }

  private ServerNode pickPrimary(int number) {
    List<ServerNode> primaries = primaries();
    return primaries.get(number % primaries.size());
  }

  private ServerNode replicaOf(ServerNode primary) {
    return cluster.replicasOf(primary).stream()
        .findFirst()
        .orElseThrow(() -> new IllegalStateException(primary + " has no replica now"));
  }

  @Override
  List<ServerNode> primaries() {
    return cluster.masters();
  }

  @Override
  void awaitSettled() {
    cluster.awaitSettled();
  }

  @Override
  void recover() {
    cluster.recover();
  }

  @Override
  public void close() {
    super.close();
    cluster.close();
  }
}
