// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.simulation.Instance;
import io.monolock.simulation.world.Command;
import io.monolock.simulation.world.Entry;
import io.monolock.simulation.world.Server;
import io.monolock.simulation.world.SimulatedProcess;
import io.monolock.store.LockKeys;
import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The recorded history of one owner token. */
final class TokenHistory {

  final List<Handle> handles = new ArrayList<>();

  /** When each server last freed its keys at the request of its locker. */
  final Map<Server, Long> freedAt = new LinkedHashMap<>();

  private final Map<Server, LockKeys> freedLast = new LinkedHashMap<>();

  /** When each server last wrote a key for it. */
  final Map<Server, Long> writtenAt = new LinkedHashMap<>();

  final Map<Server, Long> notFreedAt = new LinkedHashMap<>();

  /** The processes whose commands have freed its keys. */
  final Set<SimulatedProcess> freedBy = new LinkedHashSet<>();

  /** Whether a caller has supplied this token or attached to it. */
  boolean isTokenSupplied;

  boolean releaseRequested;
  long releaseSentAt = -1;

  /** Whether a release that got no reply was executed later. */
  boolean releasedLate;

  /** Whether a release was rejected permanently, which leaves the keys to expire. */
  boolean denied;

  /** All keys that were ever requested with it. */
  final Set<String> keys = new LinkedHashSet<>();

  long firstSentAt = -1;

  /** The instances in which one of its handles was released. */
  final Set<Instance> releasedIn = new LinkedHashSet<>();

  /** When it was last detached; negative if never. */
  long detachedAt = -1;

  /**
   * The value of {@link #detachedAt} when each release was sent. Equal commands are different
   * releases.
   */
  private final IdentityHashMap<Command, Long> releases = new IdentityHashMap<>();

  int attaching;
  long grantedAt;

  /** The position of its last fresh grant among all grants. */
  long grantedOrder;

  /** The same for each key, as a lock across slots gets its keys in several grants. */
  final Map<String, Long> grantedOrderByKey = new LinkedHashMap<>();

  long freshlyGrantedAt;

  /** The number of holders of each key, right after the last fresh grant. */
  final Map<String, Integer> holdersAtGrant = new LinkedHashMap<>();

  @Nullable SimulatedProcess process;

  /** The last command that wrote a key for it on each server. */
  final Map<Server, Command> writtenBy = new LinkedHashMap<>();

  void granted(Server server, Command command, long now, long order) {
    grantedAt = now;
    grantedOrder = order;
    written(server, command, now);
  }

  void freshlyGranted(Server server, Command command, long now) {
    freshlyGrantedAt = now;
    for (String key : command.keys().asList()) {
      grantedOrderByKey.put(key, grantedOrder);
      Entry entry = server.data().get(key);
      holdersAtGrant.put(key, entry == null ? 0 : entry.shares().size());
    }
  }

  void written(Server server, Command command, long now) {
    writtenAt.put(server, now);
    writtenBy.put(server, command);
  }

  /** Returns whether a release failed on this server because one of the keys was already gone. */
  boolean wasNotFreed(Server server) {
    return notFreedAt.getOrDefault(server, -1L) >= writtenAt.getOrDefault(server, -1L);
  }

  void freed(Server server, Command command, long now) {
    freedAt.put(server, now);
    freedLast.put(server, command.keys());
    if (detachedAt < 0) {
      freedBy.add(command.process());
    } else if (wasSentBeforeDetach(command)) {
      // It can do harm only by deleting the keys, or by following the receiver's extension.
      releasedLate |= command.time().isZero() || writtenAt.getOrDefault(server, -1L) >= detachedAt;
    }
  }

  void releaseSent(Command command, long now) {
    releaseSentAt = now;
    releases.put(command, detachedAt);
  }

  private boolean wasSentBeforeDetach(Command release) {
    return releases.getOrDefault(release, -1L) < detachedAt;
  }

  /** Forgets the releases so far, so that they excuse nothing that happens to the receiver. */
  void detached(long now) {
    detachedAt = now;
    handles.forEach(handle -> handle.isDetached = true);
    releaseRequested = false;
    releasedLate = false;
    releasedIn.clear();
    freedBy.clear();
  }

  /** Returns the number of servers that have freed all these keys together since that time. */
  long freedSince(long time, LockKeys keys) {
    return freedLast.entrySet().stream()
        .filter(freed -> freed.getValue().asSet().containsAll(keys.asSet()))
        .filter(freed -> freedAt.getOrDefault(freed.getKey(), -1L) >= time)
        .count();
  }

  boolean hasValidHandle() {
    return handles.stream().anyMatch(Handle::isValid);
  }
}
