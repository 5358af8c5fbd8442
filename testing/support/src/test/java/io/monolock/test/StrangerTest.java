// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;

class StrangerTest {

  @Test
  void silentServerRecordsWhatItReceives() throws IOException {
    try (Stranger stub = Stranger.silent();
        PlainClient client = new PlainClient(stub.port())) {
      client.send("AUTH secret");

      await().until(() -> stub.received().contains("AUTH secret"));
    }
  }

  @Test
  void everyConnectionGetsFixedReplyAndIsClosed() throws IOException {
    byte[] reply = "-ERR no\r\n".getBytes(StandardCharsets.US_ASCII);
    try (Stranger stub = Stranger.answering(reply)) {
      for (int i = 0; i < 2; i++) {
        try (PlainClient client = new PlainClient(stub.port())) {
          assertThat(client.request("PING")).isEqualTo("-ERR no");
          assertThat(client.readLine()).isNull();
        }
      }
    }
  }
}
