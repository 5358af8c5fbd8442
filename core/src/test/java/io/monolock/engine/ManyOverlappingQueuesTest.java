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

  private final VirtualLocker env = new VirtualLocker();

  @Test
  void freeKeyReachesWaiterBehindManyThatLackAnotherKey() {
    Lock hot = env.get(env.locker.acquire("hot", OPTIONS));
    for (int i = 0; i < QUEUES; i++) {
      env.run(env.locker.acquire(List.of("hot", "blocked", "own" + i), OPTIONS));
    }
    SignalProbe<Lock> youngest = env.run(env.locker.acquire(List.of("hot", "free"), OPTIONS));

    env.get(env.locker.acquire("blocked", OPTIONS));
    long attempts = env.store.count(ACQUIRE);

    env.get(hot.release());

    assertThat(youngest.values).hasSize(1);
    assertThat(env.store.count(ACQUIRE)).isEqualTo(attempts + 1);
  }

  @Test
  void grantOnSeveralCommonKeysCountsAsOneOvertake() {
    List<String> common = List.of("a", "b", "c", "d");
    Lock first = env.get(env.locker.acquire("a", OPTIONS));
    env.run(env.locker.acquire(List.of("a", "b", "c", "d", "blocked"), OPTIONS));
    env.get(env.locker.acquire("blocked", OPTIONS));
    env.get(first.release());

    for (int i = 1; i < 8; i++) {
      assertThat(env.get(env.locker.withLock(common, OPTIONS, Mono.just(i)))).isEqualTo(i);
    }
    assertThat(env.run(env.locker.acquire(common, OPTIONS)).isPending()).isTrue();
  }

  @Test
  void reenteringDoesNotCountAsOvertaking() {
    LockOptions withToken = OPTIONS.token("0123456789abcdefghijkl");
    env.get(env.locker.acquire("held", withToken));
    env.run(env.locker.acquire(List.of("held", "free"), OPTIONS));

    for (int i = 0; i < 20; i++) {
      env.get(env.locker.acquire("held", withToken));
    }

    assertThat(env.run(env.locker.tryAcquire("free", OPTIONS)).values).hasSize(1);
  }

  /** The store may order fair waiters differently, so holding some back could idle the lock. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void fairWaitersAreNotHeldBackForOlderFairWaiter(boolean readers) {
    LockOptions fair = readers ? OPTIONS.shared(true) : OPTIONS.fair(true);
    env.store.next(ACQUIRE, HeldBack.call());
    env.run(env.locker.acquire(List.of("hot", "delayed"), fair));

    for (int i = 0; i < 20; i++) {
      assertThat(env.get(env.locker.withLock(List.of("hot", "own" + i), fair, Mono.just(i))))
          .isEqualTo(i);
    }
  }

  @Test
  void releaseTriggersOneFairAttemptAndThenServesDefaultWaiter() {
    env.get(env.otherLocker().acquire("remote", OPTIONS));
    Lock hot = env.get(env.locker.acquire("hot", OPTIONS));
    for (int i = 0; i < 20; i++) {
      env.run(env.locker.acquire(List.of("hot", "remote", "own" + i), OPTIONS.fair(true)));
    }
    SignalProbe<Lock> ordinary = env.run(env.locker.acquire(List.of("hot", "free"), OPTIONS));
    env.advanceTime(Duration.ofMillis(50));
    long attempts = env.store.count(ACQUIRE);

    env.get(hot.release());

    assertThat(ordinary.values).hasSize(1);
    assertThat(env.store.count(ACQUIRE)).isEqualTo(attempts + 2);
  }

  @Test
  void wakeUpCausesOneAttemptAmongCallerSuppliedTokens() {
    env.get(env.otherLocker().acquire("hot", OPTIONS));
    for (int i = 0; i < QUEUES; i++) {
      env.run(env.locker.acquire("hot", OPTIONS.token("%022d".formatted(i))));
    }
    env.advanceTime(Duration.ofMillis(10));
    env.store.always(ACQUIRE, ScriptedStore.repliesAfter(Duration.ofMillis(1), env.time));

    env.store.wakeUp("hot");
    env.advanceTime(Duration.ofMillis(50));

    assertThat(env.store.count(ACQUIRE)).isEqualTo(QUEUES + 1);
  }
}
