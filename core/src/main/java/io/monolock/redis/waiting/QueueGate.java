// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.waiting;

import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.Turn;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Limits how many waiters of one store queue in Redis for the same key.
 *
 * <p>Every key set and caller-supplied token waits separately, and renews its queue entry about
 * once a second. A waiter that is behind many others of this store cannot be served, so the gate
 * refuses it without a call and wakes it when it has moved up. It then enters the queue in Redis at
 * the position that its waiting time has earned. All waiters of one gate must be of a kind that
 * waits for each other.
 *
 * <p>A semaphore admits many waiters while it has room. Once one is refused at a key, all later
 * ones would be refused too. Only two keep their entries, or one for each of the key's {@link
 * RecentGrants}. The others wait here, even if they were admitted before.
 */
public final class QueueGate {

  /** How many waiters for an exclusive lock are admitted. */
  public static final int MAX_AHEAD = 8;

  /** How many permit waiters are admitted: as many as a locker queues for one key set. */
  private static final int MAX_PERMIT_WAITERS = 32;

  /** How many permit waiters are admitted to a full semaphore that has no recent grants. */
  private static final int MIN_WINDOW = 2;

  /** As in Redis, a waiter that makes no attempt for this long is forgotten. */
  private static final Duration ENTRY_TTL = Duration.ofSeconds(3);

  public static final Grant REFUSAL = new Grant.Busy(Optional.of(ENTRY_TTL), MAX_AHEAD, false);

  /** Whether an attempt is sent to Redis or refused locally. */
  public enum Admission {
    SEND,
    REFUSE,
    /** Refuses a waiter that has an entry in Redis, and removes that so it reserves no permits. */
    LEAVE_AND_REFUSE
  }

  private record Id(LockKeys keys, String token) {}

  /** A waiter, as of its last attempt. */
  private static final class Entry implements Comparable<Entry> {
    private final Id id;
    private final long arrival;
    private final long sequence;
    private final long seenAt;
    private final int permits;

    /** Null once the waiter is admitted; it may then have an entry in Redis to keep alive. */
    private @Nullable Runnable wake;

    /** The key of the semaphore that has refused the admitted waiter. */
    private @Nullable String refusedAt;

    private boolean exempt;

    Entry(Id id, long arrival, long sequence, long seenAt, int permits) {
      this.id = id;
      this.arrival = arrival;
      this.sequence = sequence;
      this.seenAt = seenAt;
      this.permits = permits;
    }

    @Override
    public int compareTo(Entry other) {
      return Long.signum(
          arrival == other.arrival ? sequence - other.sequence : arrival - other.arrival);
    }
  }

  private final LongSupplier nanoTime;
  private final int capacity;

  // Guarded by this. Both linked maps are in the order of expiry.
  private final Map<Id, Entry> entries = new LinkedHashMap<>();
  private final Map<String, Long> grantedAt = new LinkedHashMap<>();
  private final Map<String, NavigableSet<Entry>> byKey = new HashMap<>();
  private final Map<String, NavigableSet<Entry>> byRefusingKey = new HashMap<>();
  private final RecentGrants recentGrants = new RecentGrants();
  private long sequence;

  private QueueGate(LongSupplier nanoTime, int capacity) {
    this.nanoTime = nanoTime;
    this.capacity = capacity;
  }

  public static QueueGate forWriters(LongSupplier nanoTime) {
    return new QueueGate(nanoTime, MAX_AHEAD);
  }

  public static QueueGate forPermits(LongSupplier nanoTime) {
    return new QueueGate(nanoTime, MAX_PERMIT_WAITERS);
  }

  /**
   * Records an attempt, and decides on it.
   *
   * @param permits the limit of its lock
   * @param wake wakes the waiter; if null, the attempt is always sent
   */
  public synchronized Admission admit(
      LockKeys keys, String token, Turn turn, int permits, @Nullable Runnable wake) {
    long now = nanoTime.getAsLong();
    forgetBefore(now - ENTRY_TTL.toNanos());
    Id id = new Id(keys, token);
    Entry previous = remove(id);
    Entry entry =
        previous != null && turn.hasPlace()
            ? new Entry(id, previous.arrival, previous.sequence, now, permits)
            : new Entry(id, now - turn.waited().toNanos(), sequence++, now, permits);
    // If another caller with the same token was served meanwhile, this one reenters ahead of the
    // queue.
    boolean mayReenter = grantedAt.getOrDefault(token, entry.arrival) - entry.arrival > 0;
    entry.exempt = mayReenter || (previous != null && previous.exempt);
    boolean wasAdmitted = previous != null && previous.wake == null;
    boolean admitted =
        wake == null
            || entry.exempt
            || ((wasAdmitted || isNearHead(entry)) && !isBehindRefusals(entry));
    entry.wake = admitted ? null : wake;
    entries.put(id, entry);
    keys.asList().forEach(key -> add(byKey, key, entry));
    setRefusedAt(entry, admitted && previous != null ? previous.refusedAt : null);
    if (admitted) {
      return Admission.SEND;
    }
    return wasAdmitted ? Admission.LEAVE_AND_REFUSE : Admission.REFUSE;
  }

  /** Admits the next attempts of a token that holds some of the keys, as others may wait for it. */
  public synchronized void exempt(LockKeys keys, String token) {
    long now = nanoTime.getAsLong();
    forgetBefore(now - ENTRY_TTL.toNanos());
    Entry entry =
        entries.computeIfAbsent(new Id(keys, token), id -> new Entry(id, now, sequence++, now, 0));
    entry.exempt = true;
    setRefusedAt(entry, null);
  }

  /** Records the key for which Redis has refused a permit waiter. */
  public void refused(LockKeys keys, String token, String key) {
    List<Runnable> next;
    synchronized (this) {
      Entry entry = entries.get(new Id(keys, token));
      if (entry == null || entry.wake != null || key.equals(entry.refusedAt)) {
        return;
      }
      recentGrants.onRoundTrip(nanoTime.getAsLong() - entry.seenAt);
      String earlier = entry.refusedAt;
      setRefusedAt(entry, key);
      next = earlier == null ? List.of() : admitNext(List.of(earlier));
    }
    next.forEach(Runnable::run);
  }

  public void granted(LockKeys keys, String token) {
    synchronized (this) {
      if (entries.size() > MIN_WINDOW) {
        long now = nanoTime.getAsLong();
        grantedAt.remove(token);
        grantedAt.put(token, now);
        keys.asList().forEach(key -> recentGrants.onGranted(key, now));
      }
    }
    leave(keys, token);
  }

  /** Removes a waiter, and wakes those that can now be admitted. */
  public void leave(LockKeys keys, String token) {
    List<Runnable> next;
    synchronized (this) {
      if (remove(new Id(keys, token)) == null) {
        return;
      }
      next = admitNext(keys.asList());
    }
    next.forEach(Runnable::run);
  }

  /**
   * Admits waiters for keys that another has stopped waiting for, and returns their wake-ups. Two
   * follow if the window has room for them, so that their number can double.
   */
  private List<Runnable> admitNext(List<String> keys) {
    List<Runnable> admitted = new ArrayList<>();
    Set<Entry> examined = new HashSet<>();
    for (String key : keys) {
      int room =
          window(key) - byRefusingKey.getOrDefault(key, Collections.emptyNavigableSet()).size();
      int limit = admitted.size() + (room < 2 ? 1 : 2);
      Iterator<Entry> queue = byKey.getOrDefault(key, Collections.emptyNavigableSet()).iterator();
      for (int i = 0; i < capacity && admitted.size() < limit && queue.hasNext(); i++) {
        Entry entry = queue.next();
        Runnable wake = entry.wake;
        if (wake != null && examined.add(entry) && !isBehindRefusals(entry) && isNearHead(entry)) {
          admitted.add(wake);
          entry.wake = null;
        }
      }
    }
    return admitted;
  }

  /** A waiter with a higher limit may fit where those before it do not. */
  private boolean isBehindRefusals(Entry entry) {
    return !byRefusingKey.isEmpty()
        && entry.id.keys.asList().stream().anyMatch(key -> isBehindRefusals(entry, key));
  }

  private boolean isBehindRefusals(Entry entry, String key) {
    NavigableSet<Entry> refused = byRefusingKey.get(key);
    int window = window(key);
    return refused != null
        && refused.headSet(entry, false).stream()
                .filter(earlier -> earlier.permits >= entry.permits)
                .limit(window)
                .count()
            == window;
  }

  /** Returns how many refused waiters may keep their entries for a key. */
  private int window(String key) {
    return Math.max(MIN_WINDOW, recentGrants.count(key, nanoTime.getAsLong()));
  }

  private boolean isNearHead(Entry entry) {
    return entry.id.keys.asList().stream()
        .map(this::lastAdmissible)
        .allMatch(last -> last == null || entry.compareTo(last) <= 0);
  }

  private @Nullable Entry lastAdmissible(String key) {
    NavigableSet<Entry> queue = byKey.get(key);
    return queue == null || queue.size() < capacity
        ? null
        : queue.stream().skip(capacity - 1).findFirst().orElse(null);
  }

  private void setRefusedAt(Entry entry, @Nullable String key) {
    if (entry.refusedAt != null) {
      remove(byRefusingKey, entry.refusedAt, entry);
    }
    entry.refusedAt = key;
    if (key != null) {
      add(byRefusingKey, key, entry);
    }
  }

  private @Nullable Entry remove(Id id) {
    Entry entry = entries.remove(id);
    if (entry != null) {
      id.keys.asList().forEach(key -> remove(byKey, key, entry));
      if (entry.refusedAt != null) {
        remove(byRefusingKey, entry.refusedAt, entry);
      }
    }
    return entry;
  }

  private static void add(Map<String, NavigableSet<Entry>> index, String key, Entry entry) {
    index.computeIfAbsent(key, first -> new TreeSet<>()).add(entry);
  }

  private static void remove(Map<String, NavigableSet<Entry>> index, String key, Entry entry) {
    index.computeIfPresent(key, (same, all) -> all.remove(entry) && all.isEmpty() ? null : all);
  }

  /** Wakes nobody: the waiters that move up find out with their next periodic attempt. */
  private void forgetBefore(long time) {
    while (!entries.isEmpty()) {
      Entry oldest = entries.values().iterator().next();
      if (oldest.seenAt - time >= 0) {
        break;
      }
      remove(oldest.id);
    }
    Iterator<Long> grants = grantedAt.values().iterator();
    while (grants.hasNext() && grants.next() - time < 0) {
      grants.remove();
    }
  }
}
