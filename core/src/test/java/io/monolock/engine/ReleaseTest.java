// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.fails;
import static io.monolock.engine.ScriptedStore.neverReplies;
import static io.monolock.engine.ScriptedStore.replyLost;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.engine.ScriptedStore.CallOutcome;
import io.monolock.engine.ScriptedStore.HeldBack;
import io.monolock.engine.ScriptedStore.StoreOperation;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;
import reactor.util.retry.Retry;

class ReleaseTest {

  private static final Duration TTL = Duration.ofSeconds(10);
  private static final CallOutcome TRANSIENT_ERROR = fails(StoreProblem.Reason.UNAVAILABLE, true);

  private final VirtualLocker env = new VirtualLocker();
  private final Lock lock = env.get(env.locker.acquire("a", TTL));

  @Test
  void releaseOfHeldLockFreesKeys() {
    assertThat(env.get(lock.release())).isTrue();
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void releaseOfExpiredLockReturnsFalse() {
    env.advanceTime(TTL);

    assertThat(env.get(lock.release())).isFalse();
  }

  @Test
  void releaseDoesNotAffectNextHolder() {
    env.advanceTime(TTL);
    Lock nextHolder = env.get(env.otherLocker().acquire("a", TTL));

    env.get(lock.release());

    assertThat(env.get(nextHolder.ttl())).isEqualTo(TTL);
  }

  @Test
  void releaseIsSentAfterPendingExtension() {
    List<Object> extended = new ArrayList<>();
    env.store.next(
        StoreOperation.EXTEND,
        new CallOutcome() {
          @Override
          public <T> Mono<T> of(Mono<T> call) {
            env.run(lock.release());
            return call.doOnNext(extended::add);
          }
        });

    env.run(lock.extend(TTL));

    assertThat(extended).containsExactly(true);
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void remainingKeysAreFreedIfOneKeyWasLost() {
    Lock both = env.get(env.locker.acquire(List.of("b", "c"), TTL));
    env.get(env.otherLocker().forceRelease("b"));

    assertThat(env.get(both.release())).isFalse();

    assertThat(env.isFree("c")).isTrue();
  }

  @Test
  void separatelyExtendedKeyIsFreedAfterOthersExpire() {
    Lock both = env.get(env.locker.acquire(List.of("b", "c"), TTL));
    env.run(both.extend(List.of("c"), Duration.ofHours(1)));
    env.advanceTime(TTL);

    assertThat(env.get(both.release())).isFalse();

    assertThat(env.isFree("c")).isTrue();
  }

  @Test
  void repeatedReleaseReturnsFirstResult() {
    env.get(lock.release());

    assertThat(env.get(lock.release())).isTrue();
    assertThat(env.store.count(StoreOperation.RELEASE)).isEqualTo(1);
  }

  @Test
  void concurrentReleasesSendOneCommand() {
    HeldBack acquireWithHoldAtLeast = HeldBack.reply();
    env.store.next(StoreOperation.RELEASE, acquireWithHoldAtLeast);
    SignalProbe<Boolean> first = env.run(lock.release());
    SignalProbe<Boolean> second = env.run(lock.release());

    acquireWithHoldAtLeast.letThrough();
    env.time.advanceTime();

    assertThat(first.value()).isTrue();
    assertThat(second.value()).isTrue();
    assertThat(env.store.count(StoreOperation.RELEASE)).isEqualTo(1);
  }

  @Test
  void cancellationDoesNotStopRelease() {
    HeldBack acquireWithHoldAtLeast = HeldBack.call();
    env.store.next(StoreOperation.RELEASE, acquireWithHoldAtLeast);

    env.run(lock.release()).cancel();
    acquireWithHoldAtLeast.letThrough();
    env.time.advanceTime();

    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void releaseIsRetriedAfterTransientError() {
    env.store.next(StoreOperation.RELEASE, TRANSIENT_ERROR, TRANSIENT_ERROR, TRANSIENT_ERROR);

    SignalProbe<Boolean> probe = env.run(lock.release());
    env.advanceTime(Duration.ofSeconds(1));

    assertThat(probe.value()).isTrue();
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void releaseReturnsTrueIfConcurrentCleanupFreedKeys() {
    Duration ttl = Duration.ofSeconds(9);
    env.store.next(StoreOperation.ACQUIRE, neverReplies()); // stays in doubt for 2 s plus one TTL
    Retry soon = Retry.fixedDelay(5, Duration.ofMillis(1));
    SignalProbe<Lock> acquired = env.run(env.locker.acquire("b", LockOptions.of(ttl).retry(soon)));
    env.advanceTime(Duration.ofMillis(2_010));
    Lock late = acquired.value();
    env.advanceTime(Duration.ofMillis(8_500));
    env.store.next(StoreOperation.EXTEND, HeldBack.reply());
    env.run(late.extend(ttl));
    HeldBack cleaningUp = HeldBack.call();
    HeldBack releasing = HeldBack.call();
    env.store.next(StoreOperation.RELEASE, cleaningUp, releasing);
    env.advanceTime(Duration.ofMillis(600));
    assertThat(env.store.count(StoreOperation.RELEASE)).as("cleanup releases").isEqualTo(1);
    SignalProbe<Boolean> released = env.run(late.release());

    cleaningUp.letThrough();
    releasing.letThrough();
    env.time.advanceTime();

    assertThat(late.isValid()).isFalse();
    assertThat(env.store.count(StoreOperation.RELEASE)).isEqualTo(2);
    assertThat(released.value()).isTrue();
    assertThat(env.isFree("b")).isTrue();
  }

  @Test
  void retryAfterLostReplyReturnsTrue() {
    env.store.next(StoreOperation.RELEASE, replyLost());

    SignalProbe<Boolean> probe = env.run(lock.release());
    env.advanceTime(Duration.ofSeconds(1));

    assertThat(probe.value()).isTrue();
    assertThat(env.observed.count("lost")).isZero();
  }

  @Test
  void laterReleaseJoinsBackgroundRetry() {
    env.store.always(StoreOperation.RELEASE, neverReplies());
    SignalProbe<Boolean> first = env.run(lock.release());
    env.advanceTime(Duration.ofSeconds(2));
    assertThat(first.error(LockStoreException.class).reason())
        .isEqualTo(StoreProblem.Reason.UNKNOWN_OUTCOME);

    env.store.heal(StoreOperation.RELEASE);
    SignalProbe<Boolean> second = env.run(lock.release());
    env.advanceTime(Duration.ofSeconds(3));

    assertThat(second.value()).isTrue();
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void permissionErrorFailsReleaseImmediately() {
    env.store.next(StoreOperation.RELEASE, fails(StoreProblem.Reason.PERMISSION, false));

    SignalProbe<Boolean> probe = env.run(lock.release());

    assertThat(probe.error(LockStoreException.class).reason())
        .isEqualTo(StoreProblem.Reason.PERMISSION);
  }

  @Test
  void rejectedReleaseIsRepeatedLater() {
    env.store.next(StoreOperation.RELEASE, fails(StoreProblem.Reason.PERMISSION, false));
    env.run(lock.release());
    assertThat(env.isFree("a")).isFalse();

    env.advanceTime(Duration.ofSeconds(1));

    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void releaseRetriesStopWhenTtlExpires() {
    env.store.always(StoreOperation.RELEASE, TRANSIENT_ERROR);
    env.run(lock.release());

    env.advanceTime(TTL);
    assertThat(env.observed.events).contains("released [a] wasOurs=false");
    long sent = env.store.count(StoreOperation.RELEASE);
    env.advanceTime(Duration.ofMinutes(1));
    assertThat(env.store.count(StoreOperation.RELEASE)).isEqualTo(sent);
  }

  @Test
  void releaseOfExtendedLockIsRetriedForExtendedTtl() {
    env.run(lock.extend(Duration.ofHours(1)));
    env.store.always(StoreOperation.RELEASE, TRANSIENT_ERROR);
    env.run(lock.release());

    env.advanceTime(Duration.ofMinutes(59).plusSeconds(50));
    env.store.heal(StoreOperation.RELEASE);
    env.advanceTime(Duration.ofSeconds(2));

    assertThat(env.observed.events).contains("released [a] wasOurs=true");
  }

  @Test
  void holdAtLeastKeepsKeysBeyondTtl() {
    Lock lock = acquireWithHoldAtLeast(Duration.ofSeconds(1), Duration.ofSeconds(5));

    assertThat(env.get(lock.release())).isTrue();

    env.advanceTime(Duration.ofMillis(4_999));
    assertThat(env.isFree("b")).isFalse();
    env.advanceTime(Duration.ofMillis(1));
    assertThat(env.isFree("b")).isTrue();
  }

  @Test
  void holdAtLeastFreesKeysBeforeTtlExpires() {
    Lock lock = acquireWithHoldAtLeast(Duration.ofMinutes(1), Duration.ofSeconds(5));
    env.advanceTime(Duration.ofSeconds(3));

    env.get(lock.release());

    env.advanceTime(Duration.ofMillis(1_999));
    assertThat(env.isFree("b")).isFalse();
    env.advanceTime(Duration.ofMillis(1));
    assertThat(env.isFree("b")).isTrue();
  }

  @Test
  void releaseAfterHoldAtLeastFreesKeysImmediately() {
    Lock lock = acquireWithHoldAtLeast(Duration.ofMinutes(1), Duration.ofSeconds(5));
    env.advanceTime(Duration.ofSeconds(5));

    env.get(lock.release());

    assertThat(env.isFree("b")).isTrue();
  }

  private Lock acquireWithHoldAtLeast(Duration ttl, Duration atLeast) {
    return env.get(env.locker.acquire("b", LockOptions.of(ttl).holdAtLeast(atLeast)));
  }

  @Test
  void heldLockThatCannotBeReleasedBeforeItsExpiryFails() {
    env.advanceTime(lock.remaining().minusSeconds(1));
    env.store.always(StoreOperation.RELEASE, fails(StoreProblem.Reason.UNAVAILABLE, true));

    var release = env.run(lock.release());
    env.advanceTime(Duration.ofSeconds(1));

    assertThat(release.error).isInstanceOf(LockStoreException.class);
  }

  @Test
  void lockThatIsKnownToBeTakenEmitsFalseAfterLostRequest() {
    env.get(env.memory.forceRelease("a"));
    env.run(lock.extend(Duration.ofSeconds(30)));
    env.store.next(StoreOperation.RELEASE, fails(StoreProblem.Reason.UNKNOWN_OUTCOME, true));

    var release = env.run(lock.release());
    env.advanceTime(Duration.ofSeconds(1));

    assertThat(release.value()).isFalse();
  }
}
