// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.waiting;

import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.Turn;
import java.time.Duration;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.TreeSet;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Limits how many waiters of one store queue in Redis for the same key.
 *
 * <p>Every key set and caller-supplied token waits separately, and renews its queue entry about
 * once a second. A waiter that is behind many others of this store cannot be served, so the gate
 * refuses it without a call and wakes it when it has moved up. It then enters the queue in Redis at
 * the position that its waiting time has earned. All waiters of one gate must be of a kind that
 * waits for each other.
 */
public final class QueueGate {

  /** How many waiters for an exclusive lock are admitted. */
  public static final int MAX_AHEAD = 8;

  /** How many permit waiters are admitted: as many as a locker queues for one key set. */
  private static final int MAX_PERMIT_WAITERS = 32;

  /** As in Redis, a waiter that makes no attempt for this long is forgotten. */
  private static final Duration ENTRY_TTL = Duration.ofSeconds(3);

  static final Grant REFUSAL = new Grant.Busy(Optional.of(ENTRY_TTL), MAX_AHEAD, false);

  private record Id(LockKeys keys, String token) {}

  /**
   * A waiter's last attempt.
   *
   * @param wake null once the waiter is admitted; it may then have an entry in Redis to keep alive
   */
  private record Entry(Id id, long arrival, long sequence, long seenAt, @Nullable Runnable wake)
      implements Comparable<Entry> {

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
  private long sequence;

  private QueueGate(LongSupplier nanoTime, int capacity) {
    this.nanoTime = nanoTime;
    this.capacity = capacity;
  }

  public static QueueGate forWriters(LongSupplier nanoTime) {
    return new QueueGate(nanoTime, MAX_AHEAD);
  }

  static QueueGate forPermits(LongSupplier nanoTime) {
    return new QueueGate(nanoTime, MAX_PERMIT_WAITERS);
  }

  /**
   * Records an attempt, and returns whether to send it.
   *
   * @param wake wakes the waiter; if null, the attempt is always sent
   */
  public synchronized boolean admit(
      LockKeys keys, String token, Turn turn, @Nullable Runnable wake) {
    long now = nanoTime.getAsLong();
    forgetBefore(now - ENTRY_TTL.toNanos());
    Id id = new Id(keys, token);
    Entry previous = remove(id);
    Entry entry =
        previous != null && turn.hasPlace()
            ? new Entry(id, previous.arrival, previous.sequence, now, wake)
            : new Entry(id, now - turn.waited().toNanos(), sequence++, now, wake);
    // If another caller with the same token was served meanwhile, this one reenters ahead of the
    // queue.
    boolean mayReenter = grantedAt.getOrDefault(token, entry.arrival) - entry.arrival > 0;
    boolean admitted =
        wake == null
            || mayReenter
            || (previous != null && previous.wake == null)
            || isNearHead(entry);
    add(admitted ? new Entry(id, entry.arrival, entry.sequence, now, null) : entry);
    return admitted;
  }

  /** Admits the next attempts of a token that holds some of the keys, as others may wait for it. */
  synchronized void exempt(LockKeys keys, String token) {
    long now = nanoTime.getAsLong();
    forgetBefore(now - ENTRY_TTL.toNanos());
    entries.computeIfAbsent(new Id(keys, token), id -> new Entry(id, now, sequence++, now, null));
  }

  public void granted(LockKeys keys, String token) {
    synchronized (this) {
      if (entries.size() > capacity) {
        grantedAt.remove(token);
        grantedAt.put(token, nanoTime.getAsLong());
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
      next =
          keys.asList().stream()
              .flatMap(key -> Stream.ofNullable(lastAdmissible(key)))
              .flatMap(entry -> Stream.ofNullable(entry.wake))
              .distinct()
              .toList();
    }
    next.forEach(Runnable::run);
  }

  private boolean isNearHead(Entry entry) {
    return entry.id.keys.asList().stream()
        .map(this::lastAdmissible)
        .allMatch(last -> last == null || entry.compareTo(last) < 0);
  }

  private @Nullable Entry lastAdmissible(String key) {
    NavigableSet<Entry> queue = byKey.get(key);
    return queue == null || queue.size() < capacity
        ? null
        : queue.stream().skip(capacity - 1).findFirst().orElse(null);
  }

  private void add(Entry entry) {
    entries.put(entry.id, entry);
    entry
        .id
        .keys
        .asList()
        .forEach(key -> byKey.computeIfAbsent(key, any -> new TreeSet<>()).add(entry));
  }

  private @Nullable Entry remove(Id id) {
    Entry entry = entries.remove(id);
    if (entry != null) {
      for (String key : id.keys.asList()) {
        byKey.computeIfPresent(
            key, (any, queue) -> queue.remove(entry) && queue.isEmpty() ? null : queue);
      }
    }
    return entry;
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
