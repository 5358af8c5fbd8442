// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.LockOptions;
import java.time.Duration;
import java.util.List;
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
  void rejectedPromotionIsNotTriedAgain() {
    position.disablePromotion();
    position.onBlockedByReaders();

    assertThat(position.usesStoreQueue(WRITER)).isFalse();
  }
}
