// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.actuate;

import org.jspecify.annotations.Nullable;

/**
 * Explains responses that are easy to misread in an incident.
 *
 * @param keyPrefix the value of {@code monolock.key-prefix}; empty for an application's own store
 */
record EndpointHints(String keyPrefix) {

  static final String QUEUED =
      "queued counts entries in the Redis queue, about one per waiting instance, and not callers."
          + " Query this endpoint without parameters on each instance to see its waiting callers.";

  /** Returns a hint for a key or prefix that matched no lock, as it may be a name from Redis. */
  @Nullable String forMiss(String key) {
    if (keyPrefix.isEmpty()) {
      return "If the store has a key prefix, leave it out.";
    }
    return key.startsWith(keyPrefix)
        ? "Leave out the key prefix '%s': try '%s'."
            .formatted(keyPrefix, key.substring(keyPrefix.length()))
        : null;
  }
}
