// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.LockLostException;

/** Under any load, a lock that has been granted is not lost while all servers are healthy. */
final class HeldLockSurvives extends Invariant {

  HeldLockSurvives(Checker checker) {
    super(checker);
  }

  @Override
  void ended(Call call) {
    if (call.error instanceof LockLostException e && checker.isFullyHealthy(call.instance, 0)) {
      violated("a lock is lost without a fault", "", call + " " + e);
    }
  }
}
