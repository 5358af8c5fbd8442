// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import static java.util.Objects.requireNonNull;

import io.monolock.engine.runtime.Nanos;
import io.monolock.store.LockKeys;
import java.util.HashMap;
import java.util.Map;

/**
 * Tells whether a refusal is outdated because the lease that it reported was this locker's own. A
 * refusal does not name the holder, so this follows from what the locker has released since then.
 *
 * <p>A finished release is remembered only while its key has a wait queue.
 */
public final class OwnLeases {

  private static final class KeyState {
    private int users;

    private int pendingReleases;

    /** The value of {@link #finishedReleases} after this key's latest release. */
    private long releasedAs;

    /** The longest TTL that a refusal can have reported for a released lease. */
    private long longestTtl;

    private long keptUntil = Nanos.PAST;
  }

  private final Map<String, KeyState> states = new HashMap<>();

  /**
   * The number of blocking holds by key. Apart from the states, so that a held lock stays small.
   */
  private final Map<String, Integer> holds = new HashMap<>();

  private long finishedReleases;

  /** Tracks the keys until a matching call of {@link #untrack}. */
  public void track(LockKeys keys) {
    keys.asList().forEach(key -> states.computeIfAbsent(key, first -> new KeyState()).users++);
  }

  public void untrack(LockKeys keys) {
    for (String key : keys.asList()) {
      states.computeIfPresent(key, (same, state) -> --state.users == 0 ? null : state);
    }
  }

  private KeyState stateOf(String key) {
    return requireNonNull(states.get(key));
  }

  void onHoldStarted(Hold hold) {
    if (blocksByItself(hold)) {
      hold.keys().asList().forEach(key -> holds.merge(key, 1, Integer::sum));
    }
  }

  void onHoldEnded(Hold hold) {
    if (blocksByItself(hold)) {
      for (String key : hold.keys().asList()) {
        holds.computeIfPresent(key, (same, count) -> count == 1 ? null : count - 1);
      }
    }
  }

  boolean holdsAny(LockKeys keys) {
    return keys.asList().stream().anyMatch(holds::containsKey);
  }

  /** A permit does not keep a semaphore full once another permit has been released. */
  private static boolean blocksByItself(Hold hold) {
    return hold.options().permits() == 1 || hold.options().shared();
  }

  void onReleaseStarted(LockKeys keys, long longestTtl, long keptUntil) {
    track(keys);
    for (String key : keys.asList()) {
      KeyState state = stateOf(key);
      state.pendingReleases++;
      state.longestTtl = Math.max(state.longestTtl, longestTtl);
      state.keptUntil = keptUntil;
    }
  }

  void onReleaseFinished(LockKeys keys) {
    finishedReleases++;
    for (String key : keys.asList()) {
      KeyState state = stateOf(key);
      state.pendingReleases--;
      state.releasedAs = finishedReleases;
    }
    untrack(keys);
  }

  /** Returns a mark for an attempt, which the releases that have finished cannot have refused. */
  public long mark() {
    return finishedReleases;
  }

  /**
   * Returns whether this locker has given up a lease that explains a refusal, and has none left
   * that blocks the keys.
   *
   * @param mark the {@link #mark} of the refused attempt
   * @param reportedTtl the remaining TTL in the refusal
   */
  public boolean isOutdated(LockKeys keys, long mark, long reportedTtl, long now) {
    boolean isExplained = false;
    for (String key : keys.asList()) {
      KeyState state = states.get(key);
      if (state == null || holds.containsKey(key) || state.keptUntil > now) {
        return false;
      }
      isExplained |=
          (state.pendingReleases > 0 || state.releasedAs > mark) && reportedTtl <= state.longestTtl;
    }
    return isExplained;
  }
}
