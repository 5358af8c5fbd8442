// SPDX-License-Identifier: Apache-2.0
package io.monolock;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HttpStatusTest {

  private static final Set<String> KEYS = Set.of("a");

  @Test
  void busyLockIsLocked() {
    assertThat(new LockNotAcquiredException(KEYS, 1, Duration.ZERO, null).httpStatus())
        .isEqualTo(423);
  }

  @ParameterizedTest
  @CsvSource({
    "EXPIRED,409",
    "TAKEN,409",
    "MAX_HOLD,409",
    "RELEASED,409",
    "UNREACHABLE,503",
    "REFUSED,503"
  })
  void lostLockIsConflictUnlessTheStoreFailed(LockLostException.Reason reason, int status) {
    assertThat(new LockLostException(KEYS, reason).httpStatus()).isEqualTo(status);
  }

  @ParameterizedTest
  @CsvSource({"true,503", "false,500"})
  void storeErrorIsUnavailableOnlyIfTransient(boolean isTransient, int status) {
    var error =
        new LockStoreException(KEYS, StoreProblem.Reason.SERVER_STATE, isTransient, "", null);

    assertThat(error.httpStatus()).isEqualTo(status);
  }

  @Test
  void overloadAndShutdownAreUnavailable() {
    assertThat(LockStoreException.limitExceeded(KEYS, "maxWaiters", 1).httpStatus()).isEqualTo(503);
    assertThat(new LockerClosedException(KEYS).httpStatus()).isEqualTo(503);
  }
}
