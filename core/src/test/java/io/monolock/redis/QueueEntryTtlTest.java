// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.Field;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** Compares the constants that depend on how long a queue entry lasts in Redis. */
class QueueEntryTtlTest {

  private static Duration entryTtl() throws IOException {
    try (InputStream script = RedisLockStore.class.getResourceAsStream("queue.lua")) {
      String text = new String(script.readAllBytes(), UTF_8);
      return Duration.ofMillis(
          Long.parseLong(text.replaceFirst("(?s).*?\\bENTRY_TTL = (\\d+).*", "$1")));
    }
  }

  private static Duration constant(String type, String name) throws ReflectiveOperationException {
    Field field = Class.forName("io.monolock." + type).getDeclaredField(name);
    field.setAccessible(true);
    return field.get(null) instanceof Duration time ? time : Duration.ofNanos(field.getLong(null));
  }

  @Test
  void gateAndInMemoryStoreUseTheSameTtl() throws Exception {
    assertThat(constant("redis.waiting.QueueGate", "ENTRY_TTL")).isEqualTo(entryTtl());
    assertThat(constant("memory.OrderedInMemory", "ENTRY_TTL")).isEqualTo(entryTtl());
  }

  /** An attempt renews an entry only in the second half of its TTL. */
  @Test
  void pollingRenewsAnEntryBeforeItExpires() throws Exception {
    assertThat(constant("engine.queue.AttemptSchedule", "POLL_INTERVAL"))
        .isLessThan(entryTtl().dividedBy(2));
  }
}
