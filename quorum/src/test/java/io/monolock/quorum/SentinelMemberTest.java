// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.test.FaultProxy;
import io.monolock.test.RedisMasters;
import io.monolock.test.RedisSentinels;
import io.monolock.test.ServerNode;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A quorum of two standalone servers and one primary managed by Sentinel. */
@Tag("thorough")
class SentinelMemberTest extends QuorumTestBase {

  private static final LockOptions ONCE =
      LockOptions.of(Duration.ofHours(1)).waitAtMost(Duration.ZERO);

  private final RedisSentinels sentinels;
  private FaultProxy proxyToSecond;

  /** Cannot reach the second server after {@link #cutSecond}. */
  private ReactiveLocker one;

  private ReactiveLocker two;

  SentinelMemberTest(RedisMasters masters, RedisSentinels sentinels) {
    super(masters);
    this.sentinels = sentinels;
  }

  @BeforeEach
  void openLockers() {
    proxyToSecond = FaultProxy.before(server(2));
    QuorumLockStore store = store(List.of(server(1).uri(), proxyToSecond.uri(), sentinels.uri()));
    get(store.declareNew().retry(20));
    one = locker(store);
    two = locker(store(List.of(server(1).uri(), server(2).uri(), sentinels.uri())));
    get(two.acquire("short", ONCE).flatMap(Lock::release));
  }

  @AfterEach
  void recover() {
    sentinels.recover();
    proxyToSecond.close();
  }

  private void cutSecond() {
    proxyToSecond.refuse();
    proxyToSecond.cut();
  }

  @Test
  void lockLostInFailoverIsNotGrantedAgain() {
    cutSecond();
    Lock held = get(one.acquire("nightly", ONCE));
    ServerNode former = sentinels.killMaster();
    sentinels.awaitNewMaster(former).server().command("DEL", "nightly"); // as if never replicated

    assertThat(get(two.tryAcquire("nightly", ONCE).hasElement()))
        .as("granted to a second process")
        .isFalse();
    assertThat(held.isValid()).isTrue();
  }

  @Test
  void locksAreHeldAndGrantedWhileMemberFailsOver() {
    Lock held = get(one.acquire("nightly", ONCE));
    ServerNode former = sentinels.killMaster();

    get(held.extend(Duration.ofHours(2)));
    assertThat(held.remaining()).isGreaterThan(Duration.ofMinutes(100));
    assertThat(get(two.acquire("other", ONCE).flatMap(Lock::release))).isTrue();

    sentinels.awaitNewMaster(former);
    assertThat(get(two.acquire("another", ONCE).flatMap(Lock::release))).isTrue();
    assertThat(get(held.release())).isTrue();
    // A release returns with a majority, which may include the member that cannot vote yet.
    await().until(() -> server(1).commandAsLong("EXISTS", "nightly") == 0);
    await().until(() -> server(2).commandAsLong("EXISTS", "nightly") == 0);
    assertThat(get(two.acquire("nightly", ONCE).flatMap(Lock::release))).isTrue();
  }
}
