// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.memory.InMemoryLockStore;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import reactor.test.scheduler.VirtualTimeScheduler;

class ShortTtlTest {

  /** A clock on which every step takes a millisecond, as on a busy machine. */
  private static final class SlowClock extends VirtualTimeScheduler {
    private final AtomicLong millis = new AtomicLong();

    SlowClock() {
      super(false);
    }

    @Override
    public long now(TimeUnit unit) {
      return unit.convert(millis.incrementAndGet(), TimeUnit.MILLISECONDS);
    }
  }

  @Test
  void ttlOfOneMillisecondIsGrantedOnSlowMachine() {
    QuorumLockStore store =
        QuorumLockStore.builder(
                List.of(
                    InMemoryLockStore.create(),
                    InMemoryLockStore.create(),
                    InMemoryLockStore.create()),
                Duration.ofMinutes(1))
            .timer(new SlowClock())
            .build();
    store.declareNew().block();

    Grant grant =
        store
            .acquire(
                new AcquireRequest(
                    LockKeys.of("a"), "A".repeat(22), "", Duration.ofMillis(1), false))
            .block();

    assertThat(grant).isInstanceOf(Grant.Granted.class);
  }
}
