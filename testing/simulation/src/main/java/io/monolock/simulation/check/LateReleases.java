// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.simulation.world.Command;
import io.monolock.simulation.world.SimulatedProcess;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.Map;

/**
 * Finds releases that time out and are then overtaken by a grant to the same token. This can happen
 * on an intact connection, because a command is resent after a {@code NOSCRIPT} error.
 */
final class LateReleases {

  private final IdentityHashMap<Command, Long> sentAt = new IdentityHashMap<>();
  private final Map<SimulatedProcess, Long> timedOutUpTo = new HashMap<>();

  void onSent(Command release, long now) {
    sentAt.put(release, now);
  }

  void onTimedOut(SimulatedProcess process, long sentBy) {
    timedOutUpTo.put(process, sentBy);
  }

  /** Returns whether the release had timed out, and was sent before the token's latest grant. */
  boolean onExecuted(Command release, long grantedAt) {
    Long sent = sentAt.remove(release);
    return sent != null
        && sent < grantedAt
        && sent <= timedOutUpTo.getOrDefault(release.process(), Long.MIN_VALUE);
  }
}
