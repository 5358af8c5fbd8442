// SPDX-License-Identifier: Apache-2.0
package io.monolock.internal.adapter;

/** The keys that hold the state of scheduled jobs. Listings and observers leave them out. */
public final class JobKeys {

  private static final String SUFFIX = "#monolock-job";

  /** Ends the key of a job's latest run. */
  public static final String RECORD = "#record" + SUFFIX;

  /** Ends the key of a job's pause. */
  public static final String PAUSE = "#pause" + SUFFIX;

  /** Ends the key that a living run holds. */
  public static final String RUNNING = "#running" + SUFFIX;

  private JobKeys() {}

  /** Returns whether a key is reserved for a job's state. */
  public static boolean isReserved(String key) {
    return key.endsWith(SUFFIX);
  }

  /** Returns whether a key is only ever overwritten, by a value that sorts after the last one. */
  public static boolean isOverwritten(String key) {
    return key.endsWith(RECORD) || key.endsWith(PAUSE);
  }
}
