// SPDX-License-Identifier: Apache-2.0
package io.monolock.blocking;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.ReactiveLocker;
import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.reactor.ReentrantLocker;
import io.monolock.store.LockStore;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import reactor.core.publisher.Mono;
import reactor.test.scheduler.VirtualTimeScheduler;

/** Provides blocking lockers in virtual time, and fails a test that leaves an interrupt behind. */
abstract class BlockingInVirtualTime {

  static final Duration TTL = Duration.ofSeconds(30);

  final VirtualTimeScheduler time = VirtualTimeScheduler.create();
  final LockStore store = InMemoryLockStore.create(time);
  final ReactiveLocker locker =
      ReactiveLocker.builder(withoutClose(store)).timer(time).publishOn(time).build();
  final BlockingLocker blocking = BlockingLocker.of(locker);
  final BlockingLocker reentrant = BlockingLocker.of(ReentrantLocker.wrap(locker));

  @AfterEach
  void assertThreadStateIsClean() {
    assertThat(Thread.interrupted()).isFalse();
    assertThat(BlockingLock.current()).isEmpty();
  }

  /** Keeps the store readable after the locker has closed. */
  private static LockStore withoutClose(LockStore store) {
    return new DelegatingLockStore(store) {
      @Override
      public Mono<Void> close() {
        return Mono.empty();
      }
    };
  }

  boolean isHeld(String key) {
    return store.inspect(key).blockOptional().isPresent();
  }

  void loseLock(String key) {
    store.forceRelease(key).block();
    time.advanceTimeBy(TTL);
  }
}
