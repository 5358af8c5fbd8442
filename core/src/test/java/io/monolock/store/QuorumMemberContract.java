// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

import static io.monolock.store.LockStoreContract.A;
import static io.monolock.store.LockStoreContract.AB;
import static io.monolock.store.LockStoreContract.ALICE;
import static io.monolock.store.LockStoreContract.B;
import static io.monolock.store.LockStoreContract.BOB;
import static io.monolock.store.LockStoreContract.LONG;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import java.time.Duration;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;

/** The tests for a store that can be a {@link QuorumMember}. */
public interface QuorumMemberContract {

  /**
   * Returns the store under test.
   *
   * @return the same store throughout a test, which is empty when the test starts
   */
  LockStore store();

  private static <T> T result(Mono<T> call) {
    return call.single().block(Duration.ofSeconds(20));
  }

  private long acquireFenced(LockKeys keys, String token) {
    Grant grant = result(store().acquire(new AcquireRequest(keys, token, "", LONG, true)));
    return ((Grant.Granted) grant).fencingToken().orElseThrow();
  }

  private void release(LockKeys keys, String token) {
    result(store().release(new ReleaseRequest(keys, token, Duration.ZERO)));
  }

  @Test
  default void multiKeyFencingTokenExceedsRaisedOneOfAKey() {
    long a = acquireFenced(A, ALICE);
    assertThat(result(store().becomeMember().raiseFence(A, ALICE, a + 1_000_000_000L))).isTrue();
    long b = acquireFenced(B, BOB);
    release(A, ALICE);
    release(B, BOB);
    long both = acquireFenced(AB, ALICE);
    assertThat(both).isGreaterThan(a + 1_000_000_000L).isGreaterThan(b);
    release(AB, ALICE);
    assertThat(acquireFenced(B, BOB)).isGreaterThan(both);
    assertThat(acquireFenced(A, BOB)).isGreaterThan(both);
  }

  @Test
  default void raiseFenceIncreasesLaterFencingTokens() {
    long fencingToken = acquireFenced(AB, ALICE);
    long raised = fencingToken + 1_000_000_000L;
    assertThat(result(store().becomeMember().raiseFence(AB, ALICE, raised))).isTrue();
    assertThat(result(store().becomeMember().raiseFence(AB, ALICE, raised))).isTrue();
    release(AB, ALICE);
    assertThat(acquireFenced(A, BOB)).isGreaterThan(raised);
    assertThat(acquireFenced(B, BOB)).isGreaterThan(raised);
  }

  @Test
  default void raiseFenceNeverLowersFence() {
    long far = acquireFenced(A, ALICE) + 1_000_000_000L;
    assertThat(result(store().becomeMember().raiseFence(A, ALICE, far))).isTrue();
    assertThat(result(store().becomeMember().raiseFence(A, ALICE, 1))).isTrue();
    release(A, ALICE);
    assertThat(acquireFenced(A, BOB)).isGreaterThan(far);
  }

  @Test
  default void raiseFenceRequiresHoldingEveryKey() {
    long far = acquireFenced(A, ALICE) + 1_000_000_000_000L;
    assertThat(result(store().becomeMember().raiseFence(A, BOB, far))).isFalse();
    assertThat(result(store().becomeMember().raiseFence(AB, ALICE, far))).isFalse();
    release(A, ALICE);
    assertThat(acquireFenced(A, BOB)).isLessThan(far);
  }

  @Test
  default void closedMemberFails() {
    QuorumMember member = store().becomeMember();
    store().close().block();

    assertThatExceptionOfType(StoreFailure.class)
        .isThrownBy(() -> result(member.raiseFence(A, ALICE, 1)))
        .withMessageContaining("closed");
  }
}
