// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.test.ClientJvm;
import io.monolock.test.RedisServer;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** With default settings, no kind of caller exhausts a heap of 256 MB or costs a held lock. */
@Tag("thorough")
class OverloadTest {

  @Test
  void eachKindOfCallerIsRefusedBeforeTheHeapIsFull() {
    try (RedisServer redis = RedisServer.start();
        ClientJvm jvm = ClientJvm.start(OverloadedApplication.class, "" + redis.port())) {
      for (OverloadedApplication.Caller caller : OverloadedApplication.Caller.values()) {
        assertThat(result(jvm)).isEqualTo(caller + " is refused; the held lock is valid");
      }
    }
  }

  private static String result(ClientJvm jvm) {
    String line;
    do {
      line = jvm.readLine(Duration.ofMinutes(2));
    } while (!line.contains("the held lock"));
    return line;
  }
}
