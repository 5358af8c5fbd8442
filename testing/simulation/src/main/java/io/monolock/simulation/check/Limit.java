// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.store.Mode;
import java.util.HashMap;
import java.util.Map;

/**
 * A permit is granted only while the weights of the holders leave room for it; one with a token
 * that its user gave or attached may have had it before.
 */
final class Limit extends Rule {

  Limit(Checker checker) {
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
          count(other, newcomer, key); // what was granted first may come last
        }
      }
    }
  }

  /** Counts those that were granted before this one, and hold the key still. */
  private void count(Handle handle, Handle newcomer, String key) {
    if (handle.isUsers || handle.permits == 1 || handle.permits == Mode.UNLIMITED) {
      return;
    }
    Map<String, Integer> tokens = new HashMap<>();
    for (Handle other : checker.open) {
      add(other, handle, key, tokens);
    }
    add(newcomer, handle, key, tokens);
    int taken = tokens.values().stream().mapToInt(Integer::intValue).sum();
    if (taken + handle.weight > handle.permits) {
      broken(
          "more holders than permits" + checker.settings.kind(),
          key,
          handle + " of " + handle.permits + " with weight " + handle.weight + " beside " + taken);
    }
  }

  private void add(Handle other, Handle handle, String key, Map<String, Integer> tokens) {
    // a user's token that is granted what it has in part may have the key since then only
    boolean isOrderKnown = !other.isUsers || other.grantedAt == other.takenAt;
    if (other != handle
        && isOrderKnown
        && other.gotBefore(handle, key)
        && other.hasValid(key)
        && !checker.isExcused(other, handle, key)) {
      tokens.merge(other.token, other.weight, Math::max);
    }
  }
}
