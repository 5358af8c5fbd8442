// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.scenario;

import io.monolock.test.RedisServer;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/**
 * A TCP proxy that delays both directions by a fraction of a millisecond.
 *
 * <p>{@code FaultProxy} cannot do that: its timers run on a selector, which rounds them up to whole
 * milliseconds. Here one thread reads, and a scheduled executor writes.
 */
final class LatencyProxy implements AutoCloseable {

  private final InetSocketAddress target;
  private final Selector selector = Selector.open();
  private final ServerSocketChannel listener = ServerSocketChannel.open();
  private final ByteBuffer buffer = ByteBuffer.allocateDirect(64 * 1024);
  private final ScheduledExecutorService writer = Executors.newSingleThreadScheduledExecutor();
  private final CompletableFuture<?> reader;
  private volatile long delayNanos;
  private volatile boolean closed;

  /** Starts the proxy without a delay. */
  LatencyProxy(RedisServer server) throws IOException {
    target = new InetSocketAddress(server.host(), server.port());
    listener.bind(new InetSocketAddress(server.host(), 0));
    listener.configureBlocking(false).register(selector, SelectionKey.OP_ACCEPT);
    reader =
        CompletableFuture.runAsync(
            this::readUntilClosed, task -> new Thread(task, "latency-proxy").start());
  }

  String uri() {
    return "redis://" + target.getHostString() + ":" + listener.socket().getLocalPort();
  }

  /** Increases the one-way delay. It never decreases, because that would reorder bytes. */
  synchronized void addDelay(Duration delay) {
    delayNanos += delay.toNanos();
  }

  private void readUntilClosed() {
    try (selector) {
      while (!closed) {
        selector.select(
            key -> {
              if (key.attachment() instanceof SocketChannel peer) {
                forward((SocketChannel) key.channel(), peer);
              } else {
                accept();
              }
            });
      }
      selector.keys().forEach(key -> disconnect(key.channel()));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void accept() {
    try {
      SocketChannel client = listener.accept();
      if (client != null) {
        SocketChannel server = SocketChannel.open(target);
        register(client, server);
        register(server, client);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void register(SocketChannel from, SocketChannel to) throws IOException {
    from.setOption(StandardSocketOptions.TCP_NODELAY, true);
    from.configureBlocking(false).register(selector, SelectionKey.OP_READ, to);
  }

  private void forward(SocketChannel from, SocketChannel to) {
    int length = read(from);
    if (length < 0) {
      disconnect(from);
      afterDelay(() -> disconnect(to));
    } else {
      ByteBuffer bytes = ByteBuffer.allocate(length).put(buffer.flip()).flip();
      afterDelay(() -> write(to, bytes));
    }
  }

  private int read(SocketChannel channel) {
    try {
      return channel.read(buffer.clear());
    } catch (IOException reset) {
      return -1;
    }
  }

  private void afterDelay(Runnable action) {
    var unused = writer.schedule(action, delayNanos, TimeUnit.NANOSECONDS);
  }

  private static void write(SocketChannel channel, ByteBuffer bytes) {
    try {
      // Lock commands are far smaller than a socket buffer, so this does not spin.
      while (bytes.hasRemaining()) {
        channel.write(bytes);
      }
    } catch (IOException reset) {
      disconnect(channel);
    }
  }

  private static void disconnect(Closeable channel) {
    try {
      channel.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public void close() {
    closed = true;
    selector.wakeup();
    try {
      reader.join();
    } finally {
      writer.shutdownNow();
    }
  }
}
