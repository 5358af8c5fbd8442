// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.EXTEND;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockOptions;
import io.monolock.engine.ScriptedStore.HeldBack;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.store.LockKeys;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;

/** Held locks are verified as soon as the store switches to another primary. */
class PrimaryChangeTest {

  private static final Duration TTL = Duration.ofSeconds(30);
  private static final LockOptions OPTIONS = LockOptions.of(TTL);

  private final VirtualLocker env = new VirtualLocker();

  private void failOver() {
    env.store.changePrimary();
    env.advanceTime(Duration.ZERO);
  }

  @Test
  void missingLocksAreLostImmediately() {
    Lock manual = env.get(env.locker.acquire("manual", OPTIONS));
    Lock reader = env.get(env.locker.acquire("reader", OPTIONS.shared(true)));
    SignalProbe<Object> scope = env.run(env.locker.withLock("scoped", OPTIONS, Mono.never()));
    List.of("manual", "reader", "scoped").forEach(key -> env.get(env.memory.forceRelease(key)));

    failOver();

    assertThat(manual.isValid()).isFalse();
    assertThat(reader.isValid()).isFalse();
    assertThat(scope.error(LockLostException.class).reason())
        .isEqualTo(LockLostException.Reason.TAKEN);
  }

  @Test
  void unreplicatedTtlIsRestoredWithoutMovingDeadline() {
    Lock lock = env.get(env.locker.acquire("a", OPTIONS));
    env.advanceTime(Duration.ofSeconds(10));
    env.get(
        env.memory.release(
            new ReleaseRequest(LockKeys.of("a"), lock.token(), Duration.ofSeconds(1))));
    Duration remaining = lock.remaining();

    failOver();

    assertThat(lock.remaining()).isEqualTo(remaining);
    assertThat(env.get(lock.ttl())).isBetween(remaining, Duration.ofSeconds(20));
  }

  @Test
  void failedCheckIsRetried() {
    Lock lock = env.get(env.locker.acquire("a", OPTIONS));
    env.get(env.memory.forceRelease("a"));
    env.store.next(EXTEND, ScriptedStore.fails(StoreProblem.Reason.UNAVAILABLE, true));
    failOver();
    assertThat(lock.isValid()).isTrue();

    env.advanceTime(Duration.ofMillis(250));

    assertThat(lock.isValid()).isFalse();
  }

  @Test
  void unverifiedLeaseIsNotHandedToNextWaiter() {
    Lock lock = env.get(env.locker.acquire("a", OPTIONS));
    SignalProbe<Lock> next = env.run(env.locker.acquire("a", OPTIONS));
    env.get(env.memory.forceRelease("a"));
    env.get(env.otherLocker().acquire("a", OPTIONS));
    env.store.always(EXTEND, ScriptedStore.fails(StoreProblem.Reason.UNAVAILABLE, true));
    failOver();

    assertThat(env.get(lock.release())).isFalse();
    assertThat(next.isPending()).isTrue();
  }

  @Test
  void extensionInFlightIsRepeatedOnNewPrimary() {
    Lock lock = env.get(env.locker.acquire("a", OPTIONS));
    HeldBack reply = HeldBack.reply();
    env.store.next(EXTEND, reply);
    env.run(lock.extend(Duration.ofHours(1)));
    env.get(env.memory.release(new ReleaseRequest(LockKeys.of("a"), lock.token(), TTL)));
    failOver();

    reply.letThrough();

    assertThat(env.get(lock.ttl())).isGreaterThan(lock.remaining());
  }

  @Test
  void grantInFlightIsVerified() {
    HeldBack grant = HeldBack.reply();
    env.store.next(ScriptedStore.StoreOperation.ACQUIRE, grant);
    SignalProbe<Lock> probe = env.run(env.locker.acquire("a", OPTIONS));
    env.get(env.memory.forceRelease("a"));
    env.get(env.otherLocker().acquire("a", OPTIONS));
    env.advanceTime(Duration.ofMillis(1));
    failOver();

    grant.letThrough();
    env.advanceTime(Duration.ZERO);

    assertThat(probe.values).noneMatch(Lock::isValid);
  }

  private void failOverRepeatedly(int times, Duration interval) {
    for (int i = 0; i < times; i++) {
      env.store.changePrimary();
      env.advanceTime(interval);
    }
  }

  @Test
  void repeatedChangesShareOneRetryThatBacksOffToTwoSeconds() {
    Lock lock = env.get(env.locker.acquire("a", LockOptions.of(Duration.ofHours(1))));
    env.get(env.memory.forceRelease("a"));
    env.store.always(EXTEND, ScriptedStore.fails(StoreProblem.Reason.UNAVAILABLE, true));
    failOverRepeatedly(20, Duration.ofMillis(70));
    env.advanceTime(Duration.ofSeconds(10));

    long before = env.store.count(EXTEND);
    env.advanceTime(Duration.ofSeconds(20));
    assertThat(env.store.count(EXTEND) - before).isEqualTo(10);

    env.store.heal(EXTEND);
    env.advanceTime(Duration.ofSeconds(2));
    assertThat(lock.isValid()).isFalse();
  }

  @Test
  void newPrimaryIsCheckedWithoutWaitingForBackoff() {
    Lock lock = env.get(env.locker.acquire("a", OPTIONS));
    env.get(env.memory.forceRelease("a"));
    env.store.always(EXTEND, ScriptedStore.fails(StoreProblem.Reason.UNAVAILABLE, true));
    failOver();
    env.advanceTime(Duration.ofMillis(8_100));

    env.store.heal(EXTEND);
    failOver();

    assertThat(lock.isValid()).isFalse();
  }

  @Test
  void flappingLinkCausesOneCheckEveryTwoSecondsAndLastChangeIsChecked() {
    Lock lock = env.get(env.locker.acquire("a", OPTIONS));

    failOverRepeatedly(400, Duration.ofMillis(50));
    assertThat(env.store.count(EXTEND)).isBetween(10L, 14L);

    env.get(env.memory.forceRelease("a"));
    env.store.changePrimary();
    env.advanceTime(Duration.ofSeconds(2));
    assertThat(lock.isValid()).isFalse();
  }

  @Test
  void checkInFlightIsRepeatedOnlyAfterItsReply() {
    Lock lock = env.get(env.locker.acquire("a", OPTIONS));
    HeldBack reply = HeldBack.reply();
    env.store.next(EXTEND, reply);
    failOver();
    env.get(env.memory.forceRelease("a"));

    failOverRepeatedly(3, Duration.ofMillis(500));
    assertThat(env.store.count(EXTEND)).isEqualTo(1);

    reply.letThrough();
    env.advanceTime(Duration.ZERO);
    assertThat(lock.isValid()).isFalse();
  }

  @Test
  void manyLocksAreCheckedInPortions() {
    List<Lock> locks =
        IntStream.range(0, 3_000)
            .mapToObj(i -> env.get(env.locker.acquire("k" + i, OPTIONS)))
            .toList();
    env.get(env.memory.forceRelease("k2999"));
    env.store.always(EXTEND, ScriptedStore.repliesAfter(Duration.ofMillis(10), env.time));

    failOver();
    assertThat(env.store.count(EXTEND)).isEqualTo(32);

    env.advanceTime(Duration.ofMillis(80));
    assertThat(env.store.count(EXTEND)).isEqualTo(3_000);
    assertThat(locks).filteredOn(lock -> !lock.isValid()).containsExactly(locks.get(2_999));
  }

  @Test
  void failingStoreGetsOneCheckPerLockAndSweep() {
    IntStream.range(0, 3_000).forEach(i -> env.get(env.locker.acquire("k" + i, OPTIONS)));
    env.store.always(
        EXTEND,
        new ScriptedStore.CallOutcome() {
          @Override
          public <T> Mono<T> of(Mono<T> call) {
            return ScriptedStore.replyLost()
                .of(call)
                .delaySubscription(Duration.ofMillis(1), env.time);
          }
        });

    failOverRepeatedly(50, Duration.ofMillis(200));

    assertThat(env.store.count(EXTEND)).as("eight sweeps").isBetween(3_000L, 8 * 3_000L + 500);
  }

  @Test
  void lockThatWasRefreshedSinceChangeNeedsNoCheck() {
    env.run(env.locker.withLock("a", LockOptions.of(Duration.ofMillis(450)), Mono.never()));
    env.store.next(EXTEND, ScriptedStore.fails(StoreProblem.Reason.UNAVAILABLE, true));

    failOver();
    env.advanceTime(Duration.ofMillis(260));

    assertThat(env.store.count(EXTEND)).as("the failed check and one refresh").isEqualTo(2);
  }
}
