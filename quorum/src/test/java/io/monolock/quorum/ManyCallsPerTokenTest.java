// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static io.monolock.quorum.TestMember.silent;
import static io.monolock.quorum.TestMember.slow;
import static io.monolock.quorum.VirtualQuorum.ALICE;
import static io.monolock.quorum.VirtualQuorum.TTL;
import static io.monolock.quorum.VirtualQuorum.isGranted;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.quorum.VirtualQuorum.Result;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.ReleaseRequest;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The calls of one token are sent sequentially, however many are queued. */
@Tag("thorough")
class ManyCallsPerTokenTest {

  private static final Duration SECOND = Duration.ofSeconds(1);

  private final VirtualQuorum quorum = new VirtualQuorum();
  private final QuorumLockStore store = quorum.store();
  private final List<LockKeys> keys =
      IntStream.range(0, 2_000).mapToObj(number -> LockKeys.of("order:" + number)).toList();

  private List<Result<Grant>> acquireAll() {
    return keys.stream()
        .map(key -> quorum.run(store.acquire(new AcquireRequest(key, ALICE, "", TTL, false))))
        .toList();
  }

  @Test
  void allReleasesQueuedBehindSlowCallAreSent() {
    assertThat(acquireAll()).allMatch(VirtualQuorum::isGranted);
    TestMember slow = quorum.member(3).is(slow(SECOND, Duration.ZERO, quorum.time));
    assertThat(quorum.run(store.extend(new ExtendRequest(keys.get(0), ALICE, TTL))).value())
        .isTrue();
    slow.recover();
    keys.forEach(key -> quorum.run(store.release(new ReleaseRequest(key, ALICE, Duration.ZERO))));

    quorum.advanceTime(SECOND);

    assertThat(keys).allMatch(slow::isFree);
    assertThat(store.leases.size()).isZero();
  }

  @Test
  void allAttemptsQueuedBehindCallWithoutReplyTerminate() {
    quorum.members.forEach(member -> member.is(silent()));
    List<Result<Grant>> attempts = acquireAll();
    quorum.members.forEach(TestMember::recover);

    quorum.advanceTime(TTL);

    assertThat(attempts).noneMatch(Result::isPending);
    assertThat(isGranted(quorum.acquire(store, ALICE))).isTrue();
  }
}
