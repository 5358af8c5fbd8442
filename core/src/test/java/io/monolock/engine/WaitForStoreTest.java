// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static io.monolock.engine.ScriptedStore.StoreOperation.RELEASE;
import static io.monolock.engine.ScriptedStore.fails;
import static io.monolock.engine.ScriptedStore.neverReplies;
import static io.monolock.engine.ScriptedStore.replyLost;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import reactor.core.publisher.Mono;
import reactor.core.publisher.SignalType;

@Tag("thorough")
class WaitForStoreTest {

  private static final LockOptions OPTIONS =
      LockOptions.of(ofMinutes(5)).waitForStore(ofMinutes(1));
  private static final ScriptedStore.CallOutcome DOWN =
      fails(StoreProblem.Reason.UNAVAILABLE, true);

  private final VirtualLocker env = new VirtualLocker(builder -> builder.maxWaiters(2));

  private SignalProbe<Lock> attempt(LockOptions options) {
    return env.run(env.locker.tryAcquire("job", options));
  }

  private void recoverAfter(Duration outage) {
    env.advanceTime(outage);
    env.store.heal(ACQUIRE);
    env.advanceTime(ofSeconds(3));
  }

  @Test
  void retryFindsKeyOfAttemptWithLostReply() {
    env.store.next(ACQUIRE, replyLost()).always(ACQUIRE, DOWN).always(RELEASE, DOWN);
    SignalProbe<Lock> call = attempt(OPTIONS);

    recoverAfter(ofSeconds(50));

    assertThat(env.store.tokens()).hasSizeBetween(3, 120).containsOnly(call.value().token());
  }

  @Test
  void firstRefusalEndsCall() {
    assertThat(env.get(env.otherLocker().acquire("job", OPTIONS)).isValid()).isTrue();
    env.store.always(ACQUIRE, DOWN);
    SignalProbe<Lock> call = attempt(OPTIONS);

    recoverAfter(ofSeconds(10));

    assertThat(call.end).isEqualTo(SignalType.ON_COMPLETE);
    assertThat(call.values).isEmpty();
    assertThat(env.store.wakeUpSubscribers()).isZero();
  }

  @ParameterizedTest
  @CsvSource({"60, 300, 0, 60", "1, 300, 0, 2", "60, 300, 20, 10", "60, 30, 600, 15"})
  void callFailsAtTimeLimitAndLeavesNoKey(int waitForStore, int ttl, int holdAtLeast, int limit) {
    env.store.next(ACQUIRE, replyLost()).always(ACQUIRE, neverReplies());
    SignalProbe<Lock> call =
        attempt(
            LockOptions.of(ofSeconds(ttl))
                .waitForStore(ofSeconds(waitForStore))
                .holdAtLeast(ofSeconds(holdAtLeast)));

    env.advanceTime(ofSeconds(limit).minusMillis(50));
    assertThat(call.isPending()).isTrue();
    env.advanceTime(Duration.ofMillis(100));
    assertThat(call.error(LockStoreException.class).isTransient()).isTrue();
    env.advanceTime(ofSeconds(5));
    assertThat(env.isFree("job")).isTrue();
  }

  @Test
  void permanentErrorIsNotRetried() {
    env.store.next(ACQUIRE, DOWN, DOWN, DOWN, fails(StoreProblem.Reason.MISUSE, false));
    SignalProbe<Lock> call = attempt(OPTIONS);

    env.advanceTime(ofSeconds(5));

    assertThat(call.error(LockStoreException.class).reason()).isEqualTo(StoreProblem.Reason.MISUSE);
  }

  @Test
  void retryingCallsCountAsWaitersUntilCancelled() {
    env.store.always(ACQUIRE, DOWN);
    List<SignalProbe<Lock>> admitted = List.of(attempt(OPTIONS), attempt(OPTIONS));
    assertThat(attempt(OPTIONS).error).hasMessageContaining("maxWaiters");

    admitted.forEach(env::cancel);
    SignalProbe<Lock> next = attempt(OPTIONS);
    recoverAfter(ofSeconds(1));

    assertThat(next.value().isValid()).isTrue();
  }

  @Test
  void ownReleaseDelayedByOutageDoesNotMakeKeyBusy() {
    Lock earlier = attempt(OPTIONS).value();
    env.store.always(ACQUIRE, DOWN).always(RELEASE, DOWN);
    var unused = env.run(earlier.release());
    SignalProbe<Lock> call = attempt(OPTIONS);

    env.advanceTime(ofSeconds(20));
    env.store.heal(ACQUIRE);
    env.advanceTime(ofSeconds(1));
    env.store.heal(RELEASE);
    env.advanceTime(ofSeconds(10));

    assertThat(call.value().isValid()).isTrue();
  }

  @Test
  void jobRunsOnceOnFiftyInstancesWithRandomOutages() {
    for (int seed = 0; seed < 20; seed++) {
      Random random = new Random(seed);
      VirtualLocker world = new VirtualLocker();
      AtomicInteger runs = new AtomicInteger();
      for (int instance = 0; instance < 50; instance++) {
        ScriptedStore store = new ScriptedStore(world.memory);
        store.always(ACQUIRE, List.of(DOWN, replyLost(), neverReplies()).get(random.nextInt(3)));
        world.time.schedule(
            () -> store.heal(ACQUIRE), 5_000 + random.nextInt(50_000), TimeUnit.MILLISECONDS);
        ReactiveLocker locker =
            ReactiveLocker.builder(store).timer(world.time).publishOn(world.time).build();
        var unused =
            world.run(
                locker.tryWithLock(
                    "job",
                    OPTIONS.holdAtLeast(ofMinutes(30)),
                    Mono.fromCallable(runs::incrementAndGet)));
      }
      world.advanceTime(ofMinutes(2));
      assertThat(runs).as("runs with seed %d", seed).hasValue(1);
    }
  }
}
