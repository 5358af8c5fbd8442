// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.world;

import io.monolock.store.LockKeys;
import io.monolock.store.Mode;
import java.time.Duration;

/**
 * A store command, as the invariants see it.
 *
 * @param token the owner token; empty if the command has none
 * @param next the new owner token of a transfer; otherwise empty
 * @param time the TTL, or how long a release keeps the keys
 * @param permits the maximum number of concurrent holders, as the sender specified it
 * @param process the sender
 */
public record Command(
    Kind kind,
    LockKeys keys,
    String token,
    String next,
    Duration time,
    int permits,
    SimulatedProcess process) {

  /** The operation that a command performs. */
  public enum Kind {
    ACQUIRE,
    EXTEND,
    RELEASE,
    REMAINING,
    TRANSFER,
    RAISE_FENCE,
    INSPECT,
    FORCE_RELEASE,
    LEAVE,
    DECLARE_NEW,
    WAIT,
    WATCH,
    SIGNAL
  }

  /** Abbreviates a token for the trace. */
  public static String shortened(String token) {
    return token.substring(0, Math.min(4, token.length()));
  }

  @Override
  public String toString() {
    String to = next.isEmpty() ? "" : " to " + shortened(next);
    String of = token.isEmpty() ? "" : " of " + shortened(token);
    String shared = permits == 1 ? "" : permits == Mode.UNLIMITED ? " shared" : " of " + permits;
    String lasting = time.isZero() ? "" : " for " + time.toMillis() + " ms";
    return kind + " " + keys + shared + of + to + lasting;
  }
}
