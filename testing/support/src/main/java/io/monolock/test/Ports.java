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
 * <p>They are below the ephemeral port ranges of operating systems. Otherwise a client could take
 * the port of a server that is briefly down, and a reconnecting client could even connect to
 * itself. The cluster bus port, which is 10000 higher, is also below those ranges.
 */
final class Ports {

  private static final int FIRST = 10_000;
  private static final int LAST = 22_000;
  private static final int ATTEMPTS = 1_000;
  private static final int BUS_PORT_OFFSET = 10_000;

  /** A JVM cycles through all ports before reusing one, because its server may be restarting. */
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

  /** Returns the cluster bus port of a node with the given client port. */
  static int ofBus(int port) {
    return port + BUS_PORT_OFFSET;
  }

  private static int find(IntPredicate isUsable) {
    for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
      int port = CANDIDATES.get(Math.floorMod(NEXT.getAndIncrement(), CANDIDATES.size()));
      if (isUsable.test(port)) {
        return port;
      }
    }
    throw new IllegalStateException("No port between " + FIRST + " and " + LAST + " is free");
  }

  /** Returns whether no process listens on the port, without listening on it. */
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
