// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static io.monolock.quorum.VirtualQuorum.A;
import static io.monolock.quorum.VirtualQuorum.ALICE;
import static io.monolock.quorum.VirtualQuorum.BOB;
import static io.monolock.quorum.VirtualQuorum.TTL;
import static io.monolock.quorum.VirtualQuorum.busy;
import static io.monolock.quorum.VirtualQuorum.isGranted;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import reactor.core.Disposable;

/** A woken waiter sends its attempt to one member first, but never depends on that member. */
class ArbitrationTest {

  private static final Duration SOON = Duration.ofMillis(50);

  private final VirtualQuorum quorum = new VirtualQuorum();
  private final QuorumLockStore store = quorum.store();
  private final List<LockKeys> wakeUps = new ArrayList<>();
  private final Disposable waiter = store.wakeUps(A, null).subscribe(wakeUps::add);

  @BeforeEach
  void wakeWithAnotherOwnerOnTheFirstMember() {
    assertThat(
            isGranted(
                quorum.run(
                    store.acquire(new AcquireRequest(VirtualQuorum.B, BOB, "", TTL, false)))))
        .isTrue();
    quorum.member(1).memory().acquire(new AcquireRequest(A, BOB, "", TTL, false)).block();
    quorum.member(2).wake(A);
    quorum.advanceTime(SOON);
    wakeUps.clear();
    quorum.members.forEach(member -> member.calls().clear());
  }

  @Test
  void loserAtTheArbiterSendsNothingElse() {
    assertThat(busy(quorum.acquire(store, ALICE))).isPresent();
    assertThat(quorum.members).flatExtracting(TestMember::calls).containsExactly("acquire");
  }

  @Test
  void staleKeyOnTheArbiterDelaysAWaiterOnlyBriefly() {
    assertThat(busy(quorum.acquire(store, ALICE))).isPresent();
    quorum.advanceTime(SOON);

    assertThat(wakeUps).containsExactly(A);
    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();
  }

  @Test
  void memberWithStaleKeyIsSkippedAtNextWakeUp() {
    assertThat(busy(quorum.acquire(store, ALICE))).isPresent();
    quorum.advanceTime(SOON);
    quorum.member(2).wake(A);

    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();
  }

  @Test
  void extraWakeUpsStopWhileAMajorityHoldsTheKey() {
    quorum.member(2).memory().acquire(new AcquireRequest(A, BOB, "", TTL, false)).block();
    for (int attempt = 0; attempt < 5; attempt++) {
      assertThat(busy(quorum.acquire(store, ALICE))).isPresent();
      quorum.advanceTime(SOON);
    }
    assertThat(wakeUps).containsExactly(A, A);
  }

  @Test
  void unresponsiveArbiterIsNotAwaitedUntilItsTimeout() {
    quorum.member(1).is(TestMember.silent());
    VirtualQuorum.Result<Grant> attempt = quorum.acquire(store, ALICE);
    quorum.advanceTime(SOON);

    assertThat(isGranted(attempt)).isTrue();
  }

  @Test
  void grantOfTheArbiterIsRolledBackWithoutAMajority() {
    quorum.member(1).memory().forceRelease("a").block();
    quorum.member(2).is(TestMember.down());
    quorum.member(3).is(TestMember.down());

    assertThat(quorum.acquire(store, ALICE).failure().isTransient()).isTrue();
    assertThat(quorum.freeMembers()).containsExactly(1, 2, 3);
  }

  @Test
  void attemptWithoutWaitersIsSentToAllMembers() {
    waiter.dispose();
    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();
  }
}
