// SPDX-License-Identifier: Apache-2.0
package org.example.payments;

import io.monolock.LockException;
import io.monolock.LockLostException;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockStoreException;

final class LockStatus {
  static int of(LockException error) {
    if (error instanceof LockNotAcquiredException) {
      return 423;
    }
    if (error instanceof LockLostException lost) {
      return switch (lost.reason()) {
        case UNREACHABLE, REFUSED -> 503;
        default -> 409;
      };
    }
    return error instanceof LockStoreException failure && !failure.isTransient() ? 500 : 503;
  }
}
