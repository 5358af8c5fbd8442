// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import io.monolock.store.LockKeys;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The keys that this locker may release later without a caller asking for it: those of a {@link
 * RepeatedRelease}, and of an attempt whose response is overdue. Both can outlast their lease.
 * Detaching a key removes it from all of them, whereas a later acquisition starts afresh.
 */
final class PendingCleanups {

  private final Map<String, Set<Cleanup>> byToken = new HashMap<>();

  /** The keys of one repetition or attempt. */
  final class Cleanup {
    private final String token;
    private @Nullable LockKeys keys;

    private Cleanup(String token, LockKeys keys) {
      this.token = token;
      this.keys = keys;
    }

    /** Returns the keys that have not been detached. */
    Optional<LockKeys> keys() {
      return Optional.ofNullable(keys);
    }

    void close() {
      byToken.computeIfPresent(
          token, (same, all) -> all.remove(this) && all.isEmpty() ? null : all);
    }
  }

  Cleanup open(String token, LockKeys keys) {
    Cleanup cleanup = new Cleanup(token, keys);
    byToken.computeIfAbsent(token, first -> new HashSet<>()).add(cleanup);
    return cleanup;
  }

  void onDetached(String token, LockKeys detached) {
    Set<String> gone = detached.asSet();
    for (Cleanup cleanup : byToken.getOrDefault(token, Set.of())) {
      cleanup.keys =
          cleanup.keys().flatMap(all -> all.filter(key -> !gone.contains(key))).orElse(null);
    }
  }
}
