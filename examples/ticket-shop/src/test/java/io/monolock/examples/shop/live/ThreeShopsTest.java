// SPDX-License-Identifier: Apache-2.0
package io.monolock.examples.shop.live;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.test.ClientJvm;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class ThreeShopsTest {

  private static final Duration TIMEOUT = Duration.ofMinutes(5);

  @Test
  @Tag("thorough")
  void shopThatFailsAtStartupIsNotReportedReady() {
    assertThatThrownBy(
            () -> ThreeShops.open(0, List.of("--spring.main.banner-mode=invalid")).close())
        .hasMessageContaining("failed to start");
  }

  @Test
  void portInUseErrorExplainsHowToChooseAnother() throws IOException {
    try (ServerSocket other = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      assertThatThrownBy(() -> ThreeShops.open(other.getLocalPort(), List.of()))
          .hasMessageContainingAll(String.valueOf(other.getLocalPort()), "-Dexec.args=");
    }
  }

  @Test
  @Tag("thorough")
  void startIsAnnouncedAndShutdownAnnouncesNoRestart() {
    try (ClientJvm program = ClientJvm.start(ThreeShops.class, "0")) {
      assertThat(program.readLine(TIMEOUT)).startsWith("Starting");
      Stream<String> output = Stream.generate(() -> program.readLine(TIMEOUT));
      assertThat(output.anyMatch(line -> line.contains("shops are ready"))).isTrue();

      program.terminate();

      List<String> lastLines = new ArrayList<>();
      assertThatIllegalStateException()
          .isThrownBy(
              () -> Stream.generate(() -> program.readLine(TIMEOUT)).forEach(lastLines::add));
      assertThat(lastLines).noneMatch(line -> line.contains("restart"));
    }
  }
}
