// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static io.monolock.quorum.TestMember.down;
import static io.monolock.quorum.TestMember.replyLost;
import static io.monolock.quorum.TestMember.slow;
import static io.monolock.quorum.VirtualQuorum.A;
import static io.monolock.quorum.VirtualQuorum.ALICE;
import static io.monolock.quorum.VirtualQuorum.BOB;
import static io.monolock.quorum.VirtualQuorum.TTL;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.quorum.VirtualQuorum.Result;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.LockKeys;
import io.monolock.store.ReleaseRequest;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Extending a lock that some members have lost. */
class QuorumExtensionTest {

  private final VirtualQuorum quorum = new VirtualQuorum();
  private final QuorumLockStore store = quorum.store();

  @BeforeEach
  void hold() {
    assertThat(
            quorum.run(store.acquire(new AcquireRequest(A, ALICE, "Alice's", TTL, false))).value())
        .isNotNull();
  }

  private Result<Boolean> extend() {
    return quorum.run(store.extend(new ExtendRequest(A, ALICE, TTL)));
  }

  @Test
  void extendRestoresKeysOnMembersThatRestartEmptyInTurn() {
    quorum.member(1).restartEmpty();
    assertThat(extend().value()).isTrue();
    assertThat(quorum.membersHolding(ALICE)).containsExactly(1, 2, 3);
    assertThat(quorum.member(1).memory().inspect("a").block().metadata()).contains("Alice's");

    quorum.member(2).restartEmpty();
    assertThat(extend().value()).isTrue();
    quorum.member(3).restartEmpty();
    assertThat(extend().value()).isTrue();

    assertThat(quorum.membersHolding(ALICE)).containsExactly(1, 2, 3);
    assertThat(VirtualQuorum.activeEntries(store)).isZero();
  }

  @Test
  void extendRestoresKeysOnMemberThatWasDown() {
    quorum.run(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO)));
    quorum.member(2).is(down());
    hold();

    quorum.member(2).recover();
    assertThat(extend().value()).isTrue();

    assertThat(quorum.membersHolding(ALICE)).containsExactly(1, 2, 3);
  }

  @Test
  void extendDoesNotTakeKeysOfOtherHolder() {
    quorum.member(1).memory().forceRelease("a").block();
    quorum.member(1).memory().acquire(new AcquireRequest(A, BOB, "", TTL, false)).block();

    assertThat(extend().value()).isTrue();

    assertThat(quorum.membersHolding(BOB)).containsExactly(1);
  }

  @Test
  void nothingIsRestoredWithoutMajority() {
    quorum.member(1).restartEmpty();
    quorum.member(2).restartEmpty();

    assertThat(extend().value()).isFalse();

    assertThat(quorum.membersHolding(ALICE)).containsExactly(3);
  }

  @Test
  void temporarilyUnreachableMajorityIsTransientError() {
    quorum.member(1).restartEmpty();
    quorum.member(2).is(down());
    assertThat(extend().failure().isTransient()).isTrue();
    assertThat(quorum.membersHolding(ALICE)).containsExactly(2, 3);

    quorum.member(2).recover();
    assertThat(extend().value()).isTrue();
    assertThat(quorum.membersHolding(ALICE)).containsExactly(1, 2, 3);
  }

  @Test
  void releaseCancelsRestoreThatHasNotStarted() {
    Duration late = Duration.ofMillis(100);
    quorum.member(1).restartEmpty();
    quorum.member(1).is(slow(late, Duration.ZERO, quorum.time));
    assertThat(extend().value()).isTrue();
    quorum.member(1).recover();
    assertThat(quorum.run(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO))).value())
        .isTrue();

    quorum.advanceTime(late);

    assertThat(quorum.membersHolding(ALICE)).isEmpty();
    assertThat(quorum.member(1).count("acquire")).isEqualTo(1);
    assertThat(VirtualQuorum.activeEntries(store)).isZero();
  }

  @Test
  void restoreInFlightDuringReleaseIsReleased() {
    Duration late = Duration.ofMillis(100);
    quorum.member(1).restartEmpty();
    quorum.member(1).is(slow(late, Duration.ZERO, quorum.time));
    assertThat(extend().value()).isTrue();
    quorum.advanceTime(late);
    assertThat(quorum.member(1).count("acquire")).isEqualTo(2);
    quorum.member(1).recover();
    assertThat(quorum.run(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO))).value())
        .isTrue();
    assertThat(quorum.membersHolding(ALICE)).isEmpty();

    quorum.advanceTime(late);

    assertThat(quorum.membersHolding(ALICE)).isEmpty();
    assertThat(VirtualQuorum.unconfirmedReleases(store)).isZero();
    assertThat(VirtualQuorum.activeEntries(store)).isZero();
  }

  @Test
  void keyRestoredByPartialExtendIsReleasedWithAllKeys() {
    LockKeys both = LockKeys.of(List.of("a", "b"));
    quorum.run(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO)));
    assertThat(quorum.run(store.acquire(new AcquireRequest(both, ALICE, "", TTL, false))).value())
        .isNotNull();
    quorum.member(1).restartEmpty();
    assertThat(extend().value()).isTrue();
    assertThat(quorum.membersHolding(ALICE)).containsExactly(1, 2, 3);

    assertThat(quorum.run(store.release(new ReleaseRequest(both, ALICE, Duration.ZERO))).value())
        .isTrue();

    assertThat(quorum.membersHolding(ALICE)).isEmpty();
    assertThat(store.leases.size()).isZero();
  }

  @Test
  void extendWithLostRepliesIsTransientError() {
    quorum.member(1).is(replyLost());
    quorum.member(2).is(replyLost());

    assertThat(extend().failure().isTransient()).isTrue();

    assertThat(VirtualQuorum.activeEntries(store)).isZero();
  }
}
