// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import io.netty.bootstrap.Bootstrap;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.buffer.UnpooledByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoop;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * A TCP proxy that injects network faults: it can close or refuse connections, and drop, delay or
 * hold traffic.
 *
 * <pre>{@code
 * try (FaultProxy proxy = FaultProxy.before(server);
 *     RedisClient client = RedisClient.create(proxy.uri())) {
 *   var commands = client.connect().async();
 *   proxy.dropReplies(true);
 *   var reply = commands.set("key", "value");
 *   await().until(() -> server.commandAsLong("EXISTS", "key") == 1);
 *   assertThat(reply.isDone()).isFalse();
 * }
 * }</pre>
 *
 * <h2>Dropped traffic</h2>
 *
 * <p>Dropped bytes are never delivered, so a client would match later replies with the wrong
 * commands. When such a fault ends, the proxy therefore closes the connections that lost bytes. A
 * delay or a hold loses nothing and never changes the order of bytes.
 *
 * <h2>When a fault begins</h2>
 *
 * <p>A method returns when its fault is in effect. The fault applies to what reaches the proxy from
 * then on: bytes that are already being delayed still arrive. A reply may be in flight from the
 * server when its client is cut or the fault begins, so a test that depends on whether a command
 * was executed reads that from the server itself. Faults combine: replies can be delayed while
 * requests are dropped.
 *
 * <p>One server can have several proxies. Methods are thread-safe and block briefly, so call them
 * from test threads. The proxy also works for other TCP servers and for replication links; only
 * holding replies needs RESP without TLS.
 */
public final class FaultProxy implements AutoCloseable {

  private static final int PORT_ATTEMPTS = 10;
  private static final Duration TIMEOUT = Duration.ofSeconds(20);

  private volatile InetSocketAddress target;
  private final EventLoop loop = ProxyLoops.next();
  private final Faults faults = new Faults();
  private final Set<ProxyConnection> connections = new LinkedHashSet<>();
  private final AtomicLong accepted = new AtomicLong();
  private final int port;
  private @Nullable Channel listener;
  private boolean isClosed;

  private FaultProxy(InetSocketAddress target) {
    this.target = target;
    this.listener = listenOnFreePort();
    this.port = ((InetSocketAddress) listener.localAddress()).getPort();
  }

  /**
   * Starts a proxy in front of a server.
   *
   * @param server the server; it may stop and restart
   * @return the proxy, without faults
   */
  public static FaultProxy before(RedisServer server) {
    return before(server.host(), server.port());
  }

  /**
   * Starts a proxy in front of any TCP server.
   *
   * @param host the name or address of the server
   * @param port its port, 1 to 65535; no server has to listen there yet
   * @return the proxy, without faults
   */
  public static FaultProxy before(String host, int port) {
    return new FaultProxy(new InetSocketAddress(host, port));
  }

  /**
   * Returns the address that the proxy listens on.
   *
   * @return always {@code 127.0.0.1}
   */
  public String host() {
    return Launcher.HOST;
  }

  /**
   * Returns the port that the proxy listens on; it stays the same while connections are refused.
   *
   * @return the port, 1 to 65535
   */
  public int port() {
    return port;
  }

  /**
   * Returns the proxy's address as a Redis URI.
   *
   * @return a URI such as {@code redis://127.0.0.1:12345}
   */
  public String uri() {
    return "redis://" + host() + ":" + port;
  }

  /**
   * Returns the number of open client connections, including black-holed ones.
   *
   * @return the count, 0 or more
   */
  public int connections() {
    return callInLoop(
        () -> (int) connections.stream().filter(ProxyConnection::isClientConnected).count());
  }

  /**
   * Returns the number of connections accepted so far, including closed ones.
   *
   * @return the count, 0 or more
   */
  public long accepted() {
    return accepted.get();
  }

  /**
   * Closes all connections on both the client and the server side. A client can reconnect
   * immediately, unless {@link #refuse()} was called first.
   */
  public void cut() {
    inLoop(this::closeConnections);
  }

  /**
   * Stops forwarding on the open connections without closing them, as a firewall does after its
   * idle timeout. New connections work.
   *
   * @param reset true to respond to the next request with a TCP reset, false to drop it silently
   */
  public void forgetConnections(boolean reset) {
    inLoop(() -> connections.forEach(connection -> connection.forget(reset)));
  }

  /** Refuses new connections until {@link #accept()} is called. Open connections are unaffected. */
  public synchronized void refuse() {
    Channel open = listener;
    if (open != null) {
      listener = null;
      var unused = open.close().syncUninterruptibly();
      awaitRefusal();
    }
  }

  /**
   * Accepts new connections again, on the same port. Does nothing if the proxy accepts them.
   *
   * @throws IllegalStateException if the proxy is closed, or another process has taken the port
   */
  public synchronized void accept() {
    if (isClosed) {
      throw new IllegalStateException("The proxy on port " + port + " is closed");
    }
    if (listener == null) {
      ChannelFuture bound = bind(port);
      if (!bound.isSuccess()) {
        throw new IllegalStateException("Port " + port + " is taken", bound.cause());
      }
      listener = bound.channel();
    }
  }

  /**
   * Routes new connections to another server, as a DNS change does. Open connections are
   * unaffected.
   *
   * @param server the other server
   */
  public void leadTo(RedisServer server) {
    target = new InetSocketAddress(server.host(), server.port());
  }

  /**
   * Drops requests, so that they do not reach the server.
   *
   * @param drop true to start; false to stop, which closes the connections that lost data
   */
  public void dropRequests(boolean drop) {
    inLoop(
        () -> {
          faults.dropRequests = drop;
          closeLossyUnless(drop);
        });
  }

  /**
   * Drops replies: the server executes commands, and clients get no reply.
   *
   * <p>A client may send a script by its hash first; then the lost reply can be {@code NOSCRIPT},
   * and nothing was executed.
   *
   * @param drop true to start; false to stop, which closes the connections that lost data
   */
  public void dropReplies(boolean drop) {
    inLoop(
        () -> {
          faults.dropReplies = drop;
          closeLossyUnless(drop);
        });
  }

  /**
   * Drops all traffic in both directions and hides disconnects from the other side, as a network
   * without a route does. New connections are accepted but do not reach the server.
   *
   * @param swallow true to start; false to stop, which closes the connections that lost data
   */
  public void blackHole(boolean swallow) {
    inLoop(
        () -> {
          faults.blackHole = swallow;
          closeLossyUnless(swallow);
        });
  }

  /**
   * Delays subsequent requests without reordering them.
   *
   * @param delay zero or more; zero for none
   */
  public void delayRequests(Duration delay) {
    checkDelay(delay);
    inLoop(() -> faults.requestDelay = delay);
  }

  /**
   * Delays subsequent replies without reordering them.
   *
   * @param delay zero or more; zero for none
   */
  public void delayReplies(Duration delay) {
    checkDelay(delay);
    inLoop(() -> faults.replyDelay = delay);
  }

  /**
   * Holds all subsequent replies on all connections. A reply that has partly arrived is still
   * forwarded.
   *
   * @return the handle that releases them
   */
  public HeldReplies holdReplies() {
    return hold(ReplyHold.ofAll(this::release));
  }

  /**
   * Holds one reply, counted across all connections from now on, and everything that follows it on
   * its connection. Other connections are unaffected.
   *
   * <p>RESP2 and RESP3 replies count, including errors and handshake replies. RESP3 push messages
   * do not count. RESP2 subscription messages do, because they look like replies.
   *
   * @param number which reply, 1 for the next
   * @return the handle that releases it
   */
  public HeldReplies holdReply(int number) {
    if (number < 1) {
      throw new IllegalArgumentException("number must be 1 or more, was " + number);
    }
    return hold(ReplyHold.ofOne(number, this::release));
  }

  /**
   * Ends all faults: forwards held and delayed data in order, closes the connections that lost
   * data, and accepts new connections.
   *
   * @throws IllegalStateException as {@link #accept()} does
   */
  public void reset() {
    inLoop(
        () -> {
          faults.clear();
          closeLossyUnless(false);
          List.copyOf(faults.holds).forEach(this::endHold);
          connections.forEach(ProxyConnection::sendAllNow);
        });
    accept();
  }

  /** Closes all connections and frees the port. Closing is idempotent. */
  @Override
  public synchronized void close() {
    isClosed = true;
    refuse();
    cut();
    PortReservations.release(port);
  }

  private HeldReplies hold(ReplyHold hold) {
    inLoop(() -> faults.holds.add(hold));
    return hold;
  }

  private void release(ReplyHold hold) {
    inLoop(() -> endHold(hold));
  }

  private void endHold(ReplyHold hold) {
    faults.holds.remove(hold);
    hold.released();
    connections.forEach(connection -> connection.open(hold));
  }

  private void closeLossyUnless(boolean faulty) {
    if (!faulty) {
      List.copyOf(connections).forEach(ProxyConnection::closeIfLossy);
    }
  }

  private void closeConnections() {
    List.copyOf(connections).forEach(ProxyConnection::close);
  }

  private Channel listenOnFreePort() {
    ChannelFuture bound = bind(Ports.free());
    for (int attempt = 1; attempt < PORT_ATTEMPTS && !bound.isSuccess(); attempt++) {
      bound = bind(Ports.free());
    }
    return bound.syncUninterruptibly().channel();
  }

  private ChannelFuture bind(int free) {
    return new ServerBootstrap()
        .group(loop)
        .channel(NioServerSocketChannel.class)
        .option(ChannelOption.SO_REUSEADDR, true)
        .childOption(ChannelOption.TCP_NODELAY, true)
        .childOption(ChannelOption.ALLOCATOR, UnpooledByteBufAllocator.DEFAULT)
        .childHandler(
            new ChannelInitializer<>() {
              @Override
              protected void initChannel(Channel client) {
                proxy(client);
              }
            })
        .bind(Launcher.HOST, free)
        .awaitUninterruptibly();
  }

  /** Waits for the next select: until then, the selector keeps a closed socket listening. */
  private void awaitRefusal() {
    long end = System.nanoTime() + TIMEOUT.toNanos();
    while (!Ports.refuses(port)) {
      if (System.nanoTime() - end > 0) {
        throw new IllegalStateException("Port " + port + " must be free within " + TIMEOUT);
      }
      inLoop(() -> {});
    }
  }

  private void proxy(Channel client) {
    ProxyConnection connection = new ProxyConnection(client, faults, connections::remove);
    connections.add(connection);
    accepted.incrementAndGet();
    client.pipeline().addLast(new SocketEvents(connection::request, connection::clientClosed));
    if (faults.blackHole) {
      connection.swallowed();
    } else {
      connect(connection);
    }
  }

  private void connect(ProxyConnection connection) {
    var unused =
        new Bootstrap()
            .group(loop)
            .channel(NioSocketChannel.class)
            .option(ChannelOption.TCP_NODELAY, true)
            .option(ChannelOption.ALLOCATOR, UnpooledByteBufAllocator.DEFAULT)
            .handler(new SocketEvents(connection::reply, connection::serverClosed))
            .connect(target)
            .addListener(
                (ChannelFuture connected) -> {
                  if (connected.isSuccess()) {
                    connection.serverConnected(connected.channel());
                  } else {
                    connection.close();
                  }
                });
  }

  private static void checkDelay(Duration delay) {
    if (delay.isNegative()) {
      throw new IllegalArgumentException("delay must be zero or more, was " + delay);
    }
  }

  private void inLoop(Runnable change) {
    var unused = loop.submit(change).syncUninterruptibly();
  }

  private <T> T callInLoop(Callable<T> task) {
    return loop.submit(task).syncUninterruptibly().getNow();
  }
}
