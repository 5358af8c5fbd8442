// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.store.InVirtualTime.SignalProbe;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;

/** One limit bounds all pending calls, and reserves room for those that others depend on. */
class PendingCallLimitTest {

  private static final int LIMIT = 100;
  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofSeconds(30));

  private final VirtualLocker env = new VirtualLocker(builder -> builder.maxWaiters(LIMIT));

  /** Makes more calls than fit, and returns those that are not refused. */
  private List<SignalProbe<Lock>> flood(IntFunction<Mono<Lock>> call) {
    List<SignalProbe<Lock>> all =
        IntStream.range(0, 2 * LIMIT).mapToObj(i -> env.run(call.apply(i))).toList();
    assertThat(all)
        .filteredOn(probe -> !probe.isPending())
        .allMatch(probe -> probe.error(LockStoreException.class).isLimitExceeded());
    return all.stream().filter(SignalProbe::isPending).toList();
  }

  private List<SignalProbe<Lock>> floodHotKey() {
    env.run(env.otherLocker().tryAcquire("hot", OPTIONS));
    return flood(i -> env.locker.acquire("hot", OPTIONS));
  }

  @Test
  void eachKindOfCallLeavesATenthToTheNext() {
    assertThat(floodHotKey()).hasSize(80);
    env.store.always(ACQUIRE, ScriptedStore.neverReplies());

    assertThat(flood(i -> env.locker.acquire("key" + i, OPTIONS))).hasSize(10);
    assertThat(flood(i -> env.locker.tryAcquire("try" + i, OPTIONS))).hasSize(10);
  }

  @Test
  void singleAttemptsAloneAreBounded() {
    env.store.always(ACQUIRE, ScriptedStore.neverReplies());

    assertThat(flood(i -> env.locker.tryAcquire("key" + i, OPTIONS))).hasSize(LIMIT);
  }

  @Test
  void heldLocksDoNotCountAndHotKeyDoesNotKeepOtherKeysOut() {
    assertThat(floodHotKey()).isNotEmpty();

    for (int i = 0; i < 2 * LIMIT; i++) {
      assertThat(env.get(env.locker.acquire("key" + i, OPTIONS)).isValid()).isTrue();
    }
  }

  @Test
  void nestedCallOfAHolderPassesABurstOnOtherKeys() {
    Sinks.Empty<Void> proceed = Sinks.empty();
    Mono<Integer> inner = env.locker.withLock("inner", OPTIONS, Mono.just(1));
    SignalProbe<Integer> holder =
        env.run(env.locker.withLock("outer", OPTIONS, proceed.asMono().then(inner)));
    env.store.always(ACQUIRE, ScriptedStore.neverReplies());
    assertThat(flood(i -> env.locker.acquire("key" + i, OPTIONS))).hasSize(90);
    env.store.heal(ACQUIRE);

    proceed.tryEmitEmpty();
    env.advanceTime(Duration.ZERO);

    assertThat(holder.value()).isEqualTo(1);
  }

  @Test
  void endedCallsMakeRoomAgain() {
    floodHotKey().subList(0, 40).forEach(env::cancel);
    env.advanceTime(OPTIONS.waitAtMost());

    assertThat(floodHotKey()).hasSize(80);
  }

  @Test
  void refusalsDoNotPileUpBehindABusyScheduler() {
    assertThat(floodHotKey()).isNotEmpty();
    AtomicInteger refused = new AtomicInteger();
    AtomicInteger refusedAtOnce = new AtomicInteger();
    Runnable burst =
        () -> {
          for (int i = 0; i < 10_000; i++) {
            env.locker.acquire("hot", OPTIONS).subscribe(null, error -> refused.incrementAndGet());
          }
          refusedAtOnce.set(refused.get());
        };

    env.time.schedule(burst);
    env.advanceTime(Duration.ZERO);

    assertThat(refusedAtOnce).hasValueBetween(5_800, 10_000 - 4_096);
    assertThat(refused).hasValue(10_000);
  }

  @Test
  void callerThatRetriesAtOnceDoesNotKeepItsThread() {
    assertThat(floodHotKey()).isNotEmpty();
    AtomicInteger retries = new AtomicInteger();
    Mono<Lock> refused = env.locker.acquire("hot", OPTIONS);
    Runnable burst =
        () -> {
          IntStream.range(0, 5_000).forEach(i -> refused.subscribe(null, error -> {}));
          refused
              .doOnError(error -> retries.incrementAndGet())
              .retry(10_000)
              .subscribe(null, error -> {})
              .dispose();
        };

    env.time.schedule(burst);
    env.advanceTime(Duration.ZERO);

    assertThat(retries).hasValueBetween(1, 64);
  }
}
