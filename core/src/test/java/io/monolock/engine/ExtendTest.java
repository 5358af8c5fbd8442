// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockLostException.Reason;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.engine.ScriptedStore.StoreOperation;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import reactor.test.scheduler.VirtualTimeScheduler;

class ExtendTest {

  private static final Duration TTL = Duration.ofSeconds(10);

  private final VirtualLocker env = new VirtualLocker();
  private final Lock lock = env.get(env.locker.acquire("a", TTL));

  @Test
  void extensionSetsTtlFromNow() {
    env.advanceTime(Duration.ofSeconds(5));

    SignalProbe<Void> probe = env.run(lock.extend(Duration.ofSeconds(20)));

    assertThat(probe.end).isNotNull();
    assertThat(probe.error).isNull();
    assertThat(lock.remaining()).isEqualTo(Duration.ofMillis(20_000 - 200 - 2));
    assertThat(env.get(lock.ttl())).isEqualTo(Duration.ofSeconds(20));
  }

  @Test
  void extensionNeverShortensLock() {
    Duration before = lock.remaining();

    env.run(lock.extend(Duration.ofSeconds(1)));

    assertThat(lock.remaining()).isEqualTo(before);
    assertThat(env.get(lock.ttl())).isEqualTo(TTL);
  }

  @Test
  void lateSuccessfulReplyDoesNotReviveLock() {
    VirtualLocker env = new VirtualLocker(b -> b.commandTimeout(Duration.ofMinutes(1)));
    Lock lock = env.get(env.locker.acquire("a", TTL));
    ScriptedStore.HeldBack held = ScriptedStore.HeldBack.reply();
    env.store.next(StoreOperation.EXTEND, held);
    env.advanceTime(Duration.ofSeconds(9));
    SignalProbe<Void> probe = env.run(lock.extend(Duration.ofMinutes(5)));

    env.advanceTime(Duration.ofSeconds(1));
    held.letThrough();
    env.time.advanceTime();

    assertThat(probe.error(LockLostException.class).reason()).isEqualTo(Reason.EXPIRED);
    assertThat(lock.isValid()).isFalse();
  }

  @Test
  void extensionWithoutReplyFailsAtDeadline() {
    env.store.next(StoreOperation.EXTEND, ScriptedStore.neverReplies());
    env.advanceTime(Duration.ofMillis(9_800));
    SignalProbe<Void> probe = env.run(lock.extend(TTL));

    env.advanceTime(Duration.ofMillis(98));

    assertThat(probe.error(LockLostException.class).reason()).isEqualTo(Reason.EXPIRED);
  }

  @Test
  void extensionWithoutReplyDoesNotMoveDeadlineButRefreshDoes() {
    VirtualLocker env = new VirtualLocker(b -> b.commandTimeout(Duration.ofMinutes(1)));
    Lock lock = env.get(env.locker.acquire("a", TTL));
    env.store.next(StoreOperation.EXTEND, ScriptedStore.neverReplies());
    SignalProbe<Void> extension = env.run(lock.extend(Duration.ofHours(1)));
    env.run(lock.keepAlive());

    env.advanceTime(Duration.ofSeconds(30));

    assertThat(lock.isValid()).isTrue();
    assertThat(lock.remaining()).isLessThan(TTL);
    assertThat(extension.isPending()).isTrue();
  }

  @Test
  void extensionTimeoutLeavesLockValid() {
    env.store.next(StoreOperation.EXTEND, ScriptedStore.neverReplies());
    SignalProbe<Void> probe = env.run(lock.extend(TTL));

    env.advanceTime(Duration.ofSeconds(2));

    assertThat(probe.error(LockStoreException.class).reason())
        .isEqualTo(StoreProblem.Reason.UNKNOWN_OUTCOME);
    assertThat(lock.isValid()).isTrue();
  }

  @Test
  void extendingLostLockFailsWithoutCommand() {
    env.advanceTime(TTL);

    SignalProbe<Void> probe = env.run(lock.extend(TTL));

    assertThat(probe.error(LockLostException.class).reason()).isEqualTo(Reason.EXPIRED);
    assertThat(env.store.count(StoreOperation.EXTEND)).isZero();
  }

  @Test
  void releasedLockIsNotExtended() {
    env.run(lock.release());

    SignalProbe<Void> probe = env.run(lock.extend(TTL));

    assertThat(probe.error(LockLostException.class).reason()).isEqualTo(Reason.RELEASED);
    assertThat(env.store.count(StoreOperation.EXTEND)).isZero();
  }

  @Test
  void extendingMissingKeyReportsLossAndCreatesNoKey() {
    env.get(env.locker.forceRelease("a"));

    SignalProbe<Void> probe = env.run(lock.extend(TTL));

    assertThat(probe.error(LockLostException.class).reason()).isEqualTo(Reason.TAKEN);
    assertThat(env.isFree("a")).isTrue();
    assertThat(env.observed.events).contains("lost [a] TAKEN");
  }

  @Test
  void deadlineMovesWhilePublishOnSchedulerIsBusy() {
    VirtualTimeScheduler callbacks = VirtualTimeScheduler.create();
    VirtualLocker busy = new VirtualLocker(b -> b.publishOn(callbacks));
    SignalProbe<Lock> acquired = busy.run(busy.locker.acquire("b", TTL));
    callbacks.advanceTime();
    Lock lock = acquired.value();

    busy.run(lock.extend(Duration.ofMinutes(1)));

    assertThat(lock.remaining()).isGreaterThan(Duration.ofSeconds(59));
  }

  @Test
  void outOfRangeTtlIsRejectedAtAssembly() {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> lock.extend(Duration.ZERO))
        .withMessageContaining("ttl")
        .withMessageContaining("PT0S");
  }

  @Test
  void extendingSubsetLeavesOtherKeysAndDeadlineUnchanged() {
    Lock both = env.get(env.locker.acquire(List.of("b", "c"), LockOptions.of(TTL)));
    Duration before = both.remaining();

    SignalProbe<Void> probe = env.run(both.extend(List.of("b"), Duration.ofSeconds(20)));

    assertThat(probe.end).isNotNull();
    assertThat(probe.error).isNull();
    assertThat(env.get(env.locker.inspect("b")).remaining()).contains(Duration.ofSeconds(20));
    assertThat(env.get(env.locker.inspect("c")).remaining()).contains(TTL);
    assertThat(both.remaining()).isEqualTo(before);
  }

  @Test
  void extendingAllKeysByNameMovesDeadline() {
    SignalProbe<Void> probe = env.run(lock.extend(List.of("a", "a"), Duration.ofSeconds(20)));

    assertThat(probe.error).isNull();
    assertThat(lock.remaining()).isEqualTo(Duration.ofMillis(20_000 - 200 - 2));
  }

  @Test
  void lockIsLostIfAnyKeyCannotBeExtended() {
    Lock both = env.get(env.locker.acquire(List.of("b", "c"), LockOptions.of(TTL)));
    env.get(env.locker.forceRelease("b"));

    SignalProbe<Void> probe = env.run(both.extend(List.of("b"), TTL));

    assertThat(probe.error(LockLostException.class).reason()).isEqualTo(Reason.TAKEN);
    assertThat(both.isValid()).isFalse();
  }

  @Test
  void keysOutsideLockAreRejected() {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> lock.extend(List.of("a", "b"), TTL))
        .withMessage("keys to extend must be among those of the lock, [a], was [a, b]");
  }
}
