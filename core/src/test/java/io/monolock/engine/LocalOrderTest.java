// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static io.monolock.engine.ScriptedStore.StoreOperation.TRANSFER;
import static java.time.Duration.ofMillis;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.store.InVirtualTime.SignalProbe;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;

/** The protection of an overtaken waiter holds, and does not disturb the order of others. */
class LocalOrderTest {

  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofSeconds(30));
  private static final LockOptions FAIR = OPTIONS.fair(true);

  private final VirtualLocker env = new VirtualLocker(builder -> builder.turn(Duration.ofHours(1)));

  @ParameterizedTest
  @ValueSource(ints = {3, 7, 30})
  void ownTransfersDoNotStarveATwoKeyWaiter(int roundTripMillis) {
    env.store.always(ACQUIRE, ScriptedStore.repliesAfter(ofMillis(roundTripMillis), env.time));
    env.store.always(TRANSFER, ScriptedStore.repliesAfter(ofMillis(roundTripMillis), env.time));
    AtomicInteger served = new AtomicInteger();
    Mono<Long> work = Mono.delay(ofMillis(1), env.time).doFirst(served::incrementAndGet);
    for (int i = 0; i < 4; i++) {
      env.run(env.locker.withLock("a", OPTIONS.fenced(true), work).repeat());
    }

    for (int round = 0; round < 10; round++) {
      env.advanceTime(ofMillis(237));
      int before = served.get();
      Mono<Integer> passed = Mono.fromSupplier(() -> served.get() - before);
      SignalProbe<Integer> waiter = env.run(env.locker.withLock(List.of("a", "b"), passed));
      env.advanceTime(ofMillis(40L * roundTripMillis));

      assertThat(waiter.value()).as("four ahead, eight more and two in flight").isLessThan(15);
    }
  }

  @Test
  void fairCallerThatIsHeldBackGivesUpAnInheritedTurn() {
    ReactiveLocker local = env.otherLocker();
    ReactiveLocker holder = env.otherLocker();
    Lock onC = env.get(holder.acquire("c"));
    Lock onD = env.get(holder.acquire("d", FAIR));
    env.run(local.acquire(List.of("b", "c")));
    env.get(local.acquire("b"));
    env.get(onC.release());
    SignalProbe<Lock> givesUp = env.run(local.acquire(List.of("c", "d"), FAIR));
    env.advanceTime(ofMillis(200));
    List<String> served = new ArrayList<>();
    env.run(env.otherLocker().withLock("d", FAIR, Mono.fromRunnable(() -> served.add("earlier"))));
    env.advanceTime(ofMillis(800));
    env.run(local.withLock(List.of("c", "d"), FAIR, Mono.fromRunnable(() -> served.add("late"))));
    for (int overtakes = 1; overtakes < 8; overtakes++) {
      env.get(local.withLock("c", Mono.just(1)));
    }

    env.cancel(givesUp);
    env.advanceTime(ofMillis(300));
    env.get(onD.release());
    env.advanceTime(ofMillis(10));

    assertThat(served).containsExactly("earlier");
    env.advanceTime(Duration.ofSeconds(2));
    assertThat(served).containsExactly("earlier", "late");
  }
}
