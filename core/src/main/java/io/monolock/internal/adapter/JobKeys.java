// SPDX-License-Identifier: Apache-2.0
package io.monolock.internal.adapter;

import io.monolock.store.LockKeys;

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

  /** Returns whether a call is for the record of a job's latest run. */
  public static boolean isRecord(LockKeys keys) {
    return keys.size() == 1 && keys.asList().get(0).endsWith(RECORD);
  }
}
