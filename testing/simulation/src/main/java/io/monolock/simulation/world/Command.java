// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.world;

import io.monolock.store.LockKeys;
import io.monolock.store.Mode;
import java.time.Duration;

/**
 * A command on its way.
 *
 * @param token whose keys it is about; empty when that does not matter
 * @param next the token that is to have them after a transfer, else empty
 * @param time the ttl, or how long to keep the keys
 * @param permits how many may hold the keys at a time, as its sender sees it
 * @param process the one that sent it
 */
public record Command(
    Kind kind,
    LockKeys keys,
    String token,
    String next,
    Duration time,
    int permits,
    SimulatedProcess process) {

  /** Which script it runs. */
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

  /** Of a token that the story is to tell apart. */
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
