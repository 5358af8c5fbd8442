// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static io.monolock.quorum.TestMember.down;
import static io.monolock.quorum.VirtualQuorum.A;
import static io.monolock.quorum.VirtualQuorum.ALICE;
import static io.monolock.quorum.VirtualQuorum.B;
import static io.monolock.quorum.VirtualQuorum.BOB;
import static io.monolock.quorum.VirtualQuorum.TTL;
import static io.monolock.quorum.VirtualQuorum.busy;
import static java.time.Duration.ofHours;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.quorum.VirtualQuorum.Result;
import io.monolock.store.Grant;
import io.monolock.store.StoreProblem.Reason;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** While too few members may vote, no lock can be granted, so a refusal does not mean "busy". */
class TooFewVotersTest {

  private final VirtualQuorum quorum = new VirtualQuorum();
  private final QuorumLockStore store = quorum.store();

  /** Restarts members, and lets the store learn that from their grants. */
  private void restart(Integer... members) {
    Stream.of(members).forEach(number -> quorum.member(number).restartEmpty());
    quorum.runForOneSecond(store.acquire(B, ALICE, "", TTL, false));
  }

  private void contenderHasFirst(int members) {
    quorum
        .members
        .subList(0, members)
        .forEach(member -> quorum.run(member.memory().acquire(A, BOB, "", ofHours(1), false)));
  }

  private Result<Grant> attempt() {
    return quorum.runForOneSecond(store.acquire(A, ALICE, "", TTL, false));
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3})
  void refusalsAreAStoreError(int refusals) {
    restart(2, 3);
    contenderHasFirst(refusals);

    assertThat(attempt().failure()).hasMessageContaining("1 of 3 members may vote");
  }

  @Test
  void memberThatIsDownDoesNotCountAsVoter() {
    restart(2);
    quorum.member(3).is(down());
    contenderHasFirst(1);

    assertThat(attempt().failure().isTransient()).isTrue();
  }

  @Test
  void wokenWaiterGetsAStoreError() {
    restart(2, 3);
    contenderHasFirst(1);
    quorum.run(store.wakeUps(A).then());
    quorum.member(1).wake(A);

    assertThat(attempt().failure().reason()).isEqualTo(Reason.SERVER_STATE);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void keyIsBusyOnceTheMembersMayVote(boolean declaresNew) {
    restart(2, 3);
    contenderHasFirst(3);
    assertThat(attempt().failure().reason()).isEqualTo(Reason.SERVER_STATE);

    if (declaresNew) {
      quorum.run(store.declareNew());
    } else {
      quorum.advanceTime(TTL);
    }

    assertThat(busy(attempt())).isPresent();
  }
}
