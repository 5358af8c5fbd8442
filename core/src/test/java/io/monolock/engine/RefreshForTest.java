// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RefreshForTest {

  private static final Duration TTL = Duration.ofSeconds(30);

  private final VirtualLocker env = new VirtualLocker();

  @ParameterizedTest
  @CsvSource({"true, 1", "true, 29", "false, 1", "false, 29"})
  void refreshForOverridesMaxHoldAndDisabledAutoRefresh(boolean autoRefresh, int afterSeconds) {
    Lock lock =
        env.get(env.locker.acquire("a", LockOptions.of(TTL).maxHold(TTL).autoRefresh(autoRefresh)));
    var alive = env.run(lock.keepAlive());
    env.advanceTime(Duration.ofSeconds(afterSeconds));

    lock.refreshFor(Duration.ofMinutes(5));
    env.advanceTime(Duration.ofSeconds(299));
    assertThat(lock.isValid()).isTrue();
    env.advanceTime(Duration.ofSeconds(2));

    assertThat(alive.error).hasMessageContaining("MAX_HOLD");
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void refreshForHasNoEffectWithoutKeepAlive() {
    Lock lock = env.get(env.locker.acquire("a", TTL));

    lock.refreshFor(Duration.ofHours(1));
    env.advanceTime(TTL);

    assertThat(lock.isValid()).isFalse();
  }
}
