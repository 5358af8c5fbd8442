// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static java.util.concurrent.TimeUnit.NANOSECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.LockOptions;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class FairQueuePositionTest {

  private static final LockOptions WRITER = LockOptions.of(Duration.ofSeconds(30));

  private final FairQueuePosition position = new FairQueuePosition(true);

  @Test
  void onlyOrdinaryWritersBypassTheStoreQueue() {
    assertThat(position.usesStoreQueue(WRITER)).isFalse();
    assertThat(List.of(WRITER.fair(true), WRITER.shared(true), WRITER.permits(2)))
        .allMatch(position::usesStoreQueue);
  }

  @Test
  void writerBlockedByReadersIsPromoted() {
    position.onBlockedByReaders();

    assertThat(position.isPromoted(WRITER)).isTrue();
    assertThat(position.isPromoted(WRITER.shared(true))).isFalse();
  }

  @Test
  void waiterFurtherBackDefersWakeUpsForLonger() {
    long farBack = position.onPosition(11, 0);
    long afterSlowProgress = position.onPosition(10, SECONDS.toNanos(1));
    long next = position.onPosition(1, SECONDS.toNanos(2));

    assertThat(Stream.of(farBack, afterSlowProgress, next).map(NANOSECONDS::toMicros))
        .containsExactly(1_250L, 45_000L, 250L);
  }

  @Test
  void rejectedPromotionIsNotTriedAgain() {
    position.disablePromotion();
    position.onBlockedByReaders();

    assertThat(position.usesStoreQueue(WRITER)).isFalse();
  }
}
