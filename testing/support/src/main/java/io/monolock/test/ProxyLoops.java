// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import io.netty.channel.EventLoop;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.nio.NioEventLoopGroup;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * The daemon threads that all proxies of this JVM share.
 *
 * <p>They are plain threads, so that BlockHound does not treat them as client event loops.
 */
final class ProxyLoops {

  private static final int THREADS = 2;

  @SuppressWarnings("deprecation") // Netty 4.1 has no replacement
  private static final Lazy<EventLoopGroup> GROUP =
      new Lazy<>(() -> new NioEventLoopGroup(THREADS, new DaemonThreadFactory()));

  private ProxyLoops() {}

  static EventLoop next() {
    return GROUP.get().next();
  }

  private static final class DaemonThreadFactory implements ThreadFactory {

    private final AtomicInteger count = new AtomicInteger();

    @Override
    public Thread newThread(Runnable task) {
      Thread thread = new Thread(task, "monolock-fault-proxy-" + count.incrementAndGet());
      thread.setDaemon(true);
      return thread;
    }
  }
}
