// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import io.lettuce.core.RedisException;
import io.monolock.test.ClusterView.NodeLine;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;

/**
 * A Redis Cluster of three primaries with one replica each, for testing failover and slot
 * migration.
 *
 * <pre>{@code
 * try (RedisCluster cluster = RedisCluster.start()) {
 *   ServerNode master = cluster.ownerOf("order:42");
 *   master.server().kill();
 *   cluster.awaitSettled();
 *   assertThat(cluster.ownerOf("order:42")).isNotSameAs(master);
 *   cluster.restart(master);
 * }
 * }</pre>
 *
 * <p>Startup takes just over two seconds because of a fixed delay in Redis. A primary is considered
 * failed after one second of silence, and failover takes one to three seconds. Methods that wait
 * for a state throw {@link IllegalStateException} after 30 seconds.
 *
 * <h2>Proxies</h2>
 *
 * <p>Nodes behind proxies announce the proxy addresses, so client and replication traffic passes
 * through them. The cluster bus does not. Cutting a primary's proxy therefore stops its replication
 * but causes no failover.
 *
 * <h2>Pitfalls</h2>
 *
 * <ul>
 *   <li>All nodes reply {@code CLUSTERDOWN} until a failed primary is replaced.
 *   <li>A primary that restarts before failover comes back empty and wipes its replica.
 *   <li>{@link RedisServer#restartEmpty()} removes a node's cluster membership.
 *   <li>Replication is asynchronous, so a promoted replica may lack the latest writes.
 * </ul>
 */
public final class RedisCluster implements AutoCloseable {

  private static final int PRIMARIES = 3;
  private static final int NODES = 2 * PRIMARIES;
  private static final String SUBJECT = "The cluster";
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  /** Longer than the five seconds after which Redis abandons a manual failover. */
  private static final Duration FAILOVER_RETRY = Duration.ofSeconds(6);

  private final NodeGroup group;
  private final Map<String, ServerNode> byId = new LinkedHashMap<>();
  private final StatePoller cluster = new StatePoller(SUBJECT, TIMEOUT);

  private RedisCluster(NodeGroup group) {
    this.group = group;
    for (ServerNode node : group.nodes()) {
      byId.put(Objects.requireNonNull(node.server().commandAsString("CLUSTER", "MYID")), node);
    }
  }

  /**
   * Starts a cluster with the default settings and waits until it serves all slots.
   *
   * @return the running cluster
   * @throws IllegalStateException if a server fails to start or the cluster fails to form
   */
  public static RedisCluster start() {
    return start(RedisServer.builder());
  }

  /**
   * Starts a cluster with custom server settings and waits until it serves all slots.
   *
   * @param kind the settings for every server, without a fixed port
   * @return the running cluster
   * @throws IllegalStateException if a server fails to start or the cluster fails to form
   */
  public static RedisCluster start(RedisServer.Builder kind) {
    return start(kind, false);
  }

  /**
   * Starts a cluster with a {@link FaultProxy} per node and waits until it serves all slots.
   *
   * @return the running cluster
   * @throws IllegalStateException if a server fails to start or the cluster fails to form
   */
  public static RedisCluster startBehindProxies() {
    return startBehindProxies(RedisServer.builder());
  }

  /**
   * Starts a cluster with custom server settings and a {@link FaultProxy} per node, and waits until
   * it serves all slots.
   *
   * @param kind the settings for every server, without a fixed port
   * @return the running cluster
   * @throws IllegalStateException if a server fails to start or the cluster fails to form
   */
  public static RedisCluster startBehindProxies(RedisServer.Builder kind) {
    return start(kind, true);
  }

  private static RedisCluster start(RedisServer.Builder kind, boolean behindProxies) {
    NodeGroup group =
        NodeGroup.started(
            behindProxies,
            empty -> {
              for (int i = 0; i < NODES; i++) {
                empty.start(nodeSettings(kind), RedisCluster::announce);
              }
            });
    RedisCluster cluster = new RedisCluster(group);
    try {
      cluster.form();
      return cluster;
    } catch (RuntimeException e) {
      cluster.close();
      throw e;
    }
  }

  private static RedisServer.Builder nodeSettings(RedisServer.Builder kind) {
    return kind.copy()
        .config("cluster-enabled", "yes")
        .config("cluster-node-timeout", "1000")
        // a replica takes over however long its link was down, and never migrates
        .config("cluster-replica-validity-factor", "0")
        .config("cluster-allow-replica-migration", "no")
        .config("repl-diskless-sync-delay", "0");
  }

  private static void announce(RedisServer.Builder builder, int ownPort, int knownPort) {
    builder
        .config("cluster-announce-ip", Launcher.HOST)
        .config("cluster-announce-port", "" + knownPort)
        .config("cluster-announce-bus-port", "" + Ports.ofBus(ownPort));
  }

  private void form() {
    List<ServerNode> nodes = nodes();
    for (int i = 0; i < NODES; i++) {
      // otherwise the nodes would have to negotiate their epochs first
      nodes.get(i).server().command("CLUSTER", "SET-CONFIG-EPOCH", "" + (i + 1));
    }
    for (int i = 0; i < PRIMARIES; i++) {
      List<String> words = new ArrayList<>(List.of("CLUSTER", "ADDSLOTS"));
      IntStream.range(i * ClusterView.SLOTS / PRIMARIES, (i + 1) * ClusterView.SLOTS / PRIMARIES)
          .forEach(slot -> words.add("" + slot));
      nodes.get(i).server().command(words.toArray(String[]::new));
    }
    // a handshake that outlasts the node timeout is dropped and not repeated
    nodes.forEach(node -> node.server().configure("cluster-node-timeout", "" + TIMEOUT.toMillis()));
    for (ServerNode one : nodes) {
      for (ServerNode other : nodes.subList(nodes.indexOf(one) + 1, NODES)) {
        String bus = "" + Ports.ofBus(other.server().port());
        one.server().command("CLUSTER", "MEET", other.host(), "" + other.port(), bus);
      }
    }
    cluster.until("complete", () -> views().nodesNotConnected());
    nodes.forEach(node -> node.server().restoreSettings());
    for (int i = 0; i < PRIMARIES; i++) {
      nodes.get(PRIMARIES + i).server().command("CLUSTER", "REPLICATE", idOf(nodes.get(i)));
    }
    awaitSettled();
    for (ServerNode primary : masters()) {
      primary.server().command("FLUSHDB"); // A write that leaves no key.
      primary.server().awaitReplicas(1);
    }
  }

  /**
   * Returns all nodes in a fixed order: the initial primaries, then their respective replicas.
   *
   * @return six nodes, running or not
   */
  public List<ServerNode> nodes() {
    return group.nodes();
  }

  /**
   * Returns the URIs that clients connect to, which are the proxies' if proxies are used.
   *
   * @return one URI such as {@code redis://127.0.0.1:12345} for each node
   */
  public List<String> uris() {
    return group.uris();
  }

  /**
   * Returns the nodes that own slots according to {@link #ownerOf(int)}.
   *
   * @return three nodes; one of them may have failed and not be replaced yet
   */
  public List<ServerNode> masters() {
    return views().owners();
  }

  /**
   * Returns the current replicas of a primary.
   *
   * @param master the primary
   * @return the replicas that are running and not paused; empty if the node is not a primary
   */
  public List<ServerNode> replicasOf(ServerNode master) {
    return views().replicasOf(idOf(master));
  }

  /**
   * Queries the cluster for the hash slot of a key.
   *
   * @param key the key
   * @return 0 to 16383
   */
  public int slotOf(String key) {
    return (int) anyResponsiveNode().server().commandAsLong("CLUSTER", "KEYSLOT", key);
  }

  /**
   * Returns the owner of a slot according to the newest configuration among the nodes.
   *
   * @param slot 0 to 16383
   * @return the node, which may have failed and not be replaced yet
   * @throws IllegalStateException if it has no owner
   */
  public ServerNode ownerOf(int slot) {
    checkSlot(slot);
    return views()
        .ownerOf(slot)
        .orElseThrow(() -> new IllegalStateException("Slot " + slot + " must have an owner"));
  }

  /**
   * Returns the owner of a key's slot, like {@link #ownerOf(int)}.
   *
   * @param key the key
   * @return the node, which may have failed and not be replaced yet
   * @throws IllegalStateException if it has no owner
   */
  public ServerNode ownerOf(String key) {
    return ownerOf(slotOf(key));
  }

  /**
   * Returns the slots that a node claims, whether or not the other nodes agree.
   *
   * @param node a running node
   * @return the slots, 0 to 16383; empty if the node is a replica
   * @throws RedisException if the node does not reply
   */
  public BitSet claimedSlots(ServerNode node) {
    NodeLine self = ClusterView.of(node.server()).self();
    return self.isMaster() ? self.slots() : new BitSet();
  }

  /**
   * Resumes paused nodes, restarts stopped nodes and calls {@link #awaitSettled()}.
   *
   * @throws IllegalStateException if a node does not start, or the cluster does not settle
   */
  public void recover() {
    group.recover();
    awaitSettled();
  }

  /**
   * Waits until all responsive nodes agree on a healthy cluster: every slot has a running owner,
   * all other running nodes are replicas, and stopped nodes are marked as failed.
   *
   * @throws IllegalStateException after 30 seconds
   */
  public void awaitSettled() {
    awaitSettled(TIMEOUT);
  }

  void awaitSettled(Duration timeout) {
    new StatePoller(SUBJECT, timeout).until("settled", () -> views().problems());
  }

  /**
   * Restarts a node and waits until the cluster settles. The node becomes a replica if it has been
   * replaced. Otherwise it keeps its role, and loses its data unless it is persistent.
   *
   * @param node a running or stopped node
   * @throws IllegalStateException if it does not start, or the cluster does not settle
   */
  public void restart(ServerNode node) {
    node.server().restart();
    awaitSettled();
  }

  /**
   * Promotes a replica with {@code CLUSTER FAILOVER}. No data is lost, and clients stay connected
   * to the demoted primary.
   *
   * @param replica a replica whose primary is running
   * @throws IllegalStateException if the node is not a replica or is not promoted within 30 seconds
   */
  public void failOver(ServerNode replica) {
    promote(replica, "CLUSTER", "FAILOVER");
    awaitSettled();
  }

  /**
   * Promotes a replica with {@code CLUSTER FAILOVER TAKEOVER} and waits until all running nodes
   * agree. This works without the primary or a majority, and loses unreplicated writes.
   *
   * @param replica a replica
   * @throws IllegalStateException if the node is not a replica or the nodes do not agree within 30
   *     seconds
   */
  public void takeOver(ServerNode replica) {
    promote(replica, "CLUSTER", "FAILOVER", "TAKEOVER");
  }

  /**
   * Starts migrating a slot to another primary.
   *
   * @param slot 0 to 16383
   * @param target a primary that does not own the slot
   * @return a handle that controls the remaining steps
   */
  public SlotMigration beginMigration(int slot, ServerNode target) {
    checkSlot(slot);
    return SlotMigration.begin(this, slot, target);
  }

  /**
   * Migrates a slot and its keys to another primary, and waits until all nodes agree.
   *
   * @param slot 0 to 16383
   * @param target a primary that does not own the slot
   * @throws IllegalStateException if the nodes do not agree within 30 seconds
   */
  public void migrate(int slot, ServerNode target) {
    beginMigration(slot, target).finish();
  }

  /** Stops all nodes and proxies. Closing is idempotent. */
  @Override
  public void close() {
    group.close();
  }

  List<RedisServer> servers() {
    return group.servers();
  }

  /**
   * Ends all faults and migrations, makes all nodes run, and flushes them. Slot ownership is
   * unchanged.
   */
  void reset() {
    group.wake();
    awaitSettled();
    for (ServerNode primary : masters()) {
      endMigrations(primary.server());
      primary.server().command("FLUSHALL");
    }
    servers().forEach(server -> server.command("SCRIPT", "FLUSH"));
  }

  private static void endMigrations(RedisServer primary) {
    for (Integer slot : ClusterView.of(primary).self().movingSlots()) {
      primary.command("CLUSTER", "SETSLOT", "" + slot, "STABLE");
    }
  }

  String idOf(ServerNode node) {
    return byId.entrySet().stream()
        .filter(each -> each.getValue() == node)
        .map(Map.Entry::getKey)
        .findFirst()
        .orElseThrow(
            () -> new IllegalArgumentException("node must belong to this cluster, was " + node));
  }

  void awaitOwner(int slot, ServerNode node) {
    BitSet slots = new BitSet(ClusterView.SLOTS);
    slots.set(slot);
    cluster.until("in agreement", () -> views().nodesNotAware(idOf(node), slots));
  }

  private void promote(ServerNode replica, String... words) {
    ClusterView view = ClusterView.of(replica.server());
    BitSet slots =
        view.line(view.self().master())
            .map(NodeLine::slots)
            .orElseThrow(
                () ->
                    new IllegalStateException(
                        replica + " cannot be promoted: it is already a primary"));
    replica.server().command(words);
    // Redis does not retry a manual failover. One fails if the node won an election moments ago,
    // because it reuses those votes and their outdated epoch.
    AtomicLong sentAt = new AtomicLong(System.nanoTime());
    cluster.until(
        "in agreement",
        () -> {
          if (System.nanoTime() - sentAt.get() > FAILOVER_RETRY.toNanos()
              && !ClusterView.of(replica.server()).self().isMaster()) {
            sentAt.set(System.nanoTime());
            replica.server().command(words);
          }
          return views().nodesNotAware(idOf(replica), slots);
        });
  }

  private ClusterViews views() {
    return ClusterViews.read(byId);
  }

  private ServerNode anyResponsiveNode() {
    return group.awake().stream()
        .findFirst()
        .orElseThrow(() -> new IllegalStateException("No cluster node is running; call recover()"));
  }

  private static void checkSlot(int slot) {
    if (slot < 0 || slot >= ClusterView.SLOTS) {
      throw new IllegalArgumentException("slot must be between 0 and 16383, was " + slot);
    }
  }
}
