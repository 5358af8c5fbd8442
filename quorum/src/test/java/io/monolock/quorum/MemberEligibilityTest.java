// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static io.monolock.quorum.TestMember.down;
import static io.monolock.quorum.VirtualQuorum.A;
import static io.monolock.quorum.VirtualQuorum.ALICE;
import static io.monolock.quorum.VirtualQuorum.BOB;
import static io.monolock.quorum.VirtualQuorum.TTL;
import static io.monolock.quorum.VirtualQuorum.busy;
import static io.monolock.quorum.VirtualQuorum.isGranted;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.StoreProblem.Reason;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** Which members may help to grant a lock. */
class MemberEligibilityTest {

  private static final Duration HOUR = Duration.ofHours(1);

  /** How long a member must go without data loss: the largest TTL, plus 2% for clock drift. */
  private static final Duration VOTING_DELAY = TTL.plus(TTL.dividedBy(50));

  private final VirtualQuorum quorum = new VirtualQuorum();
  private final QuorumLockStore store = quorum.store();

  private void restartAllEmpty() {
    quorum.members.forEach(TestMember::restartEmpty);
  }

  /** Alice holds the key on members 1 and 2, and then member 2 loses its data. */
  private void acquireAndLoseOnSecondMember() {
    quorum.member(3).is(down());
    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();
    quorum.member(3).recover();
    quorum.member(2).restartEmpty();
  }

  @Test
  void newQuorumWaitsForLargestTtl() {
    restartAllEmpty();

    assertThat(quorum.acquire(store, ALICE).failure())
        .hasMessage(
            "only 0 of 3 members may vote within the next 10200 ms, 2 are needed: member 1 is new"
                + " or may have lost data (restart, flush, failover or first replica) and can vote"
                + " in 10200 ms; for a new quorum, call declareNew() once");
    quorum.advanceTime(VOTING_DELAY.minusMillis(1));
    assertThat(quorum.acquire(store, ALICE).failure()).hasMessageContaining("can vote in 1 ms");
    quorum.advanceTime(Duration.ofMillis(1));

    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();
  }

  @Test
  void declaredNewQuorumIsUsableImmediatelyByAllProcesses() {
    restartAllEmpty();

    quorum.run(store.declareNew());

    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();
    assertThat(
            isGranted(
                quorum.run(
                    quorum
                        .store()
                        .acquire(new AcquireRequest(VirtualQuorum.B, BOB, "", TTL, false)))))
        .isTrue();
  }

  @Test
  void declareNewFailsUnlessAllMembersConfirm() {
    restartAllEmpty();
    quorum.member(3).is(down());

    assertThat(quorum.run(store.declareNew()).failure()).hasMessageContaining("UNAVAILABLE");
  }

  @Test
  void memberRestartedEmptyHasNoVote() {
    quorum.acquire(store, BOB);
    quorum.run(store.release(new ReleaseRequest(A, BOB, Duration.ZERO)));
    acquireAndLoseOnSecondMember();

    assertThat(busy(quorum.acquire(store, BOB))).isPresent();
    assertThat(quorum.membersHolding(BOB)).isEmpty();
    assertThat(quorum.membersHolding(ALICE)).containsExactly(1);
  }

  @Test
  void newStoreAlsoDeniesVoteToRestartedMember() {
    acquireAndLoseOnSecondMember();

    assertThat(busy(quorum.acquire(quorum.store(), BOB))).isPresent();
  }

  @Test
  void memberVotesAgainAfterLargestTtl() {
    quorum.acquire(store, BOB);
    quorum.run(store.release(new ReleaseRequest(A, BOB, Duration.ZERO)));
    quorum.member(2).restartEmpty();
    quorum.member(3).is(down());

    assertThat(quorum.acquire(store, ALICE).failure())
        .hasMessageContaining("only 1 of 3 members may vote within the next 10200 ms, 2 are needed")
        .satisfies(
            failure -> {
              assertThat(failure.isTransient()).isTrue();
              assertThat(failure.getSuppressed()).hasSize(1);
            });
    quorum.advanceTime(VOTING_DELAY.minusMillis(1));
    assertThat(quorum.acquire(store, ALICE).failure().isTransient()).isTrue();
    quorum.advanceTime(Duration.ofMillis(1));

    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();
    assertThat(quorum.membersHolding(ALICE)).containsExactly(1, 2);
  }

  @Test
  void memberWithoutVoteStillReceivesKeys() {
    quorum.acquire(store, BOB);
    quorum.run(store.release(new ReleaseRequest(A, BOB, Duration.ZERO)));
    quorum.member(2).restartEmpty();

    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();

    assertThat(quorum.membersHolding(ALICE)).containsExactly(1, 2, 3);
  }

  @Test
  void votingDelayIsLargestTtlEvenForShortLocks() {
    QuorumLockStore store = quorum.store(HOUR, builder -> builder);
    quorum.member(2).restartEmpty();
    quorum.member(3).is(down());

    quorum.advanceTime(TTL.multipliedBy(2));

    assertThat(quorum.acquire(store, ALICE).failure())
        .hasMessageContaining("1 of 3 members may vote within the next");
  }

  @Test
  void ttlAboveLargestTtlIsMisuse() {
    Duration longer = TTL.plusMillis(1);

    assertThat(quorum.run(store.acquire(new AcquireRequest(A, ALICE, "", longer, false))).failure())
        .hasMessageContaining(
            "ttl must be at most the largestTtl of the quorum, PT10S, was PT10.001S")
        .satisfies(failure -> assertThat(failure.reason()).isEqualTo(Reason.MISUSE));
    assertThat(quorum.run(store.extend(new ExtendRequest(A, ALICE, longer))).failure().reason())
        .isEqualTo(Reason.MISUSE);
    assertThat(quorum.run(store.release(new ReleaseRequest(A, ALICE, longer))).failure().reason())
        .isEqualTo(Reason.MISUSE);
    assertThat(quorum.member(1).calls()).isEmpty();
  }

  @Test
  void ttlAboveLargestTtlIsRejectedAtAssembly() {
    store.check(A, TTL, false);

    assertThatIllegalArgumentException()
        .isThrownBy(() -> store.check(A, TTL.plusMillis(1), false))
        .withMessage(
            "ttl and holdAtLeast must be at most the largestTtl of the quorum, PT10S,"
                + " was PT10.001S");
  }

  /** Shows what the voting delay prevents: without it, there are two holders. */
  @Test
  void restartedMembersVoteAtOnceAllowsSecondHolder() {
    acquireAndLoseOnSecondMember();
    QuorumLockStore other = quorum.store(TTL, builder -> builder.restartedMembersVoteAtOnce(true));

    assertThat(isGranted(quorum.acquire(other, BOB))).isTrue();
  }

  @Test
  void acquireFailsIfOnlyOneNewMemberReplies() {
    quorum.member(1).is(down());
    quorum.member(2).is(down());
    quorum.member(3).restartEmpty();

    assertThat(quorum.acquire(store, ALICE).failure())
        .hasMessageContaining("only 1 of 3 members answered, 2 are needed");
  }

  @Test
  void simultaneouslyRestartedMajorityIsNotNewQuorum() {
    quorum.member(1).is(down());
    quorum.member(2).restartEmpty();
    quorum.member(3).restartEmpty();

    assertThat(quorum.acquire(store, ALICE).failure())
        .hasMessageContaining("0 of 3 members may vote within the next");
  }

  @Test
  void twoMembersOnSameServerAreMisuse() {
    quorum.member(1).reportServer("redis");
    quorum.member(3).reportServer("redis");

    for (int i = 0; i < 2; i++) {
      assertThat(quorum.acquire(store, ALICE).failure())
          .hasMessageContaining("independent")
          .satisfies(
              failure -> {
                assertThat(failure.reason()).isEqualTo(Reason.MISUSE);
                assertThat(failure.isTransient()).isFalse();
              });
    }
    assertThat(quorum.freeMembers()).containsExactly(1, 2, 3);
  }

  @Test
  void twoMembersOnSameServerAreMisuseOnceBothReply() {
    quorum.member(1).reportServer("redis");
    quorum.member(2).reportServer("redis");
    quorum.member(2).is(down());
    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();
    assertThat(quorum.run(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO))).value())
        .isTrue();
    quorum.member(2).recover();
    quorum.advanceTime(Duration.ofSeconds(1));

    assertThat(quorum.acquire(store, ALICE).failure().reason()).isEqualTo(Reason.MISUSE);
    assertThat(quorum.acquire(store, BOB).failure().reason()).isEqualTo(Reason.MISUSE);
  }
}
