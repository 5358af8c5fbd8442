// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.LockStoreException;
import io.monolock.LockerClosedException;
import io.monolock.ReactiveLocker;
import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.store.LockInfo;
import io.monolock.store.LockStore;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Flux;
import reactor.core.publisher.SignalType;

/** Checks the behavior that the locker adds to the store's {@code list}. */
class ListTest {

  private final VirtualLocker env = new VirtualLocker();

  private ReactiveLocker lockerListing(Flux<LockInfo> locks) {
    LockStore store =
        new DelegatingLockStore(env.store) {
          @Override
          public Flux<LockInfo> list(String prefix) {
            return locks;
          }
        };
    return ReactiveLocker.builder(store).timer(env.time).publishOn(env.time).build();
  }

  @Test
  void slowSubscriberReceivesAllLocks() {
    ReactiveLocker other = env.otherLocker();
    IntStream.range(0, 100).forEach(i -> env.get(other.acquire("job:" + i, Duration.ofHours(1))));
    SignalProbe<LockInfo> listing = env.run(env.locker.list("job:"), 1);
    env.advanceTime(Duration.ofMinutes(1));
    assertThat(listing.values).hasSize(1);

    listing.requestUnbounded();
    env.advanceTime(Duration.ZERO);

    assertThat(listing.values).hasSize(100);
    assertThat(listing.end).isEqualTo(SignalType.ON_COMPLETE);
  }

  @Test
  void storeFailureBecomesLockStoreException() {
    StoreFailure failure = new StoreFailure(StoreProblem.Reason.PERMISSION, false, "no SCAN", null);

    SignalProbe<LockInfo> listing = env.run(lockerListing(Flux.error(failure)).list("a"));

    assertThat(listing.error(LockStoreException.class)).hasMessage("could not list locks: no SCAN");
  }

  @Test
  void storeIsPromptedToCheckConnectionDuringScan() {
    SignalProbe<LockInfo> listing = env.run(lockerListing(Flux.never()).list("a"));
    env.advanceTime(Duration.ofSeconds(4));
    env.cancel(listing);
    env.advanceTime(Duration.ofSeconds(4));

    assertThat(env.store.overdue()).hasSize(2);
  }

  @Test
  void closeFailsRunningAndLaterListings() {
    ReactiveLocker locker = lockerListing(Flux.never());
    SignalProbe<LockInfo> running = env.run(locker.list("a"));

    env.run(locker.close());

    assertThat(running.error).isInstanceOf(LockerClosedException.class);
    assertThat(env.run(locker.list("a")).error).isInstanceOf(LockerClosedException.class);
  }
}
