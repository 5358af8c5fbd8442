// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import io.monolock.LockOptions;
import io.monolock.engine.runtime.EngineContext;
import java.util.HashMap;
import java.util.Map;

/** Finds a {@link RefreshGroup} for a hold, among those of one locker that have room. */
final class RefreshGroups {

  /** What the members of a group have in common: the view of the store, and the schedule. */
  record Key(int permits, boolean fair, int weight, boolean hasSeveralParts, long ttl, long dueAt) {

    Key dueAt(long time) {
      return new Key(permits, fair, weight, hasSeveralParts, ttl, time);
    }
  }

  private final EngineContext engine;
  private final Map<Key, RefreshGroup> open = new HashMap<>();

  RefreshGroups(EngineContext engine) {
    this.engine = engine;
  }

  /** Returns a group that has room for the hold, and refreshes next at the given time. */
  RefreshGroup groupFor(Hold hold, long time) {
    LockOptions options = hold.options();
    Key key =
        new Key(
            options.permits(),
            options.fair(),
            options.weight(),
            hold.parts().size() > 1,
            options.ttl().toNanos(),
            time);
    RefreshGroup group = open.get(key);
    if (group == null || group.isFull()) {
      group = new RefreshGroup(engine, this, key, options);
      open.put(key, group);
    }
    return group;
  }

  void add(Key key, RefreshGroup group) {
    if (!group.isFull()) {
      open.put(key, group);
    }
  }

  void remove(Key key, RefreshGroup group) {
    open.remove(key, group);
  }
}
