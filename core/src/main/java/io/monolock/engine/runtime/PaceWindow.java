// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.runtime;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

/**
 * Decides how many commands may be in flight: as many as the store answers with little queueing. A
 * longer queue in the store would end in timeouts, whose retries and cleanups add to it. Times are
 * in nanoseconds.
 *
 * <p>A command's <em>load</em> is the number in flight once it is sent. By Little's law, its load
 * divided by its duration is the pace of the store.
 *
 * <p>Acknowledgment is cumulative: once a command has an outcome, all earlier ones stop counting
 * too. One silent cluster node therefore does not use up the window while other nodes respond.
 */
public final class PaceWindow {

  private static final int INITIAL = 32;

  /** So few that their duration is close to the round trip, even on a slow store. */
  public static final int MIN = 8;

  /** The queueing that is allowed beyond two round trips; a tenth of a quorum's member timeout. */
  private static final long MAX_QUEUEING = MILLISECONDS.toNanos(50);

  private final int max;
  private int size = INITIAL;
  private long sent;
  private long acknowledged;
  private long roundTrip;
  private long roundTripRaisedAt = Long.MIN_VALUE;

  public PaceWindow(int max) {
    this.max = max;
  }

  /** Returns the number of the latest command, counting from one. */
  public long sent() {
    return sent;
  }

  public long inFlight() {
    return sent - acknowledged;
  }

  public void onSent(int commands) {
    sent += commands;
  }

  /**
   * Records the outcome of a command. Returns false if a later one has overtaken it: it was then in
   * another queue than the others, and says nothing about their pace.
   */
  public boolean acknowledge(long number) {
    boolean wasInFlight = number > acknowledged;
    acknowledged = Math.max(acknowledged, number);
    return wasInFlight;
  }

  /**
   * Returns the size after a time without any outcome. Silence says nothing about the pace, and one
   * silent cluster node must not keep commands from the others, so it widens the window.
   */
  public int size(long silence) {
    return (int) Math.min(max, (long) size << Math.min(silence / patience(), Integer.SIZE));
  }

  /** Returns how long an outcome may take before it counts as late. */
  public long patience() {
    return 2 * roundTrip + MAX_QUEUEING;
  }

  /**
   * Adjusts the size to a response.
   *
   * @param showsRoundTrip whether a lower load is not to be had, so that the duration is the best
   *     estimate of the round trip
   */
  public void onResponse(long load, long sentAt, long now, boolean showsRoundTrip) {
    long took = now - sentAt;
    if (took < roundTrip) {
      roundTrip = took;
    } else if (showsRoundTrip && sentAt >= roundTripRaisedAt) {
      // One step for each round trip, so that a single stall does not pass for distance.
      roundTrip = Math.min(took, patience());
      roundTripRaisedAt = now;
    }
    size = took <= patience() ? Math.max(size, fitting(load, took)) : shrunk(load, took);
  }

  /** A prompt failure may not have reached the store, and so shows no pace. */
  public void onFailure(long load, long took) {
    size = took <= patience() ? size : shrunk(load, took);
  }

  private int shrunk(long load, long took) {
    return Math.min(size, fitting(load, took));
  }

  private int fitting(long load, long took) {
    return (int) Math.max(MIN, Math.min(max, load * patience() / Math.max(1, took)));
  }
}
