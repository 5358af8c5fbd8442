// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.durability;

import java.time.Duration;

/**
 * The settings of a store that decide when a grant counts.
 *
 * @param replicas the number of replicas that must confirm a grant, or {@link #AUTOMATIC}
 * @param timeout how long a grant waits for them
 * @param allowsEviction whether to grant locks while the server evicts keys
 * @param isMember whether the store is a quorum member, whose data loss the quorum handles
 */
public record GrantRules(int replicas, Duration timeout, boolean allowsEviction, boolean isMember) {

  /** Stands for the replicas that the primary has. */
  public static final int AUTOMATIC = -1;

  public static final GrantRules DEFAULT =
      new GrantRules(AUTOMATIC, Duration.ofMillis(500), false, false);

  /** Returns whether the application has chosen a number of replicas other than zero. */
  public boolean isStrict() {
    return replicas > 0;
  }

  boolean isAutomatic() {
    return replicas == AUTOMATIC;
  }

  public GrantRules asMember() {
    return new GrantRules(0, timeout, allowsEviction, true);
  }

  /**
   * Shortens the automatic wait, because a grant can wait for an earlier one and then for itself.
   */
  public GrantRules within(Duration commandTimeout) {
    Duration longest = Duration.ofMillis(Math.max(1, commandTimeout.toMillis() * 2 / 5));
    return isAutomatic() && longest.compareTo(timeout) < 0
        ? new GrantRules(replicas, longest, allowsEviction, isMember)
        : this;
  }
}
