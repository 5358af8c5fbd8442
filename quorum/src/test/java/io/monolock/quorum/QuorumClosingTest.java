// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static io.monolock.quorum.TestMember.silent;
import static io.monolock.quorum.TestMember.slow;
import static io.monolock.quorum.VirtualQuorum.A;
import static io.monolock.quorum.VirtualQuorum.ALICE;
import static io.monolock.quorum.VirtualQuorum.TTL;
import static io.monolock.quorum.VirtualQuorum.isGranted;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.quorum.VirtualQuorum.Result;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.ReleaseRequest;
import java.time.Duration;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A process that exits right after its last release, as a batch job does. */
class QuorumClosingTest {

  private static final Duration ONE_WAY_DELAY = Duration.ofMillis(50);
  private static final Duration MEMBER_TIMEOUT = Duration.ofMillis(500);

  private final VirtualQuorum quorum = new VirtualQuorum();
  private final QuorumLockStore store = quorum.store();
  private final TestMember third = quorum.member(3);

  @BeforeEach
  void warmUp() {
    lockAndRelease(store);
  }

  private void lockAndRelease(LockStore view) {
    Result<Grant> grant = quorum.run(view.acquire(new AcquireRequest(A, ALICE, "", TTL, false)));
    assertThat(isGranted(grant)).isTrue();
    assertThat(quorum.run(view.release(new ReleaseRequest(A, ALICE, Duration.ZERO))).value())
        .isTrue();
  }

  @Test
  void closeWaitsForSlowMemberToRelease() {
    third.is(slow(ONE_WAY_DELAY, ONE_WAY_DELAY, quorum.time));
    lockAndRelease(store);

    Result<Void> closing = quorum.run(store.close());
    quorum.advanceTime(MEMBER_TIMEOUT);

    assertThat(closing.isPending()).isFalse();
    assertThat(third.calls()).endsWith("acquire", "release", "close");
  }

  @Test
  void closeWaitsForSlowMemberToReleaseSharedLock() {
    third.is(slow(ONE_WAY_DELAY, ONE_WAY_DELAY, quorum.time));
    lockAndRelease(store.in(new Mode(Mode.UNLIMITED, false)));

    Result<Void> closing = quorum.run(store.close());

    assertThat(closing.isPending()).isTrue();
    quorum.advanceTime(MEMBER_TIMEOUT);
    assertThat(closing.isPending()).isFalse();
  }

  @Test
  void closeWaitsForSilentMemberUntilMemberTimeout() {
    third.is(silent());
    lockAndRelease(store);

    Result<Void> closing = quorum.run(store.close());

    quorum.advanceTime(MEMBER_TIMEOUT.minusMillis(1));
    assertThat(closing.isPending()).isTrue();
    quorum.advanceTime(Duration.ofMillis(1));
    assertThat(closing.isPending()).isFalse();
    assertThat(third.calls()).endsWith("close");
  }
}
