// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import org.jspecify.annotations.Nullable;

/** A release reports "no longer held" neither for keys that it has freed nor for held ones. */
final class ReleaseResult extends Invariant {

  ReleaseResult(Checker checker) {
    super(checker);
  }

  @Override
  void ended(Call call) {
    @Nullable Handle handle = call.handle;
    if (call.kind != Call.Kind.RELEASE || handle == null || !call.values.contains(false)) {
      return;
    }
    if (checker.isStillHeld(handle)) {
      violated(
          "false although the lock is held" + checker.settings.kind(),
          handle.token,
          call + " of " + handle);
    }
    TokenHistory history = checker.history(handle.token);
    if (history.isTokenSupplied
        || handle.call.isTtlTooShort()
        || history.freedSince(handle.releaseRequestedAt, handle.keys)
            < checker.dataLosses.majority()
        || checker.dataLosses.majorityLostDataSince(handle.call.requestedAt)
        || wasAnyKeyLost(handle)) {
      return;
    }
    violated(
        "false although it freed the keys" + checker.settings.kind(),
        handle.token,
        call + " of " + handle);
  }

  /** If one member has lost data, another may have freed the keys for an earlier attempt. */
  private boolean wasAnyKeyLost(Handle handle) {
    return checker.wasAnyKeyLost(handle.keys, handle.call.requestedAt);
  }
}
