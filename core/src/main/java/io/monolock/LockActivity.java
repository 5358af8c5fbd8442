// SPDX-License-Identifier: Apache-2.0
package io.monolock;

import io.monolock.store.LockKeys;
import java.time.Duration;
import java.util.Set;

/**
 * One lock that a caller waits for, holds or releases, as {@link ReactiveLocker#activity} shows it.
 *
 * @param id identifies the acquisition, as in calls of a {@link LockObserver}
 * @param keys the keys, sorted
 * @param state what is going on
 * @param age since it was asked for, while it is waited for; then since it was granted
 * @param remaining how long it may still be trusted without a refresh, {@link Lock#remaining()};
 *     zero unless it is held
 * @param mode whether it is exclusive or shared
 */
public record LockActivity(
    long id, Set<String> keys, State state, Duration age, Duration remaining, LockMode mode) {

  /**
   * Creates an entry for an exclusive lock.
   *
   * @param id the acquisition ID
   * @param keys the keys, sorted
   * @param state the state of the acquisition
   * @param age the time spent waiting, or the time since the grant
   * @param remaining the time until the deadline
   * @deprecated Use the constructor that also takes a {@link LockMode}.
   */
  @Deprecated
  @SuppressWarnings("InlineMeSuggester") // core does not depend on Error Prone's annotations
  public LockActivity(long id, Set<String> keys, State state, Duration age, Duration remaining) {
    this(id, keys, state, age, remaining, LockMode.EXCLUSIVE);
  }

  /** What is going on. */
  public enum State {
    /** A caller waits for it. */
    WAITING,
    /** A caller has it. */
    HELD,
    /** It was given back, and the store has not confirmed that yet. */
    RELEASING
  }

  /** In one line, whatever the keys are. */
  @Override
  public String toString() {
    return "LockActivity[id=%d, keys=%s, state=%s, age=%s, remaining=%s, mode=%s]"
        .formatted(id, LockKeys.shown(keys), state, age, remaining, mode);
  }
}
