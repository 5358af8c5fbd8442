// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.store.LockStore;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import reactor.core.publisher.Mono;
import reactor.test.scheduler.VirtualTimeScheduler;

class NestedReleaseAndKeepTest {

  private static final Duration HOUR = Duration.ofHours(1);

  private final VirtualTimeScheduler time = VirtualTimeScheduler.create();
  private final LockStore store = InMemoryLockStore.create(time);
  private final ReactiveLocker locker =
      ReentrantLocker.wrap(ReactiveLocker.builder(store).timer(time).publishOn(time).build());

  @Test
  void onlyKeysAcquiredByNestedHandleAreKept() {
    Mono<Boolean> nested =
        locker.withLock(List.of("outer", "inner"), lock -> lock.releaseAndKeepFor(HOUR));

    assertThat(locker.withLock("outer", nested).block()).isFalse();

    assertThat(store.inspect("inner").block().remaining()).hasValue(HOUR);
    assertThat(store.inspect("outer").blockOptional()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"outer, PT1H, false", "outer, PT0S, true", "inner, PT1H, true"})
  void onlyKeepingAKeyOfTheOuterScopeEmitsFalse(String key, Duration keepFor, boolean expected) {
    Mono<Boolean> nested = locker.withLock(key, lock -> lock.releaseAndKeepFor(keepFor));

    assertThat(locker.withLock("outer", nested).block()).isEqualTo(expected);
  }
}
