// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.primary.policy;

import java.time.Duration;
import java.util.List;
import java.util.Set;

/**
 * Chooses the primary from the latest observations; docs/contributing/connections.md lists the
 * rules. A policy is an immutable value without I/O or a clock.
 */
public sealed interface PrimaryPolicy permits ServerRoles, SentinelVotes {

  /** How long the first choice waits for further answers after the first one. */
  Duration GRACE = Duration.ofMillis(500);

  /**
   * Returns the state after an observation.
   *
   * @param now a monotonic time in nanoseconds
   */
  PrimaryPolicy apply(Observation observation, long now);

  Decision decision();

  /** Counts the times that the store had to leave its server. Connections last for one term. */
  long term();

  /** Returns the endpoints on which the policy needs regular reports. */
  Set<Endpoint> monitored();

  /** Returns the current problems that an administrator should know about. */
  List<Warning> warnings();

  /**
   * A problem.
   *
   * @param problem a description that does not change while the problem lasts
   * @param detail the cause or the remedy
   */
  record Warning(String problem, String detail) {}
}
