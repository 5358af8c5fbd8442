// SPDX-License-Identifier: Apache-2.0
package io.monolock.micrometer;

import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.core.instrument.observation.DefaultMeterObservationHandler;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.micrometer.observation.ObservationRegistry;
import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.LockerClosedException;
import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** Meters and observations when a locker produces events faster than they can be recorded. */
class ObserverOverloadTest {

  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofSeconds(30));

  /** Enough keys that every thread signals some of them. */
  private static final int KEYS = 16 * Runtime.getRuntime().availableProcessors();

  private static final Duration ROUND_TIMEOUT = Duration.ofSeconds(3);

  private ReactiveLocker locker;
  private volatile boolean stopped;

  @AfterEach
  void stop() {
    stopped = true;
    locker.close().block(Duration.ofSeconds(30));
  }

  /** Acquires locks faster than the observer can be notified, until the test ends. */
  private void startLoad() {
    Thread load =
        new Thread(
            () -> {
              for (int i = 0; !stopped; i++) {
                locker
                    .tryAcquire("load" + i % 64, OPTIONS)
                    .flatMap(Lock::release)
                    .onErrorComplete(LockerClosedException.class)
                    .subscribe();
              }
            },
            "load");
    load.setDaemon(true);
    load.start();
  }

  private void assertAllCallsComplete() {
    for (int round = 0; round < 5; round++) {
      List<Integer> signalled =
          Flux.range(0, KEYS)
              .flatMap(
                  i -> locker.withLock("key" + i, OPTIONS, lock -> Mono.just(i)).onErrorComplete(),
                  KEYS)
              .take(ROUND_TIMEOUT, Schedulers.boundedElastic())
              .collectList()
              .block(ROUND_TIMEOUT.multipliedBy(2));

      assertThat(signalled).as("keys signalled in round %s", round).hasSize(KEYS);
    }
  }

  @Test
  @Tag("thorough")
  @SuppressWarnings("deprecation") // Micrometer 1.15 has no replacement
  void overloadedObserverDoesNotDelayCallers() {
    SimpleMeterRegistry meters = new SimpleMeterRegistry();
    ObservationRegistry observations = ObservationRegistry.create();
    observations.observationConfig().observationHandler(new DefaultMeterObservationHandler(meters));
    locker =
        ReactiveLocker.builder(InMemoryLockStore.create())
            .observer(MicrometerLockObserver.builder(meters).observations(observations).build())
            .build();
    startLoad();

    assertAllCallsComplete();
  }
}
