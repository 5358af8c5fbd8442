// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static io.monolock.quorum.TestMember.down;
import static io.monolock.quorum.TestMember.dropsReplies;
import static io.monolock.quorum.TestMember.fails;
import static io.monolock.quorum.TestMember.replyLost;
import static io.monolock.quorum.TestMember.silent;
import static io.monolock.quorum.TestMember.slow;
import static io.monolock.quorum.VirtualQuorum.A;
import static io.monolock.quorum.VirtualQuorum.ALICE;
import static io.monolock.quorum.VirtualQuorum.BOB;
import static io.monolock.quorum.VirtualQuorum.TTL;
import static io.monolock.quorum.VirtualQuorum.busy;
import static io.monolock.quorum.VirtualQuorum.isGranted;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.quorum.TestMember.Behavior;
import io.monolock.quorum.VirtualQuorum.Result;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.test.CapturedLog;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/**
 * Majority decisions, which members an attempt waits for, and the rollback of attempts without a
 * majority.
 */
class QuorumMajorityTest {

  private static final Duration SECOND = Duration.ofSeconds(1);

  /** The time after which a token's next call is sent although the previous call got no reply. */
  private static final Duration NO_REPLY_TIMEOUT = Duration.ofSeconds(4);

  private final VirtualQuorum quorum = new VirtualQuorum();
  private final QuorumLockStore store = quorum.store();

  private void hold(int member, String token, Duration ttl) {
    quorum.member(member).memory().acquire(new AcquireRequest(A, token, "", ttl, false)).block();
  }

  /** Makes the first acquisition of the store, which waits for all members. */
  private void warmUp() {
    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();
    assertThat(quorum.run(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO))).value())
        .isTrue();
  }

  @Test
  void callsSucceedWhileMinorityIsDown() {
    quorum.member(2).is(down());

    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();
    assertThat(quorum.membersHolding(ALICE)).containsExactly(1, 3);
    assertThat(quorum.run(store.extend(new ExtendRequest(A, ALICE, TTL))).value()).isTrue();
    assertThat(quorum.run(store.remaining(A, ALICE)).value()).isPositive();
    assertThat(quorum.run(store.inspect("a")).value().metadata()).contains("");
    assertThat(quorum.run(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO))).value())
        .isTrue();
    assertThat(quorum.freeMembers()).containsExactly(1, 2, 3);
  }

  @Test
  void permanentlyFailingMemberIsLoggedOnce() {
    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();
    quorum.member(2).is(fails(Reason.PERMISSION, false));

    try (CapturedLog log = new CapturedLog()) {
      for (int second = 0; second < 30; second++) {
        assertThat(quorum.runForOneSecond(store.extend(new ExtendRequest(A, ALICE, TTL))).value())
            .isTrue();
        assertThat(log.lines("WARN")).hasSize(second < 10 ? 0 : 1);
      }
      assertThat(log.lines("WARN").get(0)).contains("member 2", "for 10 s", "PERMISSION by test");
    }
  }

  @Test
  void silentMemberIsNotAwaitedWhenOthersAgree() {
    warmUp();
    quorum.member(3).is(silent());

    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();
    assertThat(quorum.run(store.extend(new ExtendRequest(A, ALICE, TTL))).value()).isTrue();
    assertThat(busy(quorum.acquire(store, BOB))).isPresent();
    assertThat(quorum.run(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO))).value())
        .isTrue();
  }

  /** A job that makes a single attempt must not see its lock expire during the wait. */
  @Test
  void firstLockWithShortTtlDoesNotWaitForSilentMember() {
    quorum.member(3).is(silent());

    assertThat(
            isGranted(quorum.run(store.acquire(new AcquireRequest(A, ALICE, "", SECOND, false)))))
        .isTrue();
  }

  /** Other processes cannot use the key while this attempt holds a majority and waits. */
  @Test
  void firstLockWaitsOnlyBrieflyForAnUnresponsiveMember() {
    quorum.member(3).is(silent());
    Result<Grant> first = quorum.acquire(store, ALICE);
    quorum.advanceTime(Duration.ofMillis(250));
    assertThat(isGranted(first)).isTrue();
  }

  @Test
  void splitVoteWaitsOneMemberTimeoutForAMemberThatNeverConnected() {
    hold(1, BOB, TTL);
    quorum.member(3).is(silent());
    Result<Grant> first = quorum.acquire(store, ALICE);
    quorum.advanceTime(Duration.ofMillis(500));

    assertThat(busy(first)).isPresent();
    assertThat(quorum.membersHolding(ALICE)).isEmpty();
    assertThat(busy(quorum.acquire(store, ALICE))).as("without waiting again").isPresent();
  }

  @Test
  void unresponsiveMajorityIsReconnectedOncePerOutage() {
    warmUp();
    quorum.member(2).is(silent());
    quorum.member(3).is(silent());
    quorum.acquire(store, ALICE);
    quorum.run(store.acquire(new AcquireRequest(VirtualQuorum.B, BOB, "", TTL, false)));
    quorum.advanceTime(Duration.ofMillis(500));
    assertThat(quorum.members)
        .extracting(member -> member.count("overdue"))
        .containsExactly(0L, 1L, 1L);
  }

  @Test
  void decidingSilentMemberIsAwaitedUntilMemberTimeout() {
    warmUp();
    hold(1, BOB, TTL);
    quorum.member(3).is(silent());
    Result<Grant> result = quorum.acquire(store, ALICE);

    quorum.advanceTime(Duration.ofMillis(499));
    assertThat(result.isPending()).isTrue();
    quorum.advanceTime(Duration.ofMillis(1));

    assertThat(busy(result)).isPresent();
    assertThat(quorum.membersHolding(ALICE)).isEmpty();
  }

  /** A waiting attempt occupies a member that a competing attempt needs. */
  @Test
  void splitVoteDoesNotWaitForMemberKnownToBeSilent() {
    warmUp();
    hold(1, BOB, TTL);
    quorum.member(3).is(silent());
    quorum.run(store.inspect("a"));
    quorum.advanceTime(Duration.ofMillis(500));

    assertThat(busy(quorum.acquire(store, ALICE))).isPresent();
    assertThat(quorum.membersHolding(ALICE)).isEmpty();
  }

  /** Opening a connection may take a long time to fail. */
  @Test
  void splitVoteDoesNotWaitForMemberThatRecentlyFailed() {
    warmUp();
    hold(1, BOB, TTL);
    quorum.member(3).is(down());
    quorum.run(store.inspect("a"));
    quorum.member(3).is(silent());

    assertThat(busy(quorum.acquire(store, ALICE))).isPresent();
  }

  /** Gives the member a round-trip time of 100 ms; the other members reply immediately. */
  private void makeDistant(int member) {
    Duration oneWayDelay = Duration.ofMillis(50);
    quorum.member(member).is(slow(oneWayDelay, oneWayDelay, quorum.time));
    quorum.runForOneSecond(store.inspect("a"));
  }

  /** Two competing attempts each have one of the two nearby members. */
  @Test
  void attemptWithoutFirstMemberDoesNotWaitForDistantMember() {
    makeDistant(3);
    hold(1, BOB, TTL);

    assertThat(busy(quorum.acquire(store, ALICE))).isPresent();
    assertThat(quorum.membersHolding(ALICE)).isEmpty();
  }

  @Test
  void attemptWithFirstMemberWinsOnceNearbyMemberIsFree() {
    makeDistant(3);
    hold(2, BOB, TTL);
    Result<Grant> result = quorum.acquire(store, ALICE);
    assertThat(result.isPending()).isTrue();

    quorum.member(2).memory().forceRelease("a").block();
    quorum.advanceTime(Duration.ofMillis(1));

    assertThat(isGranted(result)).isTrue();
  }

  /** The old key stands for one that a crashed process left behind. */
  @Test
  void distantMemberIsAwaitedIfConflictingKeyIsOld() {
    makeDistant(3);
    hold(1, BOB, TTL);
    quorum.advanceTime(SECOND);

    assertThat(
            isGranted(
                quorum.runForOneSecond(
                    store.acquire(new AcquireRequest(A, ALICE, "", TTL, false)))))
        .isTrue();
  }

  @Test
  void recoveredMemberIsAwaitedAgain() {
    warmUp();
    hold(1, BOB, TTL);
    quorum.member(3).is(silent());
    quorum.run(store.inspect("a"));
    quorum.advanceTime(Duration.ofMillis(500));
    quorum.member(3).recover();
    quorum.run(store.inspect("a"));

    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();
  }

  @Test
  void lateReplyOfRecoveringMemberDoesNotChangeOutcome() {
    warmUp();
    hold(1, BOB, TTL);
    quorum.member(3).is(silent());
    quorum.run(store.inspect("a"));
    quorum.advanceTime(Duration.ofMillis(500));
    quorum.member(2).is(slow(Duration.ofMillis(100), Duration.ZERO, quorum.time));
    quorum.member(3).is(slow(Duration.ofMillis(150), Duration.ZERO, quorum.time));

    Result<Grant> result = quorum.acquire(store, ALICE);
    quorum.advanceTime(SECOND);

    assertThat(busy(result)).contains(TTL.minusMillis(500));
    assertThat(quorum.membersHolding(ALICE)).isEmpty();
  }

  /** Otherwise a single attempt would fail when it is the first call of its process. */
  @Test
  void connectTimeDoesNotCountTowardMemberTimeout() {
    Behavior slow = slow(Duration.ofMillis(1_400), Duration.ZERO, quorum.time);
    quorum.members.forEach(member -> member.is(slow));
    Result<Grant> first = quorum.acquire(store, ALICE);
    quorum.advanceTime(Duration.ofMillis(1_400));
    assertThat(isGranted(first)).isTrue();

    Result<Boolean> next = quorum.run(store.extend(new ExtendRequest(A, ALICE, TTL)));
    quorum.advanceTime(Duration.ofMillis(500));

    assertThat(next.failure()).hasMessageContaining("has not answered within 500 ms");
  }

  @Test
  void laterCallsWaitForConnectionNoLongerThanFirstCall() {
    hold(1, BOB, TTL);
    quorum.member(3).is(silent());
    quorum.run(store.acquire(new AcquireRequest(VirtualQuorum.B, BOB, "", TTL, false)));
    quorum.advanceTime(SECOND);

    Result<Grant> next = quorum.acquire(store, ALICE);
    quorum.advanceTime(Duration.ofMillis(499));
    assertThat(next.isPending()).isTrue();
    quorum.advanceTime(Duration.ofMillis(1));

    assertThat(busy(next)).isPresent();
  }

  @Test
  void firstSharedLockDoesNotWaitForMemberKnownToBeSilent() {
    quorum.member(3).is(silent());
    quorum.acquire(store, ALICE);
    quorum.advanceTime(Duration.ofMillis(1_500));
    LockStore shared = store.in(new Mode(Mode.UNLIMITED, false));

    assertThat(
            isGranted(
                quorum.run(
                    shared.acquire(new AcquireRequest(VirtualQuorum.B, BOB, "", TTL, false)))))
        .isTrue();
  }

  @Test
  void silentMemberIsReportedAsOverdue() {
    warmUp();
    quorum.member(3).is(silent());
    quorum.acquire(store, ALICE);

    quorum.advanceTime(Duration.ofMillis(1_999));
    assertThat(quorum.member(3).count("overdue")).isZero();
    quorum.advanceTime(Duration.ofMillis(1));

    assertThat(quorum.member(3).count("overdue")).isPositive();
    assertThat(quorum.member(1).count("overdue")).isZero();
  }

  @Test
  void failureWithoutMajorityReportsReplyCountAndCauses() {
    warmUp();
    quorum.member(1).is(down());
    quorum.member(3).is(down());

    StoreFailure failure = quorum.acquire(store, ALICE).failure();

    assertThat(failure.reason()).isEqualTo(Reason.UNAVAILABLE);
    assertThat(failure.isTransient()).isTrue();
    assertThat(failure).hasMessageContaining("1 of 3").hasMessageContaining("UNAVAILABLE by test");
    assertThat(failure.getCause()).hasMessageContaining("UNAVAILABLE by test");
    assertThat(failure.getSuppressed()).hasSize(1);
    assertThat(quorum.freeMembers()).containsExactly(1, 2, 3);
  }

  @Test
  void everyCallFailsWithoutMajority() {
    quorum.acquire(store, ALICE);
    quorum.member(1).is(down());
    quorum.member(3).is(down());

    assertThat(quorum.run(store.extend(new ExtendRequest(A, ALICE, TTL))).failure().isTransient())
        .isTrue();
    assertThat(quorum.run(store.remaining(A, ALICE)).failure().isTransient()).isTrue();
    assertThat(quorum.run(store.inspect("a")).failure().isTransient()).isTrue();
    assertThat(quorum.run(store.forceRelease("a")).failure().isTransient()).isTrue();
    assertThat(
            quorum
                .run(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO)))
                .failure()
                .isTransient())
        .isTrue();
  }

  @Test
  void permanentRejectionByMajorityFailsImmediately() {
    quorum.member(1).is(fails(Reason.PERMISSION, false));
    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();
    quorum.run(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO)));

    quorum.member(2).is(fails(Reason.PERMISSION, false));
    StoreFailure failure = quorum.acquire(store, ALICE).failure();

    assertThat(failure.reason()).isEqualTo(Reason.PERMISSION);
    assertThat(failure).hasMessageContaining("2 of 3 members rejected the call");
    assertThat(failure.isTransient()).isFalse();
  }

  @Test
  void lostReplyWithoutMajorityIsUnknownOutcome() {
    quorum.member(1).is(replyLost());
    quorum.member(2).is(down());

    StoreFailure failure = quorum.acquire(store, ALICE).failure();

    assertThat(failure.reason()).isEqualTo(Reason.UNKNOWN_OUTCOME);
    assertThat(failure.isTransient()).isTrue();
  }

  @Test
  void failedAttemptIsRolledBackOnMemberWhoseReplyWasLost() {
    quorum.member(1).is(down());
    quorum.member(3).is(replyLost());
    quorum.acquire(store, ALICE).failure();
    assertThat(quorum.membersHolding(ALICE)).doesNotContain(2);

    quorum.member(3).recover();
    quorum.advanceTime(SECOND);

    assertThat(quorum.freeMembers()).containsExactly(1, 2, 3);
    assertThat(VirtualQuorum.unconfirmedReleases(store)).isZero();
  }

  @Test
  void failedAttemptIsRolledBackOnMemberThatNeverReplies() {
    warmUp();
    quorum.member(1).is(down());
    quorum.member(3).is(dropsReplies());

    assertThat(
            quorum
                .runForOneSecond(store.acquire(new AcquireRequest(A, ALICE, "", TTL, false)))
                .failure())
        .isNotNull();
    quorum.advanceTime(NO_REPLY_TIMEOUT);

    assertThat(quorum.freeMembers()).containsExactly(1, 2, 3);
  }

  @Test
  void lateGrantOfFailedAttemptIsReleased() {
    warmUp();
    quorum.member(1).is(down());
    quorum.member(3).is(slow(SECOND, SECOND, quorum.time));
    quorum.runForOneSecond(store.acquire(new AcquireRequest(A, ALICE, "", TTL, false))).failure();

    quorum.advanceTime(Duration.ofSeconds(9));

    assertThat(quorum.member(3).count("acquire")).isEqualTo(2);
    assertThat(quorum.freeMembers()).containsExactly(1, 2, 3);
    assertThat(VirtualQuorum.unconfirmedReleases(store)).isZero();
  }

  @Test
  void lateGrantOfSuccessfulAttemptIsKept() {
    warmUp();
    quorum.member(3).is(slow(SECOND, SECOND, quorum.time));
    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();
    assertThat(quorum.membersHolding(ALICE)).containsExactly(1, 2);

    quorum.advanceTime(Duration.ofSeconds(3));

    assertThat(quorum.membersHolding(ALICE)).containsExactly(1, 2, 3);
  }

  @Test
  void rollbackOfPreviousAttemptDoesNotAffectNextAttempt() {
    quorum.member(1).is(down());
    hold(2, BOB, SECOND);
    quorum.acquire(store, ALICE);
    quorum.advanceTime(SECOND);

    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();
    quorum.advanceTime(SECOND);

    assertThat(quorum.membersHolding(ALICE)).containsExactly(2, 3);
  }

  @Test
  void failedAttemptCompletesOnlyAfterRollback() {
    warmUp();
    Duration oneWayDelay = Duration.ofMillis(10);
    hold(1, BOB, TTL);
    quorum.member(2).is(slow(oneWayDelay, oneWayDelay, quorum.time));
    quorum.member(3).is(down());
    Result<Grant> result = quorum.acquire(store, ALICE);

    quorum.advanceTime(oneWayDelay.multipliedBy(4).minusMillis(1));
    assertThat(result.isPending()).isTrue();
    quorum.advanceTime(Duration.ofMillis(1));

    assertThat(busy(result)).isPresent();
    assertThat(quorum.membersHolding(ALICE)).isEmpty();
  }

  @Test
  void rollbackDoesNotUndoOverlappingAttemptOfSameToken() {
    warmUp();
    hold(1, BOB, TTL);
    quorum.member(3).is(silent());
    Result<Grant> unsuccessful = quorum.acquire(store, ALICE);
    quorum.member(1).memory().forceRelease("a").block();
    quorum.member(3).recover();
    Result<Grant> next = quorum.acquire(store, ALICE);
    assertThat(unsuccessful.isPending()).isTrue();

    quorum.advanceTime(SECOND);

    assertThat(busy(unsuccessful)).isPresent();
    assertThat(isGranted(next)).isTrue();
    assertThat(quorum.membersHolding(ALICE)).containsExactly(1, 2);
    assertThat(VirtualQuorum.activeEntries(store)).isZero();
  }

  @Test
  void rollbackFreesTheRemainingKeysAfterOneWasForceReleased() {
    warmUp();
    hold(1, BOB, TTL);
    quorum.member(3).is(silent());
    Result<Grant> attempt =
        quorum.run(
            store.acquire(
                new AcquireRequest(LockKeys.of(List.of("a", "b")), ALICE, "", TTL, false)));
    assertThat(quorum.member(2).memory().forceRelease("b").block()).isTrue();

    quorum.advanceTime(SECOND);
    assertThat(busy(attempt)).isPresent();
    assertThat(quorum.membersHolding(ALICE)).isEmpty();
  }

  @Test
  void cancelledUnsuccessfulAttemptLeavesNoKeys() {
    warmUp();
    hold(1, BOB, TTL);
    quorum.member(3).is(silent());
    store
        .acquire(new AcquireRequest(A, ALICE, "", TTL, false))
        .subscribe(any -> {}, e -> {})
        .dispose();
    assertThat(quorum.membersHolding(ALICE)).containsExactly(2);

    quorum.advanceTime(SECOND);

    assertThat(quorum.membersHolding(ALICE)).isEmpty();
    assertThat(VirtualQuorum.activeEntries(store)).isZero();
  }

  @Test
  void attemptSkipsMemberWithPendingReleaseOfSameToken() {
    warmUp();
    quorum.member(1).is(down());
    quorum.member(3).is(dropsReplies());
    quorum.runForOneSecond(store.acquire(new AcquireRequest(A, ALICE, "", TTL, false))).failure();
    quorum.member(1).recover();

    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();
    assertThat(quorum.member(3).count("acquire")).isEqualTo(2);
  }

  @Test
  void attemptSkipsMemberWhileReleaseOfSameTokenIsInDoubt() {
    warmUp();
    hold(2, BOB, TTL);
    hold(3, BOB, TTL);
    TestMember first = quorum.member(1);
    first.is(releasedLate(first, Duration.ofMillis(1_500)));
    assertThat(
            busy(
                quorum.runForOneSecond(
                    store.acquire(new AcquireRequest(A, ALICE, "", TTL, false)))))
        .isPresent();
    assertThat(quorum.membersHolding(ALICE)).as("released by the second try").isEmpty();
    quorum.member(2).memory().forceRelease("a").block();
    quorum.member(3).is(down());

    Result<Grant> next = quorum.acquire(store, ALICE);
    quorum.advanceTime(SECOND.multipliedBy(2));

    assertThat(next.failure().isTransient()).isTrue();
    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();
    quorum.advanceTime(SECOND);
    assertThat(quorum.membersHolding(ALICE)).containsExactly(1, 2);
  }

  /** The first release fails with a broken connection but takes effect after the delay. */
  private TestMember.Behavior releasedLate(TestMember member, Duration delay) {
    long before = member.count("release");
    return new TestMember.Behavior() {
      @Override
      public <T> Mono<T> apply(Mono<T> call) {
        String name = member.calls().get(member.calls().size() - 1);
        if (!name.equals("release") || member.count(name) != before + 1) {
          return call;
        }
        call.delaySubscription(delay, quorum.time).subscribe();
        return fails(Reason.UNKNOWN_OUTCOME, true).apply(call);
      }
    };
  }

  @Test
  void repeatedReleaseDoesNotFreeGrantOfAttemptQueuedBehindIt() {
    warmUp();
    hold(2, BOB, TTL);
    hold(3, BOB, TTL);
    quorum.member(1).is(acquiredInDoubtReleasedSlowly(quorum.member(1)));
    assertThat(busy(quorum.acquire(store, ALICE))).isPresent();
    quorum.member(2).memory().forceRelease("a").block();
    quorum.member(3).is(down());

    Result<Grant> next = quorum.acquire(store, ALICE);
    assertThat(next.isPending()).as("waits behind the release").isTrue();
    quorum.member(1).recover();
    quorum.advanceTime(Duration.ofMillis(300));
    assertThat(isGranted(next)).isTrue();
    quorum.advanceTime(TTL.dividedBy(2).plus(SECOND));

    assertThat(quorum.membersHolding(ALICE)).containsExactly(1, 2);
  }

  @Test
  void failedAttemptKeepsKeysOfEarlierGrantOfSameToken() {
    warmUp();
    quorum.member(1).is(replyLost());
    quorum.member(3).is(down());
    assertThat(quorum.acquire(store, ALICE).failure().isTransient()).isTrue();
    quorum.member(1).recover();
    quorum.advanceTime(Duration.ofSeconds(3));
    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();
    quorum.member(2).is(down());

    assertThat(quorum.acquire(store, ALICE).failure().isTransient()).isTrue();

    assertThat(quorum.membersHolding(ALICE)).containsExactly(1, 2);
  }

  @Test
  void failedAttemptKeepsHeldKeysWhileReplyIsOutstanding() {
    warmUp();
    LockKeys both = LockKeys.of(List.of("a", "b"));
    hold(1, BOB, TTL);
    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();
    quorum
        .member(3)
        .memory()
        .acquire(new AcquireRequest(VirtualQuorum.B, BOB, "", TTL, false))
        .block();
    quorum.member(2).is(slow(Duration.ofMillis(5), Duration.ZERO, quorum.time));

    assertThat(busy(quorum.run(store.acquire(new AcquireRequest(both, ALICE, "", TTL, false)))))
        .isPresent();
    quorum.advanceTime(SECOND);

    assertThat(quorum.membersHolding(ALICE)).containsExactly(2, 3);
  }

  @Test
  void attemptEndsAsBusyAndRollsBackDespiteSilentMember() {
    warmUp();
    hold(2, BOB, TTL);
    quorum.member(3).is(silent());

    Result<Grant> result = quorum.acquire(store, ALICE);
    quorum.advanceTime(SECOND.plusMillis(10));

    assertThat(busy(result)).isPresent();
    assertThat(quorum.member(1).isFree(A)).isTrue();
  }

  @Test
  void releaseAfterInDoubtAcquireIsRepeatedAfterSecondFailedAttempt() {
    warmUp();
    hold(2, BOB, TTL);
    hold(3, BOB, TTL);
    quorum.member(1).is(acquiredLate(SECOND.multipliedBy(3)));
    assertThat(busy(quorum.acquire(store, ALICE))).isPresent();
    quorum.member(1).recover();
    hold(1, BOB, SECOND.dividedBy(2));
    assertThat(busy(quorum.acquire(store, ALICE))).isPresent();

    quorum.advanceTime(SECOND.multipliedBy(4));
    assertThat(quorum.membersHolding(ALICE)).containsExactly(1);
    quorum.advanceTime(SECOND.multipliedBy(2));
    assertThat(quorum.membersHolding(ALICE)).isEmpty();
  }

  /** An acquisition fails with a broken connection but takes effect after the delay. */
  private TestMember.Behavior acquiredLate(Duration delay) {
    return new TestMember.Behavior() {
      @Override
      public <T> Mono<T> apply(Mono<T> call) {
        if (!quorum.member(1).calls().get(quorum.member(1).calls().size() - 1).equals("acquire")) {
          return call;
        }
        call.delaySubscription(delay, quorum.time).subscribe();
        return fails(Reason.UNKNOWN_OUTCOME, true).apply(call);
      }
    };
  }

  private TestMember.Behavior acquiredInDoubtReleasedSlowly(TestMember member) {
    return new TestMember.Behavior() {
      @Override
      public <T> Mono<T> apply(Mono<T> call) {
        String name = member.calls().get(member.calls().size() - 1);
        return name.equals("acquire")
            ? replyLost().apply(call)
            : slow(Duration.ZERO, Duration.ofMillis(300), quorum.time).apply(call);
      }
    };
  }

  @Test
  void acquireNeedsMajorityWithoutOtherHolder() {
    hold(1, BOB, TTL);
    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();
    assertThat(quorum.run(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO))).value())
        .isTrue();

    hold(2, BOB, TTL);
    assertThat(busy(quorum.acquire(store, ALICE))).isPresent();
    assertThat(quorum.membersHolding(ALICE)).isEmpty();
  }

  @Test
  void grantIsRejectedIfVotingUsedUpTtl() {
    warmUp();
    Duration ttl = Duration.ofMillis(300);
    quorum.member(1).is(down());
    quorum.member(2).is(slow(Duration.ZERO, Duration.ofMillis(295), quorum.time));

    StoreFailure failure =
        quorum
            .runForOneSecond(store.acquire(new AcquireRequest(A, ALICE, "", ttl, false)))
            .failure();

    assertThat(failure.isTransient()).isTrue();
    assertThat(failure).hasMessageContaining("ttl");
    assertThat(quorum.freeMembers()).containsExactly(1, 2, 3);
  }

  @Test
  void busyReportsTimeUntilMajorityIsFree() {
    hold(1, BOB, Duration.ofSeconds(5));
    hold(2, BOB, Duration.ofSeconds(7));
    assertThat(
            busy(
                quorum.runForOneSecond(
                    store.acquire(new AcquireRequest(A, ALICE, "", TTL, false)))))
        .contains(Duration.ofSeconds(5));
  }

  @Test
  void attemptWithFirstMemberPersistsAndWinsSplitVote() {
    QuorumLockStore other = quorum.store();
    hold(2, BOB, TTL);
    hold(3, BOB, TTL);
    Result<Grant> mine = quorum.run(store.acquire(new AcquireRequest(A, ALICE, "", TTL, false)));
    assertThat(mine.isPending()).isTrue();

    // The attempt that got the other members gives up.
    quorum.member(2).memory().release(new ReleaseRequest(A, BOB, Duration.ZERO)).block();
    quorum.member(3).memory().release(new ReleaseRequest(A, BOB, Duration.ZERO)).block();
    quorum.advanceTime(Duration.ofMillis(1));

    assertThat(isGranted(mine)).isTrue();
    assertThat(((Grant.Granted) mine.value()).fresh()).isTrue();
    assertThat(busy(quorum.acquire(other, BOB))).isPresent();
  }

  /** Otherwise all competing attempts would give up in every round. */
  @Test
  void splitVoteAttemptPersistsIfFirstMemberHasNoVote() {
    warmUp();
    quorum.member(1).restartEmpty();
    hold(2, BOB, TTL);
    Result<Grant> mine = quorum.acquire(store, ALICE);
    assertThat(mine.isPending()).isTrue();

    quorum.member(2).memory().release(new ReleaseRequest(A, BOB, Duration.ZERO)).block();
    quorum.advanceTime(Duration.ofMillis(1));

    assertThat(isGranted(mine)).isTrue();
  }

  @Test
  void attemptWithoutFirstMemberGivesUpImmediately() {
    hold(1, BOB, TTL);
    hold(2, BOB, TTL);

    assertThat(busy(quorum.acquire(store, ALICE))).isPresent();
    assertThat(quorum.member(3).isFree(A)).isTrue();
  }

  @Test
  void missedReleaseIsRepeatedUntilMemberRecovers() {
    quorum.acquire(store, ALICE);
    quorum.member(3).is(down());
    assertThat(quorum.run(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO))).value())
        .isTrue();
    assertThat(quorum.membersHolding(ALICE)).containsExactly(3);

    quorum.advanceTime(SECOND);
    quorum.member(3).recover();
    quorum.advanceTime(SECOND);

    assertThat(quorum.membersHolding(ALICE)).isEmpty();
    assertThat(VirtualQuorum.unconfirmedReleases(store)).isZero();
  }

  @Test
  void releaseWithoutMajorityIsRepeatedUntilMembersRecover() {
    quorum.acquire(store, ALICE);
    quorum.member(2).is(down());
    quorum.member(3).is(down());
    quorum.run(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO))).failure();
    assertThat(quorum.membersHolding(ALICE)).containsExactly(2, 3);

    quorum.member(2).recover();
    quorum.member(3).recover();
    quorum.advanceTime(SECOND);

    assertThat(quorum.membersHolding(ALICE)).isEmpty();
  }

  @Test
  void repeatedReleasesStopWhenTtlExpires() {
    QuorumLockStore store = quorum.store(Duration.ofMinutes(2), builder -> builder);
    quorum.acquire(store, ALICE);
    quorum.member(3).is(down());
    quorum.run(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO)));

    quorum.advanceTime(Duration.ofSeconds(119));
    assertThat(VirtualQuorum.unconfirmedReleases(store)).isEqualTo(1);
    quorum.advanceTime(Duration.ofSeconds(2));
    assertThat(VirtualQuorum.unconfirmedReleases(store)).isZero();

    long releases = quorum.member(3).count("release");
    quorum.advanceTime(Duration.ofMinutes(10));
    assertThat(quorum.member(3).count("release")).isEqualTo(releases);
  }

  @Test
  void failingMemberIsProbedWithOneOfManyPendingReleases() {
    for (int i = 0; i < 100; i++) {
      quorum.run(
          store.acquire(new AcquireRequest(A, "Crowd-Crowd-Crowd-C" + (100 + i), "", TTL, false)));
      quorum.member(3).is(down());
      quorum.run(
          store.release(new ReleaseRequest(A, "Crowd-Crowd-Crowd-C" + (100 + i), Duration.ZERO)));
      quorum.member(3).recover();
      quorum.member(3).memory().forceRelease("a").block();
      quorum.member(3).is(down());
    }
    assertThat(VirtualQuorum.unconfirmedReleases(store)).isEqualTo(100);
    long before = quorum.member(3).count("release");

    quorum.advanceTime(SECOND.multipliedBy(5));

    assertThat(quorum.member(3).count("release") - before).isLessThan(15);
    quorum.member(3).recover();
    quorum.advanceTime(SECOND.multipliedBy(2));
    assertThat(VirtualQuorum.unconfirmedReleases(store)).isZero();
  }

  @Test
  void undecidedReleaseSucceedsWhenMajorityRecovers() {
    ReactiveLocker locker =
        ReactiveLocker.builder(store).timer(quorum.time).publishOn(Schedulers.immediate()).build();
    Lock lock = quorum.run(locker.acquire("a", LockOptions.of(TTL))).value();
    String token = lock.token();
    quorum.member(2).is(down());
    quorum.member(3).is(fails(Reason.PERMISSION, false));
    Result<Boolean> release = quorum.run(lock.release());
    assertThat(quorum.membersHolding(token)).containsExactly(2, 3);

    quorum.member(2).recover();
    quorum.advanceTime(SECOND);

    assertThat(release.value()).isTrue();
    assertThat(quorum.membersHolding(token)).containsExactly(3);
  }

  @Test
  void grantArrivingAfterReleaseIsReleased() {
    warmUp();
    quorum.member(3).is(slow(SECOND, SECOND, quorum.time));
    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();
    assertThat(quorum.run(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO))).value())
        .isTrue();

    quorum.advanceTime(SECOND.plusMillis(1));
    assertThat(quorum.membersHolding(ALICE)).containsExactly(3);
    quorum.advanceTime(SECOND.multipliedBy(3));

    assertThat(quorum.freeMembers()).containsExactly(1, 2, 3);
    assertThat(VirtualQuorum.unconfirmedReleases(store)).isZero();
    assertThat(store.leases.size()).isZero();
  }

  @Test
  void inDoubtAcquireTakingEffectAfterReleaseIsReleasedAgain() {
    warmUp();
    quorum.member(1).is(down());
    quorum.member(3).is(fails(Reason.UNKNOWN_OUTCOME, true));
    quorum.acquire(store, ALICE).failure();
    quorum.member(3).recover();
    quorum.advanceTime(SECOND.dividedBy(10));
    hold(3, ALICE, TTL);

    quorum.advanceTime(SECOND.multipliedBy(2));

    assertThat(quorum.membersHolding(ALICE)).isEmpty();
    quorum.advanceTime(TTL);
    assertThat(store.leases.size()).isZero();
  }

  @Test
  void callQueuedBeyondTimeoutIsNeverSent() {
    quorum.acquire(store, ALICE);
    quorum.member(3).is(slow(SECOND, SECOND, quorum.time));
    quorum.run(store.extend(new ExtendRequest(A, ALICE, TTL)));
    quorum.run(store.extend(new ExtendRequest(A, ALICE, TTL)));
    quorum.run(store.extend(new ExtendRequest(A, ALICE, TTL.dividedBy(2))));

    quorum.advanceTime(SECOND.multipliedBy(5));

    assertThat(quorum.member(3).count("extend")).isEqualTo(1);
  }

  @Test
  void queuedAcquireIsNotSentAfterRelease() {
    warmUp();
    Duration oneWayDelay = SECOND.dividedBy(10);
    quorum.member(3).is(slow(oneWayDelay, oneWayDelay, quorum.time));
    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();
    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();
    assertThat(quorum.run(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO))).value())
        .isTrue();

    quorum.advanceTime(SECOND);

    assertThat(quorum.member(3).count("acquire")).isEqualTo(2);
    assertThat(quorum.freeMembers()).containsExactly(1, 2, 3);
  }

  @Test
  void repairDoesNotRestoreKeyThatWasReleasedMeanwhile() {
    warmUp();
    quorum.acquire(store, ALICE);
    quorum.member(3).memory().forceRelease("a").block();
    Duration oneWayDelay = SECOND.dividedBy(10);
    quorum.member(1).is(slow(oneWayDelay, oneWayDelay, quorum.time));
    quorum.member(2).is(slow(oneWayDelay, oneWayDelay, quorum.time));
    Result<Boolean> extended = quorum.run(store.extend(new ExtendRequest(A, ALICE, TTL)));
    quorum.advanceTime(
        oneWayDelay.multipliedBy(
            3)); // By now the repair has queried a member for the value to restore.
    assertThat(extended.value()).isTrue();
    quorum.member(1).recover();
    quorum.member(2).recover();

    assertThat(quorum.run(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO))).value())
        .isTrue();
    quorum.advanceTime(SECOND.dividedBy(2));

    assertThat(quorum.membersHolding(ALICE)).isEmpty();
  }

  @Test
  void releaseReturnsFalseIfOnlyMinorityHasKey() {
    quorum.acquire(store, ALICE);
    quorum.member(1).memory().forceRelease("a").block();
    quorum.member(2).memory().forceRelease("a").block();

    assertThat(quorum.run(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO))).value())
        .isFalse();
    assertThat(quorum.freeMembers()).containsExactly(1, 2, 3);
  }

  @Test
  void remainingIsTimeForWhichMajorityHoldsKeys() {
    hold(1, ALICE, Duration.ofSeconds(3));
    hold(2, ALICE, Duration.ofSeconds(5));
    hold(3, BOB, Duration.ofSeconds(5));

    assertThat(quorum.run(store.remaining(A, ALICE)).value()).isEqualTo(Duration.ofSeconds(3));
    assertThat(quorum.run(store.remaining(A, BOB)).value()).isZero();
  }

  @Test
  void minorityKeyIsInspectedAsFreeAndCanBeForceReleased() {
    hold(2, BOB, TTL);

    assertThat(quorum.run(store.inspect("a")).values).isEmpty();
    assertThat(quorum.run(store.forceRelease("a")).value()).isTrue();
    assertThat(quorum.freeMembers()).containsExactly(1, 2, 3);
  }

  @Test
  void fiveMembersTolerateTwoFailuresButNotThree() {
    VirtualQuorum five = new VirtualQuorum(5);
    QuorumLockStore store = five.store();
    five.member(1).is(down());
    five.member(4).is(down());
    assertThat(isGranted(five.acquire(store, ALICE))).isTrue();

    five.member(2).is(down());
    assertThat(five.run(store.extend(new ExtendRequest(A, ALICE, TTL))).failure())
        .hasMessageContaining("2 of 5")
        .hasMessageContaining("3 are needed");
  }

  private static TestMember.Behavior unknownReply() {
    return new TestMember.Behavior() {
      @Override
      public <T> Mono<T> apply(Mono<T> call) {
        return Mono.error(new StoreFailure(Reason.SERVER_STATE, false, "ERR odd", null).halfDone());
      }
    };
  }

  @Test
  void releaseIsRepeatedAfterUnknownReplyOfOneMember() {
    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();
    quorum.member(2).is(unknownReply());

    assertThat(quorum.run(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO))).value())
        .isTrue();
    quorum.member(2).recover();
    quorum.advanceTime(SECOND.multipliedBy(2));

    assertThat(quorum.freeMembers()).containsExactly(1, 2, 3);
  }

  @Test
  void releaseIsNotRepeatedAfterDefiniteRejection() {
    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();
    quorum.member(2).is(TestMember.fails(Reason.SERVER_STATE, false));

    assertThat(quorum.run(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO))).value())
        .isTrue();
    quorum.advanceTime(SECOND.multipliedBy(2));

    assertThat(quorum.member(2).count("release")).isOne();
  }

  @Test
  void waiterRepeatsUnknownReplyOfMajorityForLimitedTime() {
    ReactiveLocker locker =
        ReactiveLocker.builder(store).timer(quorum.time).publishOn(quorum.time).build();
    LockOptions patient = LockOptions.of(TTL).waitAtMost(Duration.ofHours(1));
    quorum.members.forEach(member -> member.is(unknownReply()));

    var failed = quorum.run(locker.acquire("a", patient));
    quorum.advanceTime(SECOND.multipliedBy(5));
    var served = quorum.run(locker.acquire("b", patient));
    quorum.members.forEach(TestMember::recover);
    quorum.advanceTime(SECOND.multipliedBy(2));

    assertThat(failed.error).hasMessageContaining("ERR odd");
    assertThat(served.value().isValid()).isTrue();
  }
}
