// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import java.time.Duration;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;
import reactor.test.StepVerifier;
import reactor.test.scheduler.VirtualTimeScheduler;

/** The timer that a locker creates serves all callers, and ends with it unless it is shared. */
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
    Thread timer = onTimer(locker, Thread::currentThread);
    assertThat(timer.getName()).startsWith("monolock-timer");
    if (closedInVirtualTime) {
      VirtualTimeScheduler.getOrSet();
    }

    locker.close().block(LIMIT);

    await().atMost(LIMIT).until(() -> !timer.isAlive());
  }

  @Test
  void timerThreadInheritsNoThreadLocalsOfFirstCaller() throws Exception {
    ThreadLocal<String> request = new InheritableThreadLocal<>();
    ReactiveLocker locker = ReactiveLocker.create(InMemoryLockStore.create());

    request.set("first");
    String seen = onTimer(locker, request::get);
    request.remove();

    assertThat(seen).isNull();
    assertThat(onTimer(locker, Schedulers::isInNonBlockingThread)).isTrue();
    locker.close().block(LIMIT);
  }

  private static <T> T onTimer(ReactiveLocker locker, Supplier<T> task) throws Exception {
    return ((StoreLocker) locker)
        .engine()
        .timers()
        .delay(Duration.ofMillis(200))
        .then(Mono.fromSupplier(task))
        .toFuture()
        .get();
  }
}
