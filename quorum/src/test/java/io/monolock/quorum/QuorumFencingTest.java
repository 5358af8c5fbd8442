// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static io.monolock.quorum.TestMember.down;
import static io.monolock.quorum.TestMember.replyLost;
import static io.monolock.quorum.VirtualQuorum.A;
import static io.monolock.quorum.VirtualQuorum.ALICE;
import static io.monolock.quorum.VirtualQuorum.BOB;
import static io.monolock.quorum.VirtualQuorum.TTL;
import static io.monolock.quorum.VirtualQuorum.fencingToken;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.store.AcquireRequest;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.StoreProblem.Reason;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;

/** Fencing tokens on a quorum whose members have different counters. */
class QuorumFencingTest {

  private static final LockKeys OTHER = LockKeys.of("other");

  private final VirtualQuorum quorum = new VirtualQuorum();
  private final QuorumLockStore store = quorum.store();

  private long acquireFenced(String token) {
    return fencingToken(quorum.run(store.acquire(new AcquireRequest(A, token, "", TTL, true))));
  }

  private void release(String token) {
    assertThat(quorum.run(store.release(new ReleaseRequest(A, token, Duration.ZERO))).value())
        .isTrue();
  }

  /** Makes a member's fencing tokens higher than the others', as if its clock were ahead. */
  private void advanceFence(int member, long micros) {
    LockStore memory = quorum.member(member).memory();
    memory.acquire(new AcquireRequest(OTHER, ALICE, "", TTL, true)).block();
    memory.becomeMember().raiseFence(OTHER, ALICE, micros).block();
    memory.release(new ReleaseRequest(OTHER, ALICE, Duration.ZERO)).block();
  }

  @Test
  void fencingTokensIncreaseWhicheverMinorityIsDown() {
    advanceFence(2, 1_000_000);
    advanceFence(3, 5_000);
    long last = 0;
    for (int i = 0; i < 30; i++) {
      TestMember missing = quorum.member(1 + i * 7 % 3).is(down());
      String token = i % 2 == 0 ? ALICE : BOB;
      long fencingToken = acquireFenced(token);
      assertThat(fencingToken).isGreaterThan(last);
      last = fencingToken;
      release(token);
      missing.recover();
      quorum.advanceTime(Duration.ofSeconds(2));
    }
  }

  @Test
  void fencingTokenIsStoredByMajorityBeforeGrant() {
    advanceFence(2, 1_000_000);
    quorum.member(3).is(down());

    long fencingToken = acquireFenced(ALICE);

    assertThat(fencingToken).isGreaterThan(1_000_000);
    quorum.member(1).memory().release(new ReleaseRequest(A, ALICE, Duration.ZERO)).block();
    assertThat(
            ((io.monolock.store.Grant.Granted)
                    quorum
                        .member(1)
                        .memory()
                        .acquire(new AcquireRequest(A, BOB, "", TTL, true))
                        .block())
                .fencingToken())
        .hasValue(fencingToken + 1);
  }

  @Test
  void acquireFailsIfMajorityCannotStoreFencingToken() {
    advanceFence(2, 1_000_000);
    quorum.member(3).is(down());
    // The connection breaks between the grant and the call that raises the fence.
    quorum
        .member(1)
        .is(
            new TestMember.Behavior() {
              private int calls;

              @Override
              public <T> Mono<T> apply(Mono<T> call) {
                // The first call acquires, and the second raises the fence.
                return ++calls == 2 ? replyLost().apply(Mono.<T>empty()) : call;
              }
            });

    assertThat(quorum.run(store.acquire(new AcquireRequest(A, ALICE, "", TTL, true))).failure())
        .hasMessageContaining("1 of 3")
        .satisfies(failure -> assertThat(failure.reason()).isEqualTo(Reason.UNKNOWN_OUTCOME));

    assertThat(quorum.freeMembers()).containsExactly(1, 2, 3);
  }

  @Test
  void repeatedAcquireReturnsFencingTokenOfMajority() {
    advanceFence(3, 1_000_000);
    quorum.member(3).is(down());
    long fencingToken = acquireFenced(ALICE);
    quorum.member(3).recover();

    assertThat(fencingToken).isLessThan(1_000_000);
    assertThat(acquireFenced(ALICE)).isEqualTo(fencingToken);
    assertThat(List.of(acquireFenced(ALICE), acquireFenced(ALICE))).containsOnly(fencingToken);
  }

  @Test
  void repeatedAcquireWaitsForMembersThatKnowItsFencingToken() {
    Duration late = Duration.ofMillis(10);
    advanceFence(3, 1_000_000);
    acquireFenced(BOB);
    release(BOB);
    quorum.member(3).is(TestMember.slow(late, late, quorum.time));
    long fencingToken = acquireFenced(ALICE);
    quorum.advanceTime(late.multipliedBy(10));
    quorum.member(3).recover();
    quorum.member(2).is(TestMember.slow(late, late, quorum.time));

    VirtualQuorum.Result<io.monolock.store.Grant> repeated =
        quorum.runForOneSecond(store.acquire(new AcquireRequest(A, ALICE, "", TTL, true)));

    assertThat(fencingToken(repeated)).isEqualTo(fencingToken).isLessThan(1_000_000);
  }
}
