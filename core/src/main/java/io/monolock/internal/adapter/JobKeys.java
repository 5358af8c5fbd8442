// SPDX-License-Identifier: Apache-2.0
package io.monolock.internal.adapter;

/** The keys that hold the state of scheduled jobs. Listings and observers leave them out. */
public final class JobKeys {

  /** Ends every such key. */
  public static final String SUFFIX = "#monolock-job";

  private JobKeys() {}

  /** Returns whether a key is reserved for a job's state. */
  public static boolean isReserved(String key) {
    return key.endsWith(SUFFIX);
  }
}
