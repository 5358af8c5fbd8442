// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.simulation.check.Coverage.State;

/**
 * Two valid handles never have a key in common, unless both are readers or permit holders. The
 * exceptions are handles with the same caller-supplied or attached token, and a first lock that the
 * servers have lost.
 */
final class MutualExclusion extends Invariant {

  MutualExclusion(Checker checker) {
    super(checker);
  }

  @Override
  void delivered(Handle second) {
    for (Handle first : checker.open) {
      if (first.isValid() && second.isValid() && !haveSameSuppliedToken(first, second)) {
        for (String key : first.keys.asList()) {
          if (second.keys.asSet().contains(key)) {
            checkOverlap(first, second, key);
          }
        }
      }
    }
  }

  private static boolean haveSameSuppliedToken(Handle first, Handle second) {
    return first.token.equals(second.token) && (first.isTokenSupplied || second.isTokenSupplied);
  }

  private void checkOverlap(Handle first, Handle second, String key) {
    if (first.sharesWith(second)) {
      checker.coverage.reached(State.SHARED);
    } else if (!checker.isExcused(first, second, key)) {
      violated(description(first, second), key, "of " + key + ": " + first + " and " + second);
    }
  }

  private String description(Handle first, Handle second) {
    if (first.history.releaseRequested || second.history.releaseRequested) {
      return "another call of its locker released the supplied token";
    }
    if (wasCleanedUp(first) || wasCleanedUp(second)) {
      return "its locker cleaned up a lock with a supplied token";
    }
    boolean involvesSharedLock = first.permits > 1 || second.permits > 1;
    return (involvesSharedLock ? "an exclusive handle overlaps a shared one" : "two valid handles")
        + checker.settings.kind();
  }

  private static boolean wasCleanedUp(Handle handle) {
    return handle.history.isTokenSupplied && !handle.history.freedAt.isEmpty();
  }
}
