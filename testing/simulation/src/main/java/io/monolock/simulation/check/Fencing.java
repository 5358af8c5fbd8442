// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import java.util.LinkedHashMap;
import java.util.Map;

/**
 * The fencing tokens of a key increase from owner to owner, unless a clock has jumped back.
 * Concurrent readers have the same fencing token.
 */
final class Fencing extends Invariant {

  private record Issued(long fencingToken, Handle handle, long time) {}

  private final Map<String, Issued> last = new LinkedHashMap<>();

  Fencing(Checker checker) {
    super(checker);
  }

  @Override
  void delivered(Handle handle) {
    if (handle.instance().process().wasSuspended()) {
      return; // the lock may have expired unnoticed
    }
    if (handle.lock.fencingToken().isEmpty()) {
      if (handle.call.options.fenced()) {
        violated("no fencing token", handle.keys.asList().get(0), handle.toString());
      }
      return;
    }
    long fencingToken = handle.lock.fencingToken().getAsLong();
    for (String key : handle.keys.asList()) {
      Issued before = last.get(key);
      if (before != null
          && before.handle.grantedOrder < handle.grantedOrder // otherwise it was delivered late
          && !isInOrder(before, handle, fencingToken)
          && !before.handle.token.equals(handle.token)
          && !wasReleased(before.handle.token)
          && !wasReleased(handle.token)
          && !isExcused(key, before.time)) {
        boolean shared = handle.sharesWith(before.handle) && before.handle.isValid();
        violated(
            shared ? "concurrent readers have different tokens" : "token does not increase",
            key,
            before + " before " + fencingToken);
      }
      if (before == null || before.fencingToken < fencingToken) {
        last.put(key, new Issued(fencingToken, handle, handle.call.requestedAt));
      }
    }
  }

  /** A process that was suspended may not have noticed the expiry. */
  private static boolean hasEnded(Handle handle) {
    return !handle.isValid() || handle.instance().process().wasSuspended();
  }

  private static boolean isInOrder(Issued before, Handle handle, long fencingToken) {
    return handle.sharesWith(before.handle)
        ? before.fencingToken == fencingToken
            || (before.fencingToken < fencingToken && hasEnded(before.handle))
        : before.fencingToken < fencingToken;
  }

  /** Once a caller releases keys of a supplied token, a later grant can overtake its others. */
  private boolean wasReleased(String token) {
    TokenHistory history = checker.history(token);
    return history.isTokenSupplied && (history.releaseRequested || !history.freedAt.isEmpty());
  }

  private boolean isExcused(String key, long since) {
    return checker.dataLosses.excusesOverlap(key, since, checker.world.now())
        || checker.dataLosses.majorityLostDataSince(since);
  }
}
