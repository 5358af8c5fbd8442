// SPDX-License-Identifier: Apache-2.0
package io.monolock.examples.shop.live;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class ThreeShopsTest {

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
}
