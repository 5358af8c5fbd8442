// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.engine.ScriptedStore.HeldBack;
import io.monolock.store.InVirtualTime.SignalProbe;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;
import reactor.util.retry.Retry;

/** More queues want one key than the arbiter visits in one transition. */
class ManyOverlappingQueuesTest {

  private static final int QUEUES = 200;
  private static final LockOptions OPTIONS =
      LockOptions.of(Duration.ofSeconds(30)).retry(Retry.fixedDelay(99, Duration.ofHours(1)));

  private final VirtualLocker v = new VirtualLocker();

  @Test
  void freeKeyReachesAWaiterBehindManyThatLackAnotherKey() {
    Lock hot = v.get(v.locker.acquire("hot", OPTIONS));
    for (int i = 0; i < QUEUES; i++) {
      v.run(v.locker.acquire(List.of("hot", "blocked", "own" + i), OPTIONS));
    }
    SignalProbe<Lock> youngest = v.run(v.locker.acquire(List.of("hot", "free"), OPTIONS));

    v.get(v.locker.acquire("blocked", OPTIONS));
    long attempts = v.store.count(ACQUIRE);

    v.get(hot.release());

    assertThat(youngest.values).hasSize(1);
    assertThat(v.store.count(ACQUIRE)).isEqualTo(attempts + 1);
  }

  @Test
  void grantOnSeveralCommonKeysCountsAsOneOvertake() {
    List<String> common = List.of("a", "b", "c", "d");
    Lock first = v.get(v.locker.acquire("a", OPTIONS));
    v.run(v.locker.acquire(List.of("a", "b", "c", "d", "blocked"), OPTIONS));
    v.get(v.locker.acquire("blocked", OPTIONS));
    v.get(first.release());

    for (int i = 1; i < 8; i++) {
      assertThat(v.get(v.locker.withLock(common, OPTIONS, Mono.just(i)))).isEqualTo(i);
    }
    assertThat(v.run(v.locker.acquire(common, OPTIONS)).isPending()).isTrue();
  }

  @Test
  void reenteringDoesNotCountAsOvertaking() {
    LockOptions own = OPTIONS.token("0123456789abcdefghijkl");
    v.get(v.locker.acquire("held", own));
    v.run(v.locker.acquire(List.of("held", "free"), OPTIONS));

    for (int i = 0; i < 20; i++) {
      v.get(v.locker.acquire("held", own));
    }

    assertThat(v.run(v.locker.tryAcquire("free", OPTIONS)).values).hasSize(1);
  }

  /** The store may order fair waiters differently, so holding some back could idle the lock. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void fairWaitersAreNotHeldBackForAnOlderFairWaiter(boolean readers) {
    LockOptions fair = readers ? OPTIONS.shared(true) : OPTIONS.fair(true);
    v.store.next(ACQUIRE, HeldBack.call());
    v.run(v.locker.acquire(List.of("hot", "delayed"), fair));

    for (int i = 0; i < 20; i++) {
      assertThat(v.get(v.locker.withLock(List.of("hot", "own" + i), fair, Mono.just(i))))
          .isEqualTo(i);
    }
  }

  @Test
  void releaseAsksForOneFairWaiterAndThenReachesAnOrdinaryWaiter() {
    v.get(v.another().acquire("remote", OPTIONS));
    Lock hot = v.get(v.locker.acquire("hot", OPTIONS));
    for (int i = 0; i < 20; i++) {
      v.run(v.locker.acquire(List.of("hot", "remote", "own" + i), OPTIONS.fair(true)));
    }
    SignalProbe<Lock> ordinary = v.run(v.locker.acquire(List.of("hot", "free"), OPTIONS));
    v.pass(Duration.ofMillis(50));
    long attempts = v.store.count(ACQUIRE);

    v.get(hot.release());

    assertThat(ordinary.values).hasSize(1);
    assertThat(v.store.count(ACQUIRE)).isEqualTo(attempts + 2);
  }

  @Test
  void wakeUpCausesOneAttemptAmongWaitersWithTheirOwnTokens() {
    v.get(v.another().acquire("hot", OPTIONS));
    for (int i = 0; i < QUEUES; i++) {
      v.run(v.locker.acquire("hot", OPTIONS.token("%022d".formatted(i))));
    }
    v.pass(Duration.ofMillis(10));
    v.store.always(ACQUIRE, ScriptedStore.answersAfter(Duration.ofMillis(1), v.time));

    v.store.wakeUp("hot");
    v.pass(Duration.ofMillis(50));

    assertThat(v.store.count(ACQUIRE)).isEqualTo(QUEUES + 1);
  }
}
