// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static java.time.Duration.ofMillis;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.store.InVirtualTime;
import org.junit.jupiter.api.Test;

class RecentContentionTest extends InVirtualTime {

  private final ScriptedStore store = new ScriptedStore(memory);
  private final ReactiveLocker locker = builder(store).build();
  private final LockOptions fair = locker.defaults().fair(true);

  /** Returns whether the next call is subscribed to wake-ups while its first attempt is pending. */
  private boolean subscribesFirst() {
    store.next(ScriptedStore.StoreOperation.ACQUIRE, ScriptedStore.repliesAfter(ofMillis(1), time));
    var call = run(locker.acquire("a", fair));
    boolean subscribed = store.wakeUpSubscribers() > 0;
    advanceTime(ofMillis(1));
    run(call.value().release());
    return subscribed;
  }

  @Test
  void onlyCallAfterContentionSubscribesBeforeFirstAttempt() {
    assertThat(subscribesFirst()).isFalse();
    Lock other = run(otherLocker().acquire("a")).value();
    var waiter = run(locker.acquire("a", fair));
    run(other.release());
    store.wakeUp("a");
    advanceTime(ofMillis(10));
    run(waiter.value().release());

    assertThat(subscribesFirst()).isTrue();
    assertThat(subscribesFirst()).isFalse();
  }
}
