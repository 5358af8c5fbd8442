// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import io.monolock.store.LockKeys;
import java.lang.ref.WeakReference;
import java.util.Collections;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.WeakHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The keys that this locker may release later without a caller asking for it: those of a {@link
 * RepeatedRelease}, and of an attempt whose response is overdue. Both can outlast their lease.
 * Detaching a key removes it from all of them, whereas a later acquisition starts afresh.
 *
 * <p>Cleanups are referenced weakly, because a store may answer at any time or never.
 */
final class PendingCleanups {

  private final Map<String, WeakReference<Group>> byToken = new WeakHashMap<>();

  /** The cleanups of one token. It keeps the key of its map entry reachable. */
  private record Group(String token, Set<Cleanup> cleanups) {}

  /** The keys of one repetition or attempt. */
  static final class Cleanup {
    @SuppressWarnings("unused") // keeps the group reachable
    private final Group group;

    private @Nullable LockKeys keys;

    private Cleanup(Group group, LockKeys keys) {
      this.group = group;
      this.keys = keys;
    }

    /** Returns the keys that have not been detached. */
    Optional<LockKeys> keys() {
      return Optional.ofNullable(keys);
    }
  }

  Cleanup open(String token, LockKeys keys) {
    Group group = find(token).orElseGet(() -> addGroup(token));
    Cleanup cleanup = new Cleanup(group, keys);
    group.cleanups.add(cleanup);
    return cleanup;
  }

  void onDetached(String token, LockKeys detached) {
    for (Cleanup cleanup : find(token).map(Group::cleanups).orElse(Set.of())) {
      cleanup.keys =
          cleanup.keys().flatMap(all -> AcquiredKeys.without(all, detached)).orElse(null);
    }
  }

  private Optional<Group> find(String token) {
    return Optional.ofNullable(byToken.get(token)).map(WeakReference::get);
  }

  private Group addGroup(String token) {
    Group group = new Group(token, Collections.newSetFromMap(new WeakHashMap<>()));
    byToken.remove(token); // An old entry would keep its own instance of the token as the key.
    byToken.put(token, new WeakReference<>(group));
    return group;
  }
}
