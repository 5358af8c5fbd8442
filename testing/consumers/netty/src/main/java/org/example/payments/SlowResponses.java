// SPDX-License-Identifier: Apache-2.0
package org.example.payments;

import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/** Delays each response, as work after the release of a lock does. */
class SlowResponses extends ChannelOutboundHandlerAdapter {
  private final Duration delay;

  SlowResponses(Duration delay) {
    this.delay = delay;
  }

  @Override
  public void write(ChannelHandlerContext context, Object message, ChannelPromise written) {
    context
        .executor()
        .schedule(
            () -> context.writeAndFlush(message, written), delay.toMillis(), TimeUnit.MILLISECONDS);
  }
}
