// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import java.util.List;

/**
 * Independent Redis servers without replication, for testing a quorum.
 *
 * <p>Each can be killed, paused and restarted separately. A restart loses its data unless it is
 * {@linkplain RedisServer.Builder#persistent() persistent}.
 *
 * <pre>{@code
 * try (RedisMasters masters = RedisMasters.start(3)) {
 *   masters.node(0).server().kill();
 *   assertThat(masters.nodes()).filteredOn(node -> node.server().isRunning()).hasSize(2);
 *   masters.node(0).server().restart();
 * }
 * }</pre>
 */
public final class RedisMasters implements AutoCloseable {

  private final NodeGroup group;

  private RedisMasters(NodeGroup group) {
    this.group = group;
  }

  /**
   * Starts servers with the default settings and waits until they are ready.
   *
   * @param count the number of servers, 1 or more
   * @return the running servers
   * @throws IllegalStateException if a server fails to start; the others are then stopped
   */
  public static RedisMasters start(int count) {
    return start(count, RedisServer.builder());
  }

  /**
   * Starts servers with custom settings and waits until they are ready.
   *
   * @param count the number of servers, 1 or more
   * @param kind the settings for every server, without a fixed port
   * @return the running servers
   * @throws IllegalStateException if a server fails to start; the others are then stopped
   */
  public static RedisMasters start(int count, RedisServer.Builder kind) {
    return start(count, kind, false);
  }

  /**
   * Starts servers with a {@link FaultProxy} each and waits until they are ready.
   *
   * @param count the number of servers, 1 or more
   * @return the running servers
   * @throws IllegalStateException if a server fails to start; the others are then stopped
   */
  public static RedisMasters startBehindProxies(int count) {
    return startBehindProxies(count, RedisServer.builder());
  }

  /**
   * Starts servers with custom settings and a {@link FaultProxy} each, and waits until they are
   * ready.
   *
   * @param count the number of servers, 1 or more
   * @param kind the settings for every server, without a fixed port
   * @return the running servers
   * @throws IllegalStateException if a server fails to start; the others are then stopped
   */
  public static RedisMasters startBehindProxies(int count, RedisServer.Builder kind) {
    return start(count, kind, true);
  }

  private static RedisMasters start(int count, RedisServer.Builder kind, boolean behindProxies) {
    if (count < 1) {
      throw new IllegalArgumentException("count must be 1 or more, was " + count);
    }
    return new RedisMasters(
        NodeGroup.started(
            behindProxies,
            group -> {
              for (int i = 0; i < count; i++) {
                group.start(kind, ServerNode.Announcement.NONE);
              }
            }));
  }

  /**
   * Returns the servers in a fixed order.
   *
   * @return all servers that were started, running or not
   */
  public List<ServerNode> nodes() {
    return group.nodes();
  }

  /**
   * Returns one server.
   *
   * @param index the zero-based position in {@link #nodes()}
   * @return the server
   */
  public ServerNode node(int index) {
    return group.nodes().get(index);
  }

  /**
   * Returns the URIs that clients connect to, which are the proxies' if proxies are used.
   *
   * @return one URI such as {@code redis://127.0.0.1:12345} for each server
   */
  public List<String> uris() {
    return group.uris();
  }

  /** Stops all servers and proxies. Closing is idempotent. */
  @Override
  public void close() {
    group.close();
  }

  List<RedisServer> servers() {
    return group.servers();
  }

  /** Resets all servers to their initial state. */
  void reset() {
    group.nodes().forEach(ServerNode::wake);
    servers().forEach(RedisServer::reset);
  }
}
