// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.LockOptions;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class LocalHandOffTest {

  private static final long TTL = SECONDS.toNanos(2);
  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofNanos(TTL));

  @Test
  void grantIsReusedForOnePercentOfItsTtlAndAtMost100Millis() {
    assertThat(LocalHandOff.isAsGoodAsNew(OPTIONS, TTL / 100, TTL)).isTrue();
    assertThat(LocalHandOff.isAsGoodAsNew(OPTIONS, TTL / 100 + 1, TTL)).isFalse();
    LockOptions longLived = OPTIONS.ttl(Duration.ofHours(1));
    assertThat(LocalHandOff.isAsGoodAsNew(longLived, MILLISECONDS.toNanos(101), TTL)).isFalse();
  }

  @Test
  void extendedFencedAndReadLocksAreNotReused() {
    assertThat(LocalHandOff.isAsGoodAsNew(OPTIONS, 0, TTL + 1)).isFalse();
    assertThat(LocalHandOff.isAsGoodAsNew(OPTIONS.fenced(true), 0, TTL)).isFalse();
    assertThat(LocalHandOff.isAsGoodAsNew(OPTIONS.shared(true), 0, TTL)).isFalse();
  }

  @Test
  void onlyOptionsSentToStoreMustMatch() {
    assertThat(Compatibility.isInterchangeable(OPTIONS, OPTIONS.finishOnCancel(true))).isTrue();
    assertThat(
            List.of(
                OPTIONS.ttl(Duration.ofSeconds(3)),
                OPTIONS.metadata("m"),
                OPTIONS.fenced(true),
                OPTIONS.fair(true),
                OPTIONS.permits(2)))
        .noneMatch(other -> Compatibility.isInterchangeable(OPTIONS, other));
  }
}
