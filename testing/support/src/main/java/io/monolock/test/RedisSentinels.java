// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A primary with two replicas, monitored by three Sentinels that promote a replica when the primary
 * fails, or on command.
 *
 * <pre>{@code
 * try (RedisSentinels sentinels = RedisSentinels.start()) {
 *   ServerNode former = sentinels.killMaster();
 *   sentinels.awaitSettled();
 *   assertThat(sentinels.master()).isNotSameAs(former);
 *   sentinels.restart(former);
 * }
 * }</pre>
 *
 * <p>Startup takes one second, or two with Redis 6.2. A server is considered down after one second
 * without a reply. Promotion takes another one to three seconds, or up to six right after a
 * previous failover. Methods block for up to 45 seconds, then throw an {@link
 * IllegalStateException} that names the unmet condition.
 *
 * <h2>Behind proxies</h2>
 *
 * <p>Clients, sentinels and servers know each other by the addresses of the proxies only. A primary
 * whose proxy is cut is therefore considered down, although it still accepts writes over direct
 * connections.
 *
 * <h2>Pitfalls</h2>
 *
 * <ul>
 *   <li>A primary that restarts before a replica was promoted comes back without data, and the
 *       replicas drop theirs.
 *   <li>A former primary restarts as a primary, until the Sentinels demote it a few seconds later.
 *   <li>Replication is asynchronous: a promoted replica may lack the last writes.
 *   <li>Sentinels poll replicas every ten seconds by default. This fixture shortens the intervals
 *       on Redis 7 and later; on 6.2, settling takes ten to thirty seconds. Restart a Sentinel with
 *       {@link #restart} to keep the short intervals.
 * </ul>
 */
public final class RedisSentinels implements AutoCloseable {

  private static final String MASTER_NAME = "monolock";
  private static final int REPLICAS = 2;
  private static final int SENTINELS = 3;
  private static final int QUORUM = 2;
  private static final Map<String, String> SHORT_PERIODS =
      Map.of(
          "info-period", "500",
          "ping-period", "200",
          "ask-period", "200",
          "publish-period", "200",
          // how long a sentinel stays passive after it was paused
          "tilt-period", "1000");
  private static final Map<String, String> DEFAULT_PERIODS =
      Map.of(
          "info-period",
          "10000",
          "ping-period",
          "1000",
          "ask-period",
          "1000",
          "publish-period",
          "2000");
  private static final Duration FAILOVER_RETRY_INTERVAL = Duration.ofSeconds(12);
  private static final Duration TIMEOUT = Duration.ofSeconds(45);

  private final NodeGroup servers;
  private final NodeGroup sentinels;
  private final StatePoller poller = new StatePoller("The servers and their sentinels", TIMEOUT);

  private RedisSentinels(NodeGroup servers, NodeGroup sentinels) {
    this.servers = servers;
    this.sentinels = sentinels;
  }

  /**
   * Starts servers with the default settings and their Sentinels, and waits until they have
   * discovered each other.
   *
   * @return the running servers
   * @throws IllegalStateException if a process fails to start or discovery fails
   */
  public static RedisSentinels start() {
    return start(RedisServer.builder());
  }

  /**
   * Starts servers with custom settings and their Sentinels, and waits until they have discovered
   * each other.
   *
   * @param kind the settings for every server, without a fixed port
   * @return the running servers
   * @throws IllegalStateException if a process fails to start or discovery fails
   */
  public static RedisSentinels start(RedisServer.Builder kind) {
    return start(kind, false);
  }

  /**
   * Starts servers with the default settings and their Sentinels, with a {@link FaultProxy} per
   * process, and waits until they have discovered each other.
   *
   * @return the running servers
   * @throws IllegalStateException if a process fails to start or discovery fails
   */
  public static RedisSentinels startBehindProxies() {
    return startBehindProxies(RedisServer.builder());
  }

  /**
   * Starts servers with custom settings and their Sentinels, with a {@link FaultProxy} per process,
   * and waits until they have discovered each other.
   *
   * @param kind the settings for every server, without a fixed port
   * @return the running servers
   * @throws IllegalStateException if a process fails to start or discovery fails
   */
  public static RedisSentinels startBehindProxies(RedisServer.Builder kind) {
    return start(kind, true);
  }

  private static RedisSentinels start(RedisServer.Builder kind, boolean behindProxies) {
    NodeGroup servers = NodeGroup.started(behindProxies, group -> startServers(group, kind));
    try {
      ServerNode master = servers.nodes().get(0);
      NodeGroup sentinels =
          NodeGroup.started(behindProxies, group -> startSentinels(group, kind, master));
      return settled(new RedisSentinels(servers, sentinels));
    } catch (RuntimeException e) {
      servers.close();
      throw e;
    }
  }

  private static RedisSentinels settled(RedisSentinels started) {
    try {
      started.shortenPeriods();
      started.awaitSettled();
      return started;
    } catch (RuntimeException e) {
      started.close();
      throw e;
    }
  }

  private static void startServers(NodeGroup group, RedisServer.Builder kind) {
    RedisServer.Builder server =
        kind.copy()
            // Sentinels persist the roles in the configuration file
            .mode(Launcher.Mode.KEEPS_CONFIGURATION)
            .config("repl-diskless-sync-delay", "0");
    ServerNode master = group.start(server, RedisSentinels::announceServer);
    for (int i = 0; i < REPLICAS; i++) {
      RedisServer replica = group.start(server, RedisSentinels::announceServer).server();
      replica.command("REPLICAOF", master.host(), "" + master.port());
      replica.command("CONFIG", "REWRITE");
    }
    // Sentinels keep their first view for ten seconds
    new StatePoller("The replicas", TIMEOUT)
        .until(
            "in sync",
            () -> new SentinelViews(group, List.of(), MASTER_NAME).replicasOutOfSync(master));
  }

  private static void announceServer(RedisServer.Builder builder, int ownPort, int knownPort) {
    builder
        .config("replica-announce-ip", Launcher.HOST)
        .config("replica-announce-port", "" + knownPort);
  }

  private static void startSentinels(NodeGroup group, RedisServer.Builder kind, ServerNode master) {
    String monitor =
        String.format(
            Locale.ROOT, "%s %s %d %d", MASTER_NAME, master.host(), master.port(), QUORUM);
    RedisServer.Builder sentinel =
        kind.ofSameVersion()
            .mode(Launcher.Mode.SENTINEL)
            .mode(Launcher.Mode.KEEPS_CONFIGURATION)
            .config("sentinel monitor", monitor)
            .config("sentinel down-after-milliseconds", MASTER_NAME + " 1000")
            .config("sentinel failover-timeout", MASTER_NAME + " 3000")
            .config("sentinel parallel-syncs", MASTER_NAME + " " + REPLICAS)
            .config("sentinel auth-user", MASTER_NAME + " " + ControlConnection.USER)
            .config("sentinel auth-pass", MASTER_NAME + " " + ControlConnection.USER);
    for (int i = 0; i < SENTINELS; i++) {
      group.start(sentinel, RedisSentinels::announceSentinel);
    }
  }

  private static void announceSentinel(RedisServer.Builder builder, int ownPort, int knownPort) {
    builder
        .config("sentinel announce-ip", Launcher.HOST)
        .config("sentinel announce-port", "" + knownPort);
  }

  /**
   * Returns the master name that the Sentinels monitor.
   *
   * @return always {@code monolock}
   */
  public String masterName() {
    return MASTER_NAME;
  }

  /**
   * Returns a Lettuce URI with all Sentinels and the master name.
   *
   * @return a URI such as {@code redis-sentinel://127.0.0.1:12345,127.0.0.1:12346#monolock}
   */
  public String uri() {
    return sentinels().stream()
        .map(node -> node.host() + ":" + node.port())
        .collect(Collectors.joining(",", "redis-sentinel://", "#" + MASTER_NAME));
  }

  /**
   * Returns the primary and the replicas in a stable order.
   *
   * @return three nodes, running or not, starting with the initial primary
   */
  public List<ServerNode> nodes() {
    return servers.nodes();
  }

  /**
   * Returns the Sentinels in a stable order. They keep their state across restarts.
   *
   * @return three nodes, running or not
   */
  public List<ServerNode> sentinels() {
    return sentinels.nodes();
  }

  /**
   * Returns the addresses of the primary and the replicas, or of their proxies if proxies are used.
   *
   * @return one URI such as {@code redis://127.0.0.1:12345} for each of {@link #nodes()}
   */
  public List<String> uris() {
    return servers.uris();
  }

  /**
   * Returns the node that most Sentinels report as the primary.
   *
   * @return the node, which may have failed and not be replaced yet
   * @throws IllegalStateException if no two Sentinels agree
   */
  public ServerNode master() {
    SentinelViews views = views();
    return views
        .elected(QUORUM)
        .orElseThrow(
            () ->
                new IllegalStateException(
                    "Two sentinels must agree on a master, say " + views.masters()));
  }

  /**
   * Returns the nodes that are not the {@linkplain #master() primary}.
   *
   * @return two nodes, running or not
   */
  public List<ServerNode> replicas() {
    ServerNode master = master();
    return nodes().stream().filter(node -> node != master).toList();
  }

  /**
   * Kills the primary to simulate a crash, without waiting for a failover.
   *
   * @return the node that was killed
   */
  public ServerNode killMaster() {
    ServerNode master = master();
    master.server().kill();
    return master;
  }

  /**
   * Forces a failover while the primary is healthy, and waits until all other servers replicate
   * from the new primary. Unreplicated writes are lost. The former primary becomes a replica and
   * closes its client connections.
   *
   * @throws IllegalStateException if the failover does not complete within 45 seconds
   */
  public void failOver() {
    promoteReplica();
    awaitSettled();
  }

  /**
   * Runs {@code SENTINEL FAILOVER} at Redis's default polling intervals, and waits only until a
   * majority of the Sentinels name the new primary. As in production, the former primary then
   * accepts writes for about ten more seconds. {@link #recover()} restores the short intervals.
   *
   * @return the former primary
   * @throws IllegalStateException if no replica is promoted within 45 seconds
   */
  public ServerNode beginPlannedFailover() {
    setPeriods(DEFAULT_PERIODS);
    return promoteReplica();
  }

  private ServerNode promoteReplica() {
    ServerNode former = master();
    long[] requestedAt = {System.nanoTime() - FAILOVER_RETRY_INTERVAL.toNanos()};
    poller.until(
        "under a new master",
        () -> {
          List<String> problems = views().problemsOfElected(QUORUM, former);
          // a failover may abort on a busy machine, and Sentinels do not retry it
          if (!problems.isEmpty()
              && System.nanoTime() - requestedAt[0] >= FAILOVER_RETRY_INTERVAL.toNanos()) {
            anyResponsiveSentinel().command("SENTINEL", "FAILOVER", MASTER_NAME);
            requestedAt[0] = System.nanoTime();
          }
          return problems;
        });
    return former;
  }

  /**
   * Waits until two Sentinels agree on a new primary that accepts writes. The other servers may
   * still replicate from the former primary.
   *
   * @param former the node that must no longer be the primary
   * @return the new primary
   * @throws IllegalStateException if there is none within 45 seconds
   */
  public ServerNode awaitNewMaster(ServerNode former) {
    poller.until("under a new master", () -> views().problemsOfElected(QUORUM, former));
    return master();
  }

  /**
   * Waits until all responsive Sentinels and servers agree: one server is the primary, the others
   * replicate from it, and stopped servers are marked as down.
   *
   * @throws IllegalStateException after 45 seconds
   */
  public void awaitSettled() {
    awaitSettled(TIMEOUT);
  }

  void awaitSettled(Duration timeout) {
    new StatePoller(poller.subject(), timeout).until("settled", () -> views().problems());
  }

  /**
   * Restarts a server or a Sentinel and waits until the topology settles. A former primary becomes
   * a replica of the new one.
   *
   * @param node a running or stopped node
   * @throws IllegalStateException if it does not start, or the topology does not settle within 45
   *     seconds
   */
  public void restart(ServerNode node) {
    node.server().restart();
    shortenPeriods();
    awaitSettled();
  }

  /**
   * Resumes paused servers and Sentinels, restarts stopped ones and calls {@link #awaitSettled()}.
   *
   * @throws IllegalStateException if a process does not start, or the topology does not settle
   *     within 45 seconds
   */
  public void recover() {
    servers.recover();
    sentinels.recover();
    shortenPeriods();
    awaitSettled();
  }

  /** Stops all servers, Sentinels and proxies. Closing is idempotent. */
  @Override
  public void close() {
    sentinels.close();
    servers.close();
  }

  List<RedisServer> servers() {
    return Stream.of(servers, sentinels).flatMap(group -> group.servers().stream()).toList();
  }

  /** Ends all faults, makes all processes run, and flushes the servers. Roles are unchanged. */
  void reset() {
    servers.wake();
    sentinels.wake();
    shortenPeriods();
    awaitSettled();
    master().server().command("FLUSHALL");
    servers.servers().forEach(server -> server.command("SCRIPT", "FLUSH"));
  }

  /** Shortens the Sentinels' polling intervals, if their version supports it. */
  private void shortenPeriods() {
    setPeriods(SHORT_PERIODS);
  }

  private void setPeriods(Map<String, String> periods) {
    for (ServerNode sentinel : sentinels.awake()) {
      if (sentinel.server().version().matches("[0-6]\\..*")) {
        return;
      }
      periods.forEach(
          (period, millis) -> sentinel.server().command("SENTINEL", "DEBUG", period, millis));
    }
  }

  private RedisServer anyResponsiveSentinel() {
    return sentinels.awake().stream()
        .findFirst()
        .map(ServerNode::server)
        .orElseThrow(() -> new IllegalStateException("One sentinel must run, none does"));
  }

  private SentinelViews views() {
    return new SentinelViews(servers, sentinels.awake(), MASTER_NAME);
  }
}
