// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static io.monolock.quorum.TestMember.down;
import static io.monolock.quorum.TestMember.slow;
import static io.monolock.quorum.VirtualQuorum.A;
import static io.monolock.quorum.VirtualQuorum.ALICE;
import static io.monolock.quorum.VirtualQuorum.BOB;
import static io.monolock.quorum.VirtualQuorum.TTL;
import static io.monolock.quorum.VirtualQuorum.isGranted;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.ReleaseRequest;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A lock that a bare majority has granted is restored on the other members after a second. */
class PartialGrantTest {

  private final VirtualQuorum quorum = new VirtualQuorum();
  private final QuorumLockStore store = quorum.store();

  private void acquire() {
    assertThat(
            isGranted(
                quorum.run(store.acquire(new AcquireRequest(A, ALICE, "Alice's", TTL, false)))))
        .isTrue();
  }

  private void acquireBesideContender(Duration contenderTtl) {
    quorum.member(3).memory().acquire(new AcquireRequest(A, BOB, "", contenderTtl, false)).block();
    acquire();
  }

  private List<String> callsInNextSeconds() {
    quorum.members.forEach(member -> member.calls().clear());
    quorum.advanceTime(ofSeconds(5));
    return quorum.members.stream().flatMap(member -> member.calls().stream()).toList();
  }

  @Test
  void lockThatMetContenderSurvivesRestartOfGrantingMember() {
    acquireBesideContender(ofMillis(300));
    quorum.advanceTime(ofSeconds(1));

    quorum.member(2).restartEmpty();

    assertThat(quorum.run(store.extend(new ExtendRequest(A, ALICE, TTL))).value()).isTrue();
  }

  @Test
  void memberThatMissedTheGrantGetsMetadataAndRemainingTtl() {
    quorum.member(3).is(down());
    acquire();
    quorum.member(3).recover();

    quorum.advanceTime(ofSeconds(1));

    assertThat(quorum.member(3).memory().inspect("a").block().metadata()).contains("Alice's");
    assertThat(quorum.members)
        .extracting(member -> member.memory().remaining(A, ALICE).block())
        .containsOnly(TTL.minusSeconds(1));
  }

  @Test
  void otherOwnerIsNotOverwritten() {
    acquireBesideContender(TTL);

    quorum.advanceTime(ofSeconds(5));

    assertThat(quorum.membersHolding(BOB)).containsExactly(3);
  }

  @Test
  void forceReleaseIsNotUndone() {
    acquireBesideContender(ofMillis(300));
    quorum.run(quorum.store().forceRelease("a"));

    quorum.advanceTime(ofSeconds(5));

    assertThat(quorum.freeMembers()).containsExactly(1, 2, 3);
  }

  @Test
  void minorityRestoresNothing() {
    acquireBesideContender(ofMillis(300));
    quorum.member(2).restartEmpty();

    quorum.advanceTime(ofSeconds(5));

    assertThat(quorum.membersHolding(ALICE)).containsExactly(1);
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 8})
  void shortLockSendsNoFurtherCommand(int keptSeconds) {
    acquireBesideContender(ofMillis(300));
    quorum.advanceTime(ofMillis(900));
    quorum.run(store.release(new ReleaseRequest(A, ALICE, ofSeconds(keptSeconds))));

    assertThat(callsInNextSeconds()).isEmpty();
  }

  @Test
  void lockThatAllMembersGrantedSendsNoFurtherCommand() {
    acquire();
    quorum.run(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO)));
    quorum.member(3).is(slow(ofMillis(10), ofMillis(10), quorum.time));
    acquire();

    assertThat(callsInNextSeconds()).isEmpty();
    assertThat(quorum.membersHolding(ALICE)).containsExactly(1, 2, 3);
  }

  @Test
  void closedStoreSendsNoFurtherCommand() {
    acquireBesideContender(ofMillis(300));
    quorum.run(store.close());

    assertThat(callsInNextSeconds()).isEmpty();
  }
}
