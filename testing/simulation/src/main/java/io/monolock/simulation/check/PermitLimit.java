// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.store.Mode;
import java.util.HashMap;
import java.util.Map;

/**
 * A permit is granted only while the weights of the holders leave room for it. A caller-supplied or
 * attached token is exempt, because it may have held the permit before.
 */
final class PermitLimit extends Invariant {

  PermitLimit(Checker checker) {
    super(checker);
  }

  @Override
  void delivered(Handle newcomer) {
    if (newcomer.permits == 1 || !newcomer.isValid()) {
      return;
    }
    for (String key : newcomer.keys.asList()) {
      count(newcomer, newcomer, key);
      for (Handle other : checker.open) {
        if (newcomer.gotBefore(other, key) && other.hasValid(key)) {
          count(other, newcomer, key); // an earlier grant may be delivered later
        }
      }
    }
  }

  /** Sums the weights of the handles that were granted earlier and still hold the key. */
  private void count(Handle handle, Handle newcomer, String key) {
    if (handle.isTokenSupplied || handle.permits == 1 || handle.permits == Mode.UNLIMITED) {
      return;
    }
    Map<String, Integer> tokens = new HashMap<>();
    for (Handle other : checker.open) {
      add(other, handle, key, tokens);
    }
    add(newcomer, handle, key, tokens);
    int taken = tokens.values().stream().mapToInt(Integer::intValue).sum();
    if (taken + handle.weight > handle.permits) {
      violated(
          "more holders than permits" + checker.settings.kind(),
          key,
          handle
              + " of "
              + handle.permits
              + " with weight "
              + handle.weight
              + " in addition to "
              + taken);
    }
  }

  private void add(Handle other, Handle handle, String key, Map<String, Integer> tokens) {
    // A supplied token that already held some of the keys may have got this one only later.
    boolean isOrderKnown = !other.isTokenSupplied || other.grantedAt == other.takenAt;
    if (other != handle
        && isOrderKnown
        && other.gotBefore(handle, key)
        && other.hasValid(key)
        && !checker.isExcused(other, handle, key)) {
      tokens.merge(other.token, other.weight, Math::max);
    }
  }
}
