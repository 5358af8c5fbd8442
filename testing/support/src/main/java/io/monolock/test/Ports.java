// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.StandardSocketOptions;
import java.nio.channels.SocketChannel;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;

/**
 * Finds free ports for servers.
 *
 * <p>They lie below the ephemeral ports of operating systems. A client could otherwise get the port
 * of a server that is down for a moment, or a client that keeps reconnecting could even connect to
 * itself. The port of a cluster's bus, 10000 higher, is below them too.
 */
final class Ports {

  private static final int FIRST = 10_000;
  private static final int LAST = 22_000;
  private static final int ATTEMPTS = 1_000;
  private static final int BUS = 10_000;

  /** A JVM goes through all ports before it reuses one, whose server may only be restarting. */
  private static final List<Integer> CANDIDATES = shuffledPorts();

  private static final AtomicInteger NEXT = new AtomicInteger();

  private Ports() {}

  private static List<Integer> shuffledPorts() {
    List<Integer> ports = new ArrayList<>(IntStream.range(FIRST, LAST).boxed().toList());
    Collections.shuffle(ports);
    return ports;
  }

  /** Reserves a port that was free a moment ago; see {@link PortReservations}. */
  static int free() {
    return find(port -> isFree(port) && PortReservations.tryReserve(port));
  }

  /** Reserves a free port and its {@linkplain #ofBus bus port} for a cluster node. */
  static int freeWithBus() {
    return find(port -> isFreeWithBus(port) && PortReservations.tryReserve(port, ofBus(port)));
  }

  static boolean isFreeWithBus(int port) {
    return isFree(port) && isFree(ofBus(port));
  }

  /** The port on which a node of a cluster that has this port listens to other nodes. */
  static int ofBus(int port) {
    return port + BUS;
  }

  private static int find(IntPredicate isWanted) {
    for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
      int port = CANDIDATES.get(Math.floorMod(NEXT.getAndIncrement(), CANDIDATES.size()));
      if (isWanted.test(port)) {
        return port;
      }
    }
    throw new IllegalStateException("No port between " + FIRST + " and " + LAST + " is free");
  }

  /** Whether no process listens there; checked without listening. */
  static boolean refuses(int port) {
    try (SocketChannel socket = SocketChannel.open()) {
      socket.setOption(StandardSocketOptions.SO_REUSEADDR, true);
      socket.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  static boolean isFree(int port) {
    try (ServerSocket socket = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
      return socket.isBound();
    } catch (IOException e) {
      return false;
    }
  }
}
