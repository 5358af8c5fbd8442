// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import java.io.IOException;
import java.net.BindException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Keeps other test JVMs from choosing the TCP port of a server that is down. A reservation is a UDP
 * socket with the same number, which the operating system closes if the JVM dies.
 */
final class PortReservations {

  private static final Map<Integer, List<DatagramSocket>> BY_FIRST_PORT = new ConcurrentHashMap<>();

  private PortReservations() {}

  /** Reserves all of the ports, or returns false if one is already reserved. */
  static boolean tryReserve(int... ports) {
    List<DatagramSocket> sockets = new ArrayList<>();
    try {
      for (int port : ports) {
        sockets.add(new DatagramSocket(port, InetAddress.getLoopbackAddress()));
      }
    } catch (IOException e) {
      sockets.forEach(DatagramSocket::close);
      // A sandbox may forbid UDP, which must not keep servers from starting.
      return !(e instanceof BindException);
    }
    BY_FIRST_PORT.put(ports[0], sockets);
    return true;
  }

  /** Ends the reservation that begins with this port, if there is one. */
  static void release(int firstPort) {
    List<DatagramSocket> sockets = BY_FIRST_PORT.remove(firstPort);
    if (sockets != null) {
      sockets.forEach(DatagramSocket::close);
    }
  }
}
