// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.LockStoreException;
import io.monolock.store.StoreProblem.Reason;

/** A call does not time out on the store unless there was a fault. */
final class NoSpuriousTimeout extends Invariant {

  private static final long LONGEST_COMMAND = 25_000_000_000L;

  NoSpuriousTimeout(Checker checker) {
    super(checker);
  }

  @Override
  void ended(Call call) {
    if (call.error instanceof LockStoreException e
        && e.reason() == Reason.TIMEOUT
        && !call.instance.isClosing()
        && !checker.settings.tightTimeouts()
        && checker.isFullyHealthy(
            call.instance, Math.max(call.requestedAt, checker.world.now() - LONGEST_COMMAND))
        && !checker.dataLosses.mayExcludeMembers(checker.world.now())
        && checker.isResponsiveSince(call.instance, call.requestedAt)) {
      violated("timeout without a fault", call.keys.asList().get(0), call + " " + e);
    }
  }
}
