// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;

/** A line-based socket client that hides neither bytes nor the closing of a connection. */
final class PlainClient implements AutoCloseable {

  private static final int TIMEOUT_MILLIS = 20_000;

  private final Socket socket = new Socket();

  PlainClient(int port) throws IOException {
    socket.setTcpNoDelay(true);
    socket.connect(new InetSocketAddress("127.0.0.1", port), TIMEOUT_MILLIS);
    socket.setSoTimeout(TIMEOUT_MILLIS);
  }

  void send(String line) throws IOException {
    socket.getOutputStream().write((line + "\r\n").getBytes(StandardCharsets.UTF_8));
  }

  /**
   * Returns the next line without its terminator, or null once the peer has closed the connection.
   */
  String readLine() throws IOException {
    StringBuilder line = new StringBuilder();
    try {
      for (int next = socket.getInputStream().read(); next >= 0; ) {
        if (next == '\n') {
          return line.toString();
        }
        if (next != '\r') {
          line.append((char) next);
        }
        next = socket.getInputStream().read();
      }
      return null;
    } catch (SocketException e) {
      return null;
    }
  }

  String request(String line) throws IOException {
    send(line);
    return readLine();
  }

  /** Returns whether neither data nor end-of-stream arrives within the time. */
  boolean receivesNothingFor(Duration time) throws IOException {
    socket.setSoTimeout((int) time.toMillis());
    try {
      socket.getInputStream().read();
      return false;
    } catch (SocketTimeoutException e) {
      return true;
    } finally {
      socket.setSoTimeout(TIMEOUT_MILLIS);
    }
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
