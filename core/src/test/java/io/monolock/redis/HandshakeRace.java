// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import io.lettuce.core.protocol.RedisHandshakeHandler;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.NettyCustomizer;
import io.netty.bootstrap.Bootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;
import io.netty.util.AttributeKey;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * Decides the two races in which Lettuce loses the reply that rejects a login, by ordering a
 * channel's events. The chosen connections lose the reply, and all others keep it.
 */
final class HandshakeRace implements NettyCustomizer, AutoCloseable {

  /** The operation whose result Lettuce sees only after the channel has closed. */
  enum Late {
    CONNECT,
    CLOSE
  }

  private static final AttributeKey<Thread> STARTER = AttributeKey.valueOf("connectingThread");

  final ClientResources resources = ClientResources.builder().nettyCustomizer(this).build();

  private final Map<Integer, Integer> connects = new ConcurrentHashMap<>();
  private final Map<Connection, Late> losers = new ConcurrentHashMap<>();

  private record Connection(int port, int number) {}

  /** Makes a connection to the port lose its refusal. Connections are numbered from 1. */
  void lose(Late late, int port, int number) {
    losers.put(new Connection(port, number), late);
  }

  int connectsTo(int port) {
    return connects.getOrDefault(port, 0);
  }

  @Override
  public void afterBootstrapInitialized(Bootstrap bootstrap) {
    bootstrap.attr(STARTER, Thread.currentThread());
  }

  @Override
  public void afterChannelInitialized(Channel channel) {
    channel.pipeline().addFirst(new EventOrder());
  }

  @Override
  public void close() {
    var unused = resources.shutdown(0, 2, TimeUnit.SECONDS).syncUninterruptibly();
  }

  private final class EventOrder extends ChannelDuplexHandler {
    private Late late;
    private ChannelPromise withheld;
    private boolean isClosedByClient;

    @Override
    public void connect(
        ChannelHandlerContext context,
        SocketAddress remote,
        SocketAddress local,
        ChannelPromise result) {
      if (isStillStarting(context.channel().attr(STARTER).get())) {
        Runnable again = () -> connect(context, remote, local, result);
        var unused = context.executor().schedule(again, 1, TimeUnit.MILLISECONDS);
        return;
      }
      int port = ((InetSocketAddress) remote).getPort();
      late = losers.get(new Connection(port, connects.merge(port, 1, Integer::sum)));
      var unused = context.connect(remote, local, withholdIf(Late.CONNECT, result));
    }

    /** Lettuce listens to the result of the connect once it has left this method. */
    private static boolean isStillStarting(Thread thread) {
      return Stream.of(thread.getStackTrace())
          .anyMatch(frame -> frame.getMethodName().startsWith("initializeChannelAsync"));
    }

    @Override
    public void close(ChannelHandlerContext context, ChannelPromise result) {
      isClosedByClient = true;
      var unused = context.close(withholdIf(Late.CLOSE, result));
    }

    private ChannelPromise withholdIf(Late operation, ChannelPromise result) {
      if (late != operation || withheld != null) {
        return result;
      }
      withheld = result;
      return result.channel().newPromise();
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
      var handshake = context.pipeline().get(RedisHandshakeHandler.class).channelInitialized();
      boolean wouldHideRefusal = isClosedByClient && !handshake.toCompletableFuture().isDone();
      if (late != null || !wouldHideRefusal) {
        context.fireChannelInactive();
      }
    }

    /** Netty removes the first handler last. */
    @Override
    public void handlerRemoved(ChannelHandlerContext context) {
      if (withheld != null) {
        withheld.trySuccess();
      }
    }
  }
}
