// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.engine.ScriptedStore.HeldBack;
import io.monolock.store.InVirtualTime.SignalProbe;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;
import reactor.core.publisher.SignalType;

/** The limits on waiters, awaited key sets and request size. */
class LimitsTest {

  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofSeconds(30));

  private VirtualLocker env =
      new VirtualLocker(builder -> builder.maxWaiters(3).maxAwaitedKeySets(2).maxRequestBytes(10));

  private SignalProbe<Lock> waitFor(String key) {
    env.run(env.otherLocker().tryAcquire(key, OPTIONS));
    return env.run(env.locker.acquire(key, OPTIONS));
  }

  private static void assertRejected(SignalProbe<Lock> probe, String limit) {
    LockStoreException error = probe.error(LockStoreException.class);
    assertThat(error.isLimitExceeded()).isTrue();
    assertThat(error).hasMessageContaining(limit);
  }

  @Test
  void waiterBeyondLimitIsRejected() {
    List<SignalProbe<Lock>> admitted = List.of(waitFor("a"), waitFor("a"), waitFor("b"));

    assertRejected(waitFor("a"), "maxWaiters=3");
    assertThat(admitted).allMatch(SignalProbe::isPending);
  }

  @Test
  void keySetBeyondLimitIsRejectedAndLeavesNoState() {
    waitFor("a");
    waitFor("b");

    assertRejected(waitFor("c"), "maxAwaitedKeySets=2");
    assertThat(env.queueCount()).isEqualTo(2);
    assertThat(env.store.wakeUpSubscribers()).isEqualTo(2);
    assertThat(waitFor("a").isPending()).isTrue();
  }

  @Test
  void capacityIsRestoredAfterGrantCancellationAndTimeout() {
    SignalProbe<Lock> granted = waitFor("a");
    SignalProbe<Lock> cancelled = waitFor("b");
    waitFor("b");
    env.get(env.locker.forceRelease("a"));
    assertThat(granted.values).hasSize(1);
    env.cancel(cancelled);
    env.advanceTime(OPTIONS.waitAtMost());

    assertThat(List.of(waitFor("c"), waitFor("c"), waitFor("d"))).allMatch(SignalProbe::isPending);
    assertRejected(waitFor("d"), "maxWaiters=3");
  }

  @Test
  void smallLimitLeavesRoomForOneSingleAttempt() {
    List.of("a", "a", "b").forEach(this::waitFor);

    assertRejected(env.run(env.locker.acquire("free", OPTIONS)), "maxWaiters=3");
    assertThat(env.run(env.locker.tryAcquire("a", OPTIONS)).end).isEqualTo(SignalType.ON_COMPLETE);
    env.store.always(ScriptedStore.StoreOperation.ACQUIRE, ScriptedStore.neverReplies());
    assertThat(env.run(env.locker.tryAcquire("c", OPTIONS)).isPending()).isTrue();
    assertRejected(env.run(env.locker.tryAcquire("d", OPTIONS)), "maxWaiters=3");
  }

  @Test
  void burstOfReadersIsLimitedOnceItHasToWait() {
    env.get(env.otherLocker().acquire("a", OPTIONS));
    HeldBack refusal = HeldBack.reply();
    env.store.next(ScriptedStore.StoreOperation.ACQUIRE, refusal);
    List<SignalProbe<Lock>> readers =
        Stream.generate(() -> env.run(env.locker.acquire("a", OPTIONS.shared(true))))
            .limit(200)
            .toList();

    refusal.letThrough();
    env.advanceTime(Duration.ZERO);

    assertThat(readers.subList(0, 3)).allMatch(SignalProbe::isPending);
    readers.subList(3, 200).forEach(reader -> assertRejected(reader, "maxWaiters=3"));
  }

  @Test
  void waitersHeldBackForStarvingWaiterAreLimited() {
    env = new VirtualLocker(builder -> builder.maxAwaitedKeySets(2));
    env.get(env.otherLocker().acquire("b", OPTIONS));
    env.store.next(ScriptedStore.StoreOperation.ACQUIRE, HeldBack.reply());
    env.run(env.locker.acquire(List.of("a", "b"), OPTIONS));
    for (int overtakes = 0; overtakes < 8; overtakes++) {
      env.get(env.locker.withLock("a", OPTIONS, Mono.just(1)));
    }
    env.run(env.locker.acquire(List.of("a", "c"), OPTIONS));
    env.run(env.locker.acquire(List.of("a", "d"), OPTIONS));

    assertRejected(env.run(env.locker.acquire(List.of("a", "e"), OPTIONS)), "maxAwaitedKeySets=2");
  }

  @Test
  void requestSizeCountsUtf8BytesOfKeysAndMetadata() {
    List<String> keys = List.of("abcd", "efgh");
    assertThat(env.get(env.locker.acquire(keys, OPTIONS.metadata("é"))).isValid()).isTrue();

    assertThatIllegalArgumentException()
        .isThrownBy(() -> env.locker.acquire(keys, OPTIONS.metadata("é!")))
        .withMessageContainingAll("maxRequestBytes=10", "11 bytes");
  }

  @Test
  void limitsMustBePositive() {
    ReactiveLocker.Builder builder = ReactiveLocker.builder(env.memory);
    assertThatThrownBy(() -> builder.maxWaiters(0))
        .hasMessage("maxWaiters must be at least 1, was 0");
    assertThatIllegalArgumentException().isThrownBy(() -> builder.maxAwaitedKeySets(-1));
    assertThatIllegalArgumentException().isThrownBy(() -> builder.maxRequestBytes(0));
  }
}
