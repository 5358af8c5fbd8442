// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.store.LockStore;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;
import reactor.test.scheduler.VirtualTimeScheduler;

class NestedReleaseAndKeepTest {

  private static final Duration HOUR = Duration.ofHours(1);

  @Test
  void onlyKeysAcquiredByNestedHandleAreKept() {
    VirtualTimeScheduler time = VirtualTimeScheduler.create();
    LockStore store = InMemoryLockStore.create(time);
    ReactiveLocker locker =
        ReentrantLocker.wrap(ReactiveLocker.builder(store).timer(time).publishOn(time).build());
    Mono<Boolean> nested =
        locker.withLock(List.of("outer", "inner"), lock -> lock.releaseAndKeepFor(HOUR));

    assertThat(locker.withLock("outer", nested).block()).isTrue();

    assertThat(store.inspect("inner").block().remaining()).hasValue(HOUR);
    assertThat(store.inspect("outer").blockOptional()).isEmpty();
  }
}
