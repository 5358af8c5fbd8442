// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static io.monolock.quorum.TestMember.down;
import static io.monolock.quorum.TestMember.silent;
import static io.monolock.quorum.VirtualQuorum.A;
import static io.monolock.quorum.VirtualQuorum.ALICE;
import static io.monolock.quorum.VirtualQuorum.B;
import static io.monolock.quorum.VirtualQuorum.BOB;
import static io.monolock.quorum.VirtualQuorum.TTL;
import static io.monolock.quorum.VirtualQuorum.busy;
import static io.monolock.quorum.VirtualQuorum.isGranted;
import static java.time.Duration.ofHours;
import static java.time.Duration.ofMillis;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.quorum.VirtualQuorum.Result;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.StoreProblem.Reason;
import java.time.Duration;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Flux;

/** While too few members may vote, no lock can be granted, so a refusal does not mean "busy". */
class TooFewVotersTest {

  private final VirtualQuorum quorum = new VirtualQuorum();
  private final QuorumLockStore store = quorum.store();

  /** Restarts members, and lets the store learn that from their grants. */
  private void restart(Integer... members) {
    Stream.of(members).forEach(number -> quorum.member(number).restartEmpty());
    quorum.runForOneSecond(store.acquire(new AcquireRequest(B, ALICE, "", TTL, false)));
  }

  private void contenderHasFirst(int members) {
    quorum
        .members
        .subList(0, members)
        .forEach(
            member ->
                quorum.run(
                    member.memory().acquire(new AcquireRequest(A, BOB, "", ofHours(1), false))));
  }

  private Result<Grant> attempt() {
    return quorum.runForOneSecond(store.acquire(new AcquireRequest(A, ALICE, "", TTL, false)));
  }

  /** Each contender's grants last for 100 ms, until its rollback. */
  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3})
  void refusalsAreAStoreError(int refusals) {
    restart(2, 3);
    quorum.run(
        Flux.interval(Duration.ZERO, ofMillis(100), quorum.time)
            .flatMapIterable(tick -> quorum.members.subList(0, refusals))
            .concatMap(
                member ->
                    member
                        .memory()
                        .release(new ReleaseRequest(A, BOB, Duration.ZERO))
                        .then(member.memory().acquire(new AcquireRequest(A, BOB, "", TTL, false))))
            .then());

    assertThat(attempt().failure()).hasMessageContaining("1 of 3 members may vote");
  }

  @Test
  void lockIsBusyAfterAnotherProcessHasDeclaredTheMembersNew() {
    restart(1, 2, 3);
    QuorumLockStore other = quorum.store();
    quorum.run(other.declareNew());
    assertThat(isGranted(quorum.acquire(other, BOB))).isTrue();

    assertThat(busy(attempt())).isPresent();
    assertThat(busy(quorum.acquire(store, ALICE))).as("without another pause").isPresent();
  }

  @Test
  void warningLastsUntilAMajorityMayVote() {
    restart(2, 3);
    assertThat(quorum.run(store.warnings().collectList()).value())
        .singleElement()
        .asString()
        .contains("1 of 3 members may vote");

    quorum.advanceTime(Duration.ofSeconds(28));

    assertThat(quorum.run(store.warnings().collectList()).value()).isEmpty();
  }

  @Test
  void memberThatIsDownDoesNotCountAsVoter() {
    restart(2);
    quorum.member(3).is(down());
    contenderHasFirst(1);

    assertThat(attempt().failure().isTransient()).isTrue();
  }

  /** The contender keeps its grants while it waits for the hung member. */
  @Test
  void lastingRefusalsBesideHungMemberAreAStoreError() {
    restart(2);
    quorum.member(3).is(silent());
    contenderHasFirst(2);

    Result<Grant> result = attempt();
    quorum.advanceTime(TTL);

    assertThat(result.failure().isTransient()).isTrue();
  }

  @Test
  void wokenWaiterGetsAStoreError() {
    restart(2, 3);
    contenderHasFirst(1);
    quorum.run(store.wakeUps(A, null).then());
    quorum.member(1).wake(A);

    assertThat(attempt().failure().reason()).isEqualTo(Reason.SERVER_STATE);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void keyIsBusyOnceTheMembersMayVote(boolean declaresNew) {
    restart(2, 3);
    assertThat(attempt().failure().reason()).isEqualTo(Reason.SERVER_STATE);
    contenderHasFirst(3);

    if (declaresNew) {
      quorum.run(store.declareNew());
    } else {
      quorum.advanceTime(TTL);
    }

    assertThat(busy(quorum.acquire(store, ALICE))).isPresent();
  }
}
