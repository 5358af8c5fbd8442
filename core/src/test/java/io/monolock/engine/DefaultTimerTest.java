// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;
import reactor.test.StepVerifier;
import reactor.test.scheduler.VirtualTimeScheduler;

/** Closing a locker ends the timer that it has created, and no other. */
class DefaultTimerTest {

  private static final Duration LIMIT = Duration.ofSeconds(20);

  @AfterEach
  void useRealTime() {
    VirtualTimeScheduler.reset();
  }

  @Test
  void virtualTimeKeepsRunningAfterClose() {
    StepVerifier.withVirtualTime(
            () ->
                ReactiveLocker.create(InMemoryLockStore.create())
                    .close()
                    .then(Mono.delay(Duration.ofMinutes(1))))
        .thenAwait(Duration.ofMinutes(1))
        .expectNext(0L)
        .expectComplete()
        .verify(LIMIT);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void timerThreadEndsWithItsLocker(boolean closedInVirtualTime) throws Exception {
    ReactiveLocker locker = ReactiveLocker.create(InMemoryLockStore.create());
    Thread timer = timerThreadOf(locker);
    assertThat(timer.getName()).startsWith("monolock-timer");
    if (closedInVirtualTime) {
      VirtualTimeScheduler.getOrSet();
    }

    locker.close().block(LIMIT);

    await().atMost(LIMIT).until(() -> !timer.isAlive());
  }

  private static Thread timerThreadOf(ReactiveLocker locker) throws Exception {
    CompletableFuture<Thread> thread =
        ((StoreLocker) locker)
            .engine()
            .timers()
            .delay(Duration.ofMillis(200))
            .then(Mono.fromSupplier(Thread::currentThread))
            .toFuture();
    return thread.get();
  }
}
