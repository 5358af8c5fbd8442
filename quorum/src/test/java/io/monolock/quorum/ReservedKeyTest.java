// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.test.RedisMasters;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** The marker key, in which a member records its last possible data loss, cannot be locked. */
class ReservedKeyTest extends QuorumTestBase {

  private static final LockOptions OPTIONS =
      LockOptions.of(Duration.ofSeconds(30)).waitAtMost(LIMIT);

  ReservedKeyTest(RedisMasters masters) {
    super(masters);
  }

  @Test
  void markerKeyIsRejectedAsLockKey() {
    ReactiveLocker locker = locker();
    get(locker.acquire("order:1", OPTIONS).flatMap(Lock::release));

    assertThatIllegalArgumentException()
        .isThrownBy(() -> locker.tryAcquire("monolock:beginning", OPTIONS))
        .withMessageContaining("The key monolock:beginning is reserved");

    assertThat(get(locker.acquire("order:1", OPTIONS).flatMap(Lock::release))).isTrue();
  }
}
