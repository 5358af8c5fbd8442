// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.List;
import java.util.PrimitiveIterator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Another process binds the chosen port before the server starts. */
class PortRaceTest {

  private RedisServer occupant;
  private ServerFiles files;
  private Launcher launcher;

  @BeforeEach
  void start() {
    occupant = RedisServer.start();
    files = ServerFiles.create();
    launcher = new Launcher(RedisBinary.shared(), files, List.of(), List.of(), Transport.PLAIN);
  }

  @AfterEach
  void close() {
    files.delete();
    occupant.close();
  }

  @Test
  void launcherTriesNextPortIfPortIsInUse() {
    int free = Ports.free();
    PrimitiveIterator.OfInt ports = IntStream.of(occupant.port(), occupant.port(), free).iterator();
    Launcher.Running running = launcher.launchOnOneOf(ports::nextInt);
    assertThat(running.port()).isEqualTo(free);
    running.process().kill();
  }

  @Test
  void serverOfOtherProcessIsNotMistakenForLaunchedServer() {
    assertThatThrownBy(() -> launcher.launch(occupant.port()))
        .hasMessageContaining("exited during startup");
  }

  @Test
  void launcherGivesUpIfEveryPortIsInUse() {
    assertThatThrownBy(() -> launcher.launchOnOneOf(occupant::port))
        .hasMessageContaining("Failed listening on port " + occupant.port());
  }

  @ParameterizedTest
  @ValueSource(strings = {"7.0", "6.2"})
  void busPortInUseFailsWithPortTakenException(String version) throws IOException {
    int port = Ports.freeWithBus();
    InetAddress loopback = InetAddress.getLoopbackAddress();
    RedisServer.Builder node =
        RedisServer.builder().version(version).port(port).config("cluster-enabled", "yes");
    try (ServerSocket other = new ServerSocket(Ports.ofBus(port), 1, loopback)) {
      assertThat(other.isBound()).isTrue();
      assertThatThrownBy(node::start).isInstanceOf(PortTakenException.class);
    }
  }

  @Test
  void portIsNotFreeForNodeWhileBusPortIsInUse() throws IOException {
    int port = Ports.freeWithBus();
    try (ServerSocket other =
        new ServerSocket(Ports.ofBus(port), 1, InetAddress.getLoopbackAddress())) {
      assertThat(other.isBound()).isTrue();
      assertThat(Ports.isFreeWithBus(port)).isFalse();
    }
    assertThat(Ports.isFreeWithBus(port)).isTrue();
  }

  @Test
  void nodeRetriesOnAnotherPort() {
    ServerNode node =
        ServerNode.start(
            RedisServer.builder(),
            true,
            new ServerNode.Announcement() {
              private boolean isFirst = true;

              @Override
              public void add(RedisServer.Builder builder, int ownPort, int knownPort) {
                if (isFirst) {
                  isFirst = false;
                  builder.config("port", "" + occupant.port());
                }
              }
            });
    assertThat(node.server().command("PING")).isEqualTo("PONG");
    node.close();
  }

  @Test
  void portsOfAStoppedServerStayReservedUntilItIsClosed() {
    int port = Ports.freeWithBus();
    try (RedisServer server = RedisServer.builder().port(port).start()) {
      server.kill();

      assertThat(PortReservations.tryReserve(port)).isFalse();
      assertThat(PortReservations.tryReserve(Ports.ofBus(port))).isFalse();
    }

    assertThat(PortReservations.tryReserve(port, Ports.ofBus(port))).isTrue();
    PortReservations.release(port);
  }

  @Test
  void portOfARefusingProxyStaysReservedUntilItIsClosed() {
    FaultProxy proxy = FaultProxy.before(occupant);
    proxy.refuse();
    assertThat(PortReservations.tryReserve(proxy.port())).isFalse();

    proxy.close();

    assertThat(PortReservations.tryReserve(proxy.port())).isTrue();
    PortReservations.release(proxy.port());
  }
}
