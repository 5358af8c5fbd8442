// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelOption;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A client's connection to a proxy and the proxy's connection to the server; confined to the
 * proxy's event loop.
 */
final class ProxyConnection {

  private final Channel client;
  private final Faults faults;
  private final Consumer<ProxyConnection> onClose;
  private final DelayedWriter requests;
  private final DelayedWriter replies;
  private final ReplyGate gate;
  private @Nullable Channel server;
  private boolean isLossy;
  private boolean isClosed;
  private boolean isForgotten;
  private boolean resetsOnRequest;

  ProxyConnection(Channel client, Faults faults, Consumer<ProxyConnection> onClose) {
    this.client = client;
    this.faults = faults;
    this.onClose = onClose;
    this.requests = new DelayedWriter(client.eventLoop());
    this.replies = new DelayedWriter(client.eventLoop());
    this.gate = new ReplyGate(faults, replies);
    replies.attach(client);
  }

  boolean isClientConnected() {
    return client.isActive();
  }

  void serverConnected(Channel channel) {
    if (isClosed) {
      close(channel);
      return;
    }
    server = channel;
    requests.attach(channel);
  }

  /** Records that the client connected to a black hole, so no server connection is opened. */
  void swallowed() {
    isLossy = true;
  }

  void forget(boolean reset) {
    isForgotten = true;
    isLossy = true;
    resetsOnRequest = reset;
  }

  void request(ByteBuf bytes) {
    if (resetsOnRequest) {
      bytes.release();
      client.config().setOption(ChannelOption.SO_LINGER, 0);
      close();
    } else if (isForgotten || faults.loseRequests()) {
      drop(bytes);
    } else {
      requests.send(bytes, faults.requestDelay);
    }
  }

  void reply(ByteBuf bytes) {
    if (isForgotten || faults.loseReplies()) {
      drop(bytes);
    } else {
      gate.send(bytes);
    }
  }

  /** Handles a client disconnect. Data that it sent earlier still reaches the server. */
  void clientClosed() {
    if (faults.blackHole) {
      isLossy = true;
    } else if (server != null && !server.isActive()) {
      close();
    } else {
      requests.end(faults.requestDelay);
      gate.close();
      replies.close();
    }
  }

  /** Handles a server disconnect. Data that it sent earlier still reaches the client. */
  void serverClosed() {
    if (faults.blackHole) {
      isLossy = true;
    } else if (client.isActive()) {
      gate.end();
    } else {
      close();
    }
  }

  void open(ReplyHold released) {
    gate.open(released);
  }

  void sendAllNow() {
    requests.sendAllNow();
    replies.sendAllNow();
  }

  /** Closes the connection if it lost data, because replies no longer match commands. */
  void closeIfLossy() {
    if (isLossy) {
      close();
    }
  }

  void close() {
    if (isClosed) {
      return;
    }
    isClosed = true;
    requests.close();
    gate.close();
    replies.close();
    close(client);
    if (server != null) {
      close(server);
    }
    onClose.accept(this);
  }

  private static void close(Channel socket) {
    var unused = socket.close();
  }

  private void drop(ByteBuf bytes) {
    isLossy = true;
    bytes.release();
  }
}
