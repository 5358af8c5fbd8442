// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import static java.util.concurrent.TimeUnit.NANOSECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class RefreshPolicyTest {

  private static final long TTL = SECONDS.toNanos(30);

  @Test
  void refreshesFallIntoFewSlotsShortlyBeforeThirdOfTtl() {
    Random random = new Random(1);

    List<Long> times =
        Stream.generate(() -> RefreshPolicy.nextRefresh(0, TTL, random))
            .limit(10_000)
            .distinct()
            .toList();

    assertThat(times)
        .hasSizeBetween(30, 40)
        .allSatisfy(time -> assertThat(NANOSECONDS.toMillis(time)).isBetween(8_500L, 10_000L));
  }

  @Test
  void retryDelayDoublesUpToEighthOfPeriod() {
    assertThat(
            Stream.of(1, 2, 3, 8, 1_000)
                .map(failures -> NANOSECONDS.toMillis(RefreshPolicy.retryDelay(failures, TTL))))
        .containsExactly(10L, 20L, 40L, 1_250L, 1_250L);
  }
}
