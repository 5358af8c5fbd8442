// SPDX-License-Identifier: Apache-2.0
package io.monolock.memory;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;
import reactor.test.scheduler.VirtualTimeScheduler;

class ClearTest {

  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofSeconds(30));

  private final VirtualTimeScheduler time = VirtualTimeScheduler.create();
  private final InMemoryLockStore store = InMemoryLockStore.create(time);
  private final ReactiveLocker locker = locker();
  private final ReactiveLocker other = locker();

  private ReactiveLocker locker() {
    return ReactiveLocker.builder(store).timer(time).publishOn(Schedulers.immediate()).build();
  }

  private static <T> T now(Mono<T> call) {
    return call.toFuture().getNow(null);
  }

  @Test
  void keysOfEveryLockTypeAreFreed() {
    now(locker.withLock("kept", OPTIONS.holdAtLeast(Duration.ofHours(1)), Mono.just(1)));
    now(locker.acquire("leaked", OPTIONS));
    now(locker.acquire("read", OPTIONS.shared(true)));
    now(other.acquire("permit", OPTIONS.permits(3).weight(2)));
    List<String> keys = List.of("kept", "leaked", "read", "permit");
    assertThat(keys).allMatch(key -> now(locker.tryAcquire(key)) == null);

    store.clear();

    assertThat(keys).allMatch(key -> now(locker.tryAcquire(key)) != null);
  }

  @Test
  void waiterProceedsWithHigherFencingTokenAndHolderLosesLock() {
    LockOptions fenced = OPTIONS.fenced(true).fair(true);
    Lock holder = now(other.acquire("a", fenced));
    CompletableFuture<Object> kept = holder.keepAlive().toFuture();
    CompletableFuture<Lock> waiter = locker.acquire("a", fenced).toFuture();

    store.clear();
    time.advanceTimeBy(Duration.ofMillis(10));

    assertThat(waiter).isCompleted();
    assertThat(waiter.join().fencingToken().getAsLong())
        .isGreaterThan(holder.fencingToken().getAsLong());
    time.advanceTimeBy(Duration.ofSeconds(11));
    assertThat(kept)
        .failsWithin(Duration.ZERO)
        .withThrowableThat()
        .withCauseInstanceOf(LockLostException.class);
  }
}
