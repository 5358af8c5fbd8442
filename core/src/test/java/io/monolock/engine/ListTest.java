// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.LockStoreException;
import io.monolock.LockerClosedException;
import io.monolock.ReactiveLocker;
import io.monolock.store.DelegatingLockStore;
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

/** What the locker adds to the store's listing. */
class ListTest {

  private final VirtualLocker v = new VirtualLocker();

  private ReactiveLocker lockerListing(Flux<LockInfo> locks) {
    LockStore store =
        new DelegatingLockStore(v.store) {
          @Override
          public Flux<LockInfo> list(String prefix) {
            return locks;
          }
        };
    return ReactiveLocker.builder(store).timer(v.time).publishOn(v.time).build();
  }

  @Test
  void slowSubscriberReceivesAllLocks() {
    ReactiveLocker other = v.another();
    IntStream.range(0, 100).forEach(i -> v.get(other.acquire("job:" + i, Duration.ofHours(1))));
    SignalProbe<LockInfo> listing = v.run(v.locker.list("job:"), 1);
    v.pass(Duration.ofMinutes(1));
    assertThat(listing.values).hasSize(1);

    listing.requestUnbounded();
    v.pass(Duration.ZERO);

    assertThat(listing.values).hasSize(100);
    assertThat(listing.end).isEqualTo(SignalType.ON_COMPLETE);
  }

  @Test
  void storeFailureBecomesLockStoreException() {
    StoreFailure failure = new StoreFailure(StoreProblem.Reason.PERMISSION, false, "no SCAN", null);

    SignalProbe<LockInfo> listing = v.run(lockerListing(Flux.error(failure)).list("a"));

    assertThat(listing.error(LockStoreException.class)).hasMessage("could not list locks: no SCAN");
  }

  @Test
  void storeIsPromptedToCheckItsConnectionWhileTheScanRuns() {
    SignalProbe<LockInfo> listing = v.run(lockerListing(Flux.never()).list("a"));
    v.pass(Duration.ofSeconds(4));
    v.cancel(listing);
    v.pass(Duration.ofSeconds(4));

    assertThat(v.store.overdue()).hasSize(2);
  }

  @Test
  void closeEndsRunningAndLaterListings() {
    ReactiveLocker locker = lockerListing(Flux.never());
    SignalProbe<LockInfo> running = v.run(locker.list("a"));

    v.run(locker.close());

    assertThat(running.error).isInstanceOf(LockerClosedException.class);
    assertThat(v.run(locker.list("a")).error).isInstanceOf(LockerClosedException.class);
  }
}
