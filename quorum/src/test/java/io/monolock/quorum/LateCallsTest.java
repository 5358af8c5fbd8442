// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static io.monolock.quorum.TestMember.down;
import static io.monolock.quorum.TestMember.fails;
import static io.monolock.quorum.TestMember.silent;
import static io.monolock.quorum.TestMember.slow;
import static io.monolock.quorum.VirtualQuorum.A;
import static io.monolock.quorum.VirtualQuorum.ALICE;
import static io.monolock.quorum.VirtualQuorum.BOB;
import static io.monolock.quorum.VirtualQuorum.TTL;
import static io.monolock.quorum.VirtualQuorum.busy;
import static io.monolock.quorum.VirtualQuorum.isGranted;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.quorum.VirtualQuorum.Result;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.StoreProblem.Reason;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;

/** Leftovers of an unsuccessful attempt on a member do not affect the lock of a later attempt. */
class LateCallsTest {

  private static final Duration SECOND = Duration.ofSeconds(1);

  private final VirtualQuorum quorum = new VirtualQuorum();
  private final QuorumLockStore store = quorum.store();
  private final TestMember first = quorum.member(1);

  @BeforeEach
  void warmUpAndOccupyOtherMembers() {
    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();
    assertThat(quorum.run(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO))).value())
        .isTrue();
    holdByBob(2);
    holdByBob(3);
  }

  private void holdByBob(int member) {
    quorum.member(member).memory().acquire(new AcquireRequest(A, BOB, "", TTL, false)).block();
  }

  private void freeOtherMembers() {
    quorum.member(2).memory().forceRelease("a").block();
    quorum.member(3).memory().forceRelease("a").block();
  }

  @Test
  void memberWithPendingReleaseDoesNotCountForExtension() {
    first.is(onCall("release", down()));
    assertThat(
            busy(
                quorum.runForOneSecond(
                    store.acquire(new AcquireRequest(A, ALICE, "", TTL, false)))))
        .isPresent();
    quorum.advanceTime(SECOND.multipliedBy(5)); // the release is now retried once per second
    freeOtherMembers();
    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();
    assertThat(quorum.membersHolding(ALICE)).containsExactly(1, 2, 3);

    first.recover();
    quorum.member(3).is(silent());
    Result<Boolean> extension =
        quorum.runForOneSecond(store.extend(new ExtendRequest(A, ALICE, TTL)));

    assertThat(quorum.membersHolding(ALICE)).as("released meanwhile").containsExactly(2, 3);
    assertThat(extension.failure().isTransient()).isTrue();
  }

  @Test
  void releaseIsNotRepeatedOnMemberThatExtendedLock() {
    Duration late = SECOND.multipliedBy(3);
    first.is(onCall("acquire", takingEffectAfter(late)));
    assertThat(busy(quorum.acquire(store, ALICE))).isPresent();
    first.recover();
    freeOtherMembers();
    first.memory().acquire(new AcquireRequest(A, BOB, "", SECOND, false)).block();
    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();
    assertThat(quorum.membersHolding(ALICE)).containsExactly(2, 3);

    quorum.advanceTime(late);
    quorum.member(3).is(silent());
    assertThat(quorum.run(store.extend(new ExtendRequest(A, ALICE, TTL))).value()).isTrue();
    quorum.advanceTime(TTL.minus(SECOND));

    assertThat(quorum.membersHolding(ALICE)).containsExactly(1, 2);
  }

  @Test
  void releaseIsNotRepeatedAfterExtensionWithShorterTtl() {
    first.is(onCall("acquire", takingEffectAfter(Duration.ZERO)));
    assertThat(busy(quorum.acquire(store, ALICE))).isPresent();
    first.recover();
    freeOtherMembers();
    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();

    assertThat(quorum.run(store.extend(new ExtendRequest(A, ALICE, SECOND.dividedBy(10)))).value())
        .isTrue();
    quorum.advanceTime(SECOND.multipliedBy(2));

    assertThat(quorum.membersHolding(ALICE)).containsExactly(1, 2, 3);
  }

  @Test
  void waitForLateReleaseGrowsWithDurationOfSilence() {
    Duration late = SECOND.multipliedBy(15).dividedBy(2);
    first.is(onCall("release", takingEffectWithoutReplyAfter(late)));
    assertThat(
            busy(
                quorum.runForOneSecond(
                    store.acquire(new AcquireRequest(A, ALICE, "", TTL, false)))))
        .isPresent();
    first.recover(); // it confirms the release that is retried after 4 s
    freeOtherMembers();
    quorum.member(3).is(down());
    quorum.advanceTime(SECOND.multipliedBy(11).dividedBy(2));

    assertThat(quorum.acquire(store, ALICE).failure().isTransient()).isTrue();
    quorum.advanceTime(SECOND.multipliedBy(2));
    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();
    quorum.advanceTime(SECOND);

    assertThat(quorum.membersHolding(ALICE)).containsExactly(1, 2);
  }

  @Test
  void keysKeptAfterReleaseAreNotReleasedAgain() {
    freeOtherMembers();
    first.is(onCall("acquire", takingEffectAfter(Duration.ZERO)));
    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();
    first.recover();

    assertThat(
            quorum.run(store.release(new ReleaseRequest(A, ALICE, SECOND.multipliedBy(9)))).value())
        .isTrue();
    quorum.advanceTime(SECOND.multipliedBy(8));

    assertThat(quorum.membersHolding(ALICE)).containsExactly(1, 2, 3);
  }

  @Test
  void lateRepairDoesNotOutliveKeepForOfRelease() {
    freeOtherMembers();
    holdByBob(1);
    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();
    first.memory().forceRelease("a").block();
    Duration replyDelay = SECOND.dividedBy(10);
    first.is(onCall("extend", slow(Duration.ZERO, replyDelay, quorum.time)));
    assertThat(quorum.run(store.extend(new ExtendRequest(A, ALICE, TTL))).value()).isTrue();

    assertThat(
            quorum.run(store.release(new ReleaseRequest(A, ALICE, SECOND.multipliedBy(4)))).value())
        .isTrue();
    quorum.advanceTime(SECOND.multipliedBy(3));
    assertThat(quorum.membersHolding(ALICE)).contains(2, 3);
    quorum.advanceTime(SECOND);

    assertThat(quorum.membersHolding(ALICE)).isEmpty();
  }

  @Test
  void timedOutCallIsNotSentEvenBeforeItsTimerFires() {
    freeOtherMembers();
    QuorumLockStore longTimeoutStore = quorum.store(TTL, builder -> builder.memberTimeout(SECOND));
    assertThat(isGranted(quorum.acquire(longTimeoutStore, ALICE))).isTrue();
    Duration half = SECOND.dividedBy(2);
    first.is(onCall("extend", slow(Duration.ZERO, SECOND.plus(half), quorum.time)));
    assertThat(quorum.run(longTimeoutStore.extend(new ExtendRequest(A, ALICE, TTL))).value())
        .isTrue();
    quorum.advanceTime(half);
    assertThat(quorum.run(longTimeoutStore.extend(new ExtendRequest(A, ALICE, TTL))).value())
        .isTrue();

    quorum.advanceTime(SECOND); // the first reply arrives just before the second call's timer fires

    assertThat(first.count("extend")).isEqualTo(1);
  }

  @Test
  void queuedExtensionIsNotSentAfterLockExpired() {
    freeOtherMembers();
    Duration limit = TTL.multipliedBy(2);
    QuorumLockStore longTimeoutStore = quorum.store(TTL, builder -> builder.memberTimeout(limit));
    assertThat(isGranted(quorum.acquire(longTimeoutStore, ALICE))).isTrue();
    first.is(onCall("extend", slow(Duration.ZERO, TTL.plus(SECOND), quorum.time)));
    assertThat(quorum.run(longTimeoutStore.extend(new ExtendRequest(A, ALICE, TTL))).value())
        .isTrue();
    assertThat(quorum.run(longTimeoutStore.extend(new ExtendRequest(A, ALICE, TTL))).value())
        .isTrue();

    quorum.advanceTime(TTL.plus(SECOND));

    assertThat(first.count("extend")).isEqualTo(1);
  }

  private TestMember.Behavior takingEffectWithoutReplyAfter(Duration delay) {
    return new TestMember.Behavior() {
      @Override
      public <T> Mono<T> apply(Mono<T> call) {
        call.delaySubscription(delay, quorum.time).subscribe();
        return Mono.never();
      }
    };
  }

  /** Applies the behavior only to calls of the named method. */
  private TestMember.Behavior onCall(String name, TestMember.Behavior behavior) {
    return new TestMember.Behavior() {
      @Override
      public <T> Mono<T> apply(Mono<T> call) {
        List<String> calls = first.calls();
        return calls.get(calls.size() - 1).equals(name) ? behavior.apply(call) : call;
      }
    };
  }

  /** The call fails with a broken connection but takes effect after the delay. */
  private TestMember.Behavior takingEffectAfter(Duration delay) {
    return new TestMember.Behavior() {
      @Override
      public <T> Mono<T> apply(Mono<T> call) {
        call.delaySubscription(delay, quorum.time).subscribe();
        return fails(Reason.UNKNOWN_OUTCOME, true).apply(call);
      }
    };
  }
}
