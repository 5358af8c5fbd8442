// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.redis.command.KeyNames;
import io.monolock.test.CapturedLog;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

class KeySuffixWarningTest {

  private final VirtualLocker env = new VirtualLocker();

  private List<String> warningsFor(String... keys) {
    try (CapturedLog log = new CapturedLog()) {
      for (String key : keys) {
        assertThat(env.get(env.get(env.locker.acquire(List.of("a", key))).release())).isTrue();
      }
      return log.lines("WARN").stream().filter(line -> line.contains("auxiliary")).toList();
    }
  }

  static Stream<String> suffixes() {
    String ticket = KeyNames.ticket("t".repeat(22));
    return Stream.of(
        KeyNames.FENCE,
        KeyNames.HOLDERS,
        KeyNames.ABOUT,
        KeyNames.QUEUE,
        KeyNames.QUEUE + "{}",
        KeyNames.OVERFLOW,
        KeyNames.SIGNAL,
        KeyNames.SIGNAL + ":15",
        ticket,
        ticket + ":signal");
  }

  @ParameterizedTest
  @MethodSource("suffixes")
  void keyWithAuxiliarySuffixIsLockedWithOneWarning(String suffix) {
    assertThat(warningsFor("emails" + suffix, "emails" + suffix, "jobs" + suffix))
        .singleElement()
        .asString()
        .contains("[emails" + suffix + "]", "[emails]");
  }

  @Test
  void similarKeysNeitherCauseNorSuppressWarning() {
    assertThat(
            warningsFor(
                "queue", ":queue", "a-queue", "a:queues", "a:queue:42", "a:fence:1", "a\nb:queue"))
        .singleElement()
        .asString()
        .contains("[a\\", "b:queue]");
  }
}
