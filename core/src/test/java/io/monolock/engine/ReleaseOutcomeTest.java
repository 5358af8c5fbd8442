// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.EnumSource.Mode;
import reactor.core.publisher.Mono;
import reactor.test.scheduler.VirtualTimeScheduler;

/**
 * The result of a release when the store's transfer releases the keys but fails to acquire them.
 */
class ReleaseOutcomeTest {

  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofSeconds(30));

  private final VirtualTimeScheduler time = VirtualTimeScheduler.create();
  private final FailingStore store = new FailingStore();
  private final RecordingObserver observed = new RecordingObserver();
  private final ReactiveLocker locker =
      ReactiveLocker.builder(store).timer(time).publishOn(time).observer(observed).build();

  private <T> SignalProbe<T> run(Mono<T> mono) {
    SignalProbe<T> probe = new SignalProbe<>();
    mono.subscribe(probe);
    time.advanceTime();
    return probe;
  }

  /** The waiter uses a different TTL, which forces a transfer instead of a local handoff. */
  @ParameterizedTest
  @EnumSource
  void releaseReturnsTrueIfNextAcquisitionFails(StoreProblem.Reason reason) {
    Lock lock = run(locker.acquire("a", OPTIONS)).value();
    run(locker.acquire("a", OPTIONS.ttl(Duration.ofSeconds(20))));
    store.reason = reason;
    SignalProbe<Boolean> release = run(lock.release());
    time.advanceTimeBy(Duration.ofMillis(1));

    assertThat(release.value()).as("result of release").isTrue();
    assertThat(observed.events).contains("released [a] wasOurs=true");
  }

  @ParameterizedTest
  @EnumSource(
      mode = Mode.EXCLUDE,
      names = {"PERMISSION", "MISUSE"}) // permanent errors, which are propagated
  void releaseOfLostLockReturnsTrueIfKeysWereFreed(StoreProblem.Reason reason) {
    Lock lock = run(locker.acquire("a", OPTIONS.ttl(Duration.ofMillis(60)))).value();
    run(locker.acquire("a", OPTIONS));
    time.advanceTimeBy(Duration.ofMillis(58));
    assertThat(lock.isValid()).isFalse();
    store.reason = reason;
    SignalProbe<Boolean> release = run(lock.release());
    time.advanceTimeBy(Duration.ofMillis(1));

    assertThat(release.value()).as("result of release").isTrue();
  }

  /** Fails acquisitions once a reason is set. */
  private final class FailingStore extends DelegatingLockStore {
    private StoreProblem.Reason reason;

    FailingStore() {
      super(InMemoryLockStore.create(time));
    }

    @Override
    public Mono<Grant> acquire(AcquireRequest request) {
      return Mono.defer(
          () ->
              reason == null
                  ? store.acquire(request)
                  : Mono.error(new StoreFailure(reason, true, reason + " by test", null)));
    }
  }
}
