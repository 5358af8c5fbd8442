// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import io.lettuce.core.RedisException;
import org.jspecify.annotations.Nullable;

/**
 * One server in a multi-server fixture, with its optional proxy. If there is a proxy, the node's
 * address is that of the proxy.
 */
public final class ServerNode {

  private static final int PORT_ATTEMPTS = 10;

  private final RedisServer server;
  private final @Nullable FaultProxy proxy;

  private ServerNode(RedisServer server, @Nullable FaultProxy proxy) {
    this.server = server;
    this.proxy = proxy;
  }

  /** Adds the settings of a server that listens on one port and announces another. */
  interface Announcement {

    Announcement NONE = (builder, ownPort, knownPort) -> {};

    void add(RedisServer.Builder builder, int ownPort, int knownPort);
  }

  /** Starts a server with the given settings on a free port, optionally behind a proxy. */
  static ServerNode start(
      RedisServer.Builder kind, boolean behindProxy, Announcement announcement) {
    for (int attempt = 1; attempt < PORT_ATTEMPTS; attempt++) {
      try {
        return startOn(Ports.freeWithBus(), kind.copy(), behindProxy, announcement);
      } catch (PortTakenException e) {
        // another process has taken the port
      }
    }
    return startOn(Ports.freeWithBus(), kind.copy(), behindProxy, announcement);
  }

  private static ServerNode startOn(
      int port, RedisServer.Builder builder, boolean behindProxy, Announcement announcement) {
    FaultProxy proxy = behindProxy ? FaultProxy.before(Launcher.HOST, port) : null;
    announcement.add(builder, port, proxy == null ? port : proxy.port());
    try {
      return new ServerNode(builder.port(port).start(), proxy);
    } catch (RuntimeException e) {
      if (proxy != null) {
        proxy.close();
      }
      throw e;
    }
  }

  /**
   * Returns the underlying server, which can be killed, paused and queried directly.
   *
   * @return the server
   */
  public RedisServer server() {
    return server;
  }

  /**
   * Returns the proxy that clients connect through.
   *
   * @return the proxy
   * @throws IllegalStateException if the servers were started without proxies
   */
  public FaultProxy proxy() {
    if (proxy == null) {
      throw new IllegalStateException(
          this + " has no proxy; start the fixture with startBehindProxies");
    }
    return proxy;
  }

  /**
   * Returns the host that clients connect to.
   *
   * @return always {@code 127.0.0.1}
   */
  public String host() {
    return server.host();
  }

  /**
   * Returns the port that clients connect to, which stays the same across restarts.
   *
   * @return the port of the proxy, if there is one, else that of the server
   */
  public int port() {
    return proxy == null ? server.port() : proxy.port();
  }

  /**
   * Returns the URI that clients connect to.
   *
   * @return a URI such as {@code redis://127.0.0.1:12345}, or {@code rediss:} for TLS
   */
  public String uri() {
    return server.transport().uri(host(), port());
  }

  /** Returns a description with the client-facing port. */
  @Override
  public String toString() {
    return "Redis on port " + port();
  }

  /** Ends the faults, resumes the server, and restarts it if it does not reply. */
  void wake() {
    if (proxy != null) {
      proxy.reset();
    }
    server.resume();
    if (!repliesToPing()) {
      server.kill();
      server.restart();
    }
  }

  void close() {
    if (proxy != null) {
      proxy.close();
    }
    server.close();
  }

  private boolean repliesToPing() {
    try {
      return server.isRunning() && "PONG".equals(server.command("PING"));
    } catch (RedisException e) {
      return false;
    }
  }
}
