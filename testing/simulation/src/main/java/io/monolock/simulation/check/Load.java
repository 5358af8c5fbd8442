// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.store.Mode;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The parameters of a load that the progress invariants need. Times are in nanoseconds.
 *
 * @param latencies the one-way latency of each process
 * @param mode the mode of all calls; null if they differ
 * @param hold how long a body takes, if all have one mode
 * @param turn the time slice of the lockers
 * @param clearsBy when the backlog of an interruption must be gone
 * @param keys the number of keys, each in a different slot
 * @param nests whether a caller nests locks against the order of the slots
 * @param isSteady whether callers loop on a semaphore that keeps granting permits at an even rate
 * @param serviceTime how long a server is busy with each command; zero unless the load is a flood
 */
public record Load(
    List<Long> latencies,
    @Nullable Mode mode,
    long hold,
    long turn,
    long duration,
    long clearsBy,
    int keys,
    boolean nests,
    boolean isSteady,
    long serviceTime) {

  /** Returns how long a key takes to change processes: two round trips, and the wake-up gap. */
  public static long switchTime(List<Long> latencies) {
    return 4 * Collections.max(latencies) + 5_000_000;
  }

  /**
   * Returns for how long usable capacity may be idle: six round trips, and 150 ms for the pauses
   * after a time slice, a refusal or a departure, and for the delay of an expiry notification.
   */
  long idleBound() {
    return idleBound(Collections.max(latencies));
  }

  static long idleBound(long latency) {
    return 12 * latency + 150_000_000;
  }

  /** Returns how long it takes to give every process one turn on each key. */
  long roundTime() {
    return keys * (turn + hold + switchTime(latencies)) * latencies.size();
  }

  /** Returns how long it takes to give every process two time slices. */
  public long starvationBound() {
    return idleBound() + 2 * (turn + hold + switchTime(latencies)) * latencies.size();
  }
}
