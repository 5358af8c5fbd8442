// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import org.jspecify.annotations.Nullable;

/** A release that has freed the keys does not report that the lock was no longer held. */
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
    return checker.servers.stream()
        .anyMatch(
            server ->
                handle.keys.asList().stream()
                    .anyMatch(
                        key -> checker.dataLosses.isLost(key, server, handle.call.requestedAt)));
  }
}
