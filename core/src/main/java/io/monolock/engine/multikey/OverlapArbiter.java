// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.multikey;

import static io.monolock.engine.multikey.OverlappingQueue.NO_HEAD;
import static java.util.Objects.requireNonNull;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.monolock.LockOptions;
import io.monolock.engine.lease.Hold;
import io.monolock.engine.runtime.Nanos;
import io.monolock.engine.runtime.TimerWheel;
import io.monolock.store.LockKeys;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Coordinates the wait queues of one locker that have keys in common, such as {a, b} and {a, c}.
 *
 * <p><b>Avoiding useless attempts.</b> When a key becomes free, it is briefly reserved for the
 * queue with the oldest head that is not known to lack another key. If that queue is refused, the
 * next one is chosen.
 *
 * <p><b>Avoiding starvation.</b> A waiter that lacks another key is therefore overtaken. After
 * eight times it is <em>starving</em>, and younger waiters for its keys neither attempt nor receive
 * handoffs. Strict FIFO order would deadlock a caller that holds b and requests a behind a waiter
 * for {a, b}. The protection therefore ends after one second, or when the waiter is refused
 * although no local caller holds any of its keys.
 *
 * <p>Waiters that the store's queue orders are not held back for each other. Its order can differ
 * from the local order, and each would then wait for the other.
 *
 * <p>Ordinary single-key queues cannot overlap each other, and are tracked only while another kind
 * of queue wants their key. Each key indexes its queues by age, and a scan that does not finish
 * within {@link #MAX_SCAN} queues continues in a later transition.
 */
public final class OverlapArbiter {

  private static final int MAX_OVERTAKES = 8;
  private static final Duration MAX_PROTECTION = Duration.ofSeconds(1);

  /** Bounds a reservation in case the attempt that it waits for gets no response. */
  private static final long MAX_RESERVATION = MILLISECONDS.toNanos(100);

  /** Bounds the wait for a local holder, in case its keys are lost unnoticed. */
  private static final long MAX_DEFERRAL = SECONDS.toNanos(1);

  private static final int MAX_SCAN = 64;

  private final TimerWheel timers;
  private final Function<String, @Nullable OverlappingQueue> singleKeyQueues;
  private final Map<String, KeyState> keyStates = new HashMap<>();
  private final Map<OverlappingQueue, Contender> contenders = new HashMap<>();

  /** A logical clock that orders refusals and releases. */
  private long eventCount;

  public OverlapArbiter(
      TimerWheel timers, Function<String, @Nullable OverlappingQueue> singleKeyQueues) {
    this.timers = timers;
    this.singleKeyQueues = singleKeyQueues;
  }

  // Membership

  public void onWaiterAdded(OverlappingQueue queue) {
    Contender contender = contenderOf(queue);
    if (contender != null) {
      contender.reindex();
    } else if (causesOverlap(queue) || !trackedKeys(queue.keys()).isEmpty()) {
      track(queue);
    }
  }

  /** Resets the starvation count, which belonged to the previous head. */
  public void onHeadChanged(OverlappingQueue queue) {
    Contender contender = contenderOf(queue);
    if (contender != null) {
      contender.refusedEvent = 0;
      resetStarvation(contender);
    }
  }

  /** Forgets a queue that has no waiters. */
  public void remove(OverlappingQueue queue) {
    onHeadChanged(queue);
    Contender contender = contenderOf(queue);
    if (contender != null) {
      contenders.remove(queue);
      for (KeyState key : contender.keys) {
        key.remove(contender);
        untrackIfUnneeded(key);
      }
    }
  }

  private static boolean causesOverlap(OverlappingQueue queue) {
    return queue.token() != null || queue.keys().size() > 1;
  }

  private void track(OverlappingQueue queue) {
    List<KeyState> keys = queue.keys().asList().stream().map(this::trackKey).toList();
    Contender contender = new Contender(queue, keys);
    contenders.put(queue, contender);
    keys.forEach(key -> key.add(contender));
    contender.reindex();
  }

  private KeyState trackKey(String name) {
    KeyState key = keyStates.get(name);
    if (key == null) {
      key = new KeyState(name);
      keyStates.put(name, key);
      OverlappingQueue singleKeyQueue = singleKeyQueues.apply(name);
      if (singleKeyQueue != null) {
        track(singleKeyQueue);
      }
    }
    return key;
  }

  /**
   * An overtaken single-key queue stays tracked, or a series of short-lived queues could starve it.
   */
  private void untrackIfUnneeded(KeyState key) {
    Contender single = key.singleKeyContender;
    if (key.overlappingQueues == 0 && (single == null || single.overtakes == 0)) {
      keyStates.remove(key.name);
      if (single != null) {
        contenders.remove(single.queue);
      }
    }
  }

  private @Nullable Contender contenderOf(OverlappingQueue queue) {
    return contenders.isEmpty() ? null : contenders.get(queue);
  }

  private List<KeyState> trackedKeys(LockKeys keys) {
    return keyStates.isEmpty()
        ? List.of()
        : keys.asList().stream().map(keyStates::get).filter(Objects::nonNull).toList();
  }

  /**
   * Returns the older queue that takes the turns of this locker for a caller with its own token, if
   * there is one. That is the oldest for the same single key, provided it wants a default lock.
   */
  public @Nullable OverlappingQueue oldestRival(OverlappingQueue queue) {
    Contender contender =
        queue.token() == null || queue.keys().size() > 1 ? null : contenderOf(queue);
    Contender oldest = contender == null ? null : contender.keys.get(0).candidateAfter(0);
    if (oldest == null || oldest == contender || !oldest.queue.keys().equals(queue.keys())) {
      return null;
    }
    LockOptions options = oldest.queue.headOptions();
    return options != null && !options.fair() && options.permits() == 1 ? oldest.queue : null;
  }

  /** Returns whether the store's queue decides the order between the heads of two queues. */
  private static boolean isOrderedByStore(OverlappingQueue younger, OverlappingQueue older) {
    LockOptions head = younger.headOptions();
    LockOptions other = older.headOptions();
    if (head == null || other == null || !younger.headNeedsEntry() || !older.headNeedsEntry()) {
      return false;
    }
    // In the store, readers wait only for writers, and so could starve a permit waiter.
    return !head.shared() || other.shared() || other.permits() == 1;
  }

  /** Returns whether this many older queues for one of the queue's keys wait in the store. */
  public boolean isBehindQueuesInStore(OverlappingQueue queue, int count) {
    Contender contender = contenderOf(queue);
    return contender != null
        && contender.keys.stream()
            .filter(key -> key.waiting.size() > count)
            .anyMatch(
                key ->
                    key.waiting.values().stream()
                        .limit(count)
                        .allMatch(older -> older != contender && older.queue.isInStoreQueue()));
  }

  // Starvation

  /** A waiter that needs the store to recover does not count. */
  public boolean hasStarvingWaiter(LockKeys keys) {
    return !keyStates.isEmpty()
        && trackedKeys(keys).stream()
            .anyMatch(
                key ->
                    !key.starving.isEmpty()
                        && !key.starving.firstEntry().getValue().queue.isStoreFailing());
  }

  public boolean isBehindStarvingWaiter(OverlappingQueue queue) {
    Contender contender = contenderOf(queue);
    return contender != null && contender.isBehindStarvingWaiter();
  }

  /** Records that the waiter with the given arrival got the queue's keys. */
  public void onGranted(OverlappingQueue queue, long arrival, Hold hold) {
    for (KeyState key : trackedKeys(queue.keys())) {
      key.setHolder(hold);
      countOvertakes(key, 0, arrival);
    }
    onHeadChanged(queue);
  }

  /** Records a hold that has replaced those which the queues of its parts granted. */
  void onHeld(Hold hold) {
    trackedKeys(hold.keys()).forEach(key -> key.setHolder(hold));
  }

  /** Starving queues are skipped, so each queue is visited at most eight times between resets. */
  private void countOvertakes(KeyState key, long scannedUpTo, long overtaker) {
    long cursor = scannedUpTo;
    for (int i = 0; i < MAX_SCAN; i++) {
      Map.Entry<Long, Contender> next = key.waiting.higherEntry(cursor);
      if (next == null || next.getKey() >= overtaker) {
        return;
      }
      cursor = next.getKey();
      next.getValue().onOvertakenBy(overtaker);
    }
    long resumeAfter = cursor;
    timers.after(Duration.ZERO, () -> countOvertakes(key, resumeAfter, overtaker));
  }

  private void resetStarvation(Contender contender) {
    boolean blockedOthers = contender.isStarving();
    contender.resetOvertakes();
    blockedOthers |= contender.cancelReservations();
    if (blockedOthers) {
      wakeLater(chooseNext(contender.keys));
    }
    contender.keys.forEach(this::untrackIfUnneeded);
  }

  // Reservations

  /**
   * Asks whether a refused queue should attempt again now.
   *
   * @param speculative true if only a hint prompts the attempt, false if the retry spec demands it
   * @return until when to defer the attempt, or a time that has passed to go ahead
   */
  public long requestAttempt(OverlappingQueue queue, boolean speculative, long now) {
    Contender contender = contenderOf(queue);
    if (contender == null) {
      return Nanos.PAST;
    }
    long blockedUntil = contender.blockedUntil(speculative, now);
    if (blockedUntil > now) {
      standBy(queue);
    } else if (speculative) {
      contender.reserveKeys(now);
    }
    return blockedUntil;
  }

  /** Records that the queue does not attempt now and wants to be woken when it can. */
  public void standBy(OverlappingQueue queue) {
    Contender contender = requireNonNull(contenderOf(queue));
    contender.refusedEvent = 0;
    passReservationsOn(contender);
  }

  /**
   * Handles an unsuccessful attempt.
   *
   * @param conclusive whether the next queue would be refused too, and so need not be woken
   */
  public void onRefused(OverlappingQueue queue, long requestedAt, boolean conclusive) {
    Contender contender = contenderOf(queue);
    if (contender == null) {
      return;
    }
    if (contender.consumeStaleRefusal(requestedAt)) {
      wakeLater(List.of(queue));
      return;
    }
    contender.refusedEvent = ++eventCount;
    if (conclusive) {
      contender.cancelReservations();
    }
    if (contender.keys.stream().anyMatch(KeyState::isHeldLocally)) {
      passReservationsOn(contender);
    } else {
      resetStarvation(contender); // Blocking local waiters does not help against another process.
    }
  }

  /** Records that keys were freed, and returns the queues that should attempt now. */
  public List<OverlappingQueue> onKeysFreed(LockKeys keys) {
    List<KeyState> freed = trackedKeys(keys);
    for (KeyState key : freed) {
      key.setHolder(null);
      key.freedEvent = ++eventCount;
    }
    return chooseNext(freed);
  }

  private void passReservationsOn(Contender contender) {
    if (contender.cancelReservations()) {
      wakeLater(chooseNext(contender.keys));
    }
  }

  private List<OverlappingQueue> chooseNext(List<KeyState> keys) {
    if (keys.isEmpty()) {
      return List.of();
    }
    List<OverlappingQueue> chosen = new ArrayList<>();
    Set<Contender> visited = new HashSet<>();
    for (KeyState key : keys) {
      reserveForOldest(key, 0, visited).ifPresent(chosen::add);
    }
    return List.copyOf(chosen);
  }

  /**
   * Reserves an available key for the oldest queue that can use it, and returns that queue.
   *
   * @param visited the contenders already examined for another key, which are skipped
   */
  private Optional<OverlappingQueue> reserveForOldest(
      KeyState key, long scannedUpTo, Set<Contender> visited) {
    timers.cancel(key.pendingScan);
    long now = timers.now();
    if (!key.isAvailable(now)) {
      return Optional.empty();
    }
    long cursor = scannedUpTo;
    boolean passedStoreQueue = false;
    for (int i = 0; i < MAX_SCAN; i++) {
      Contender candidate = key.candidateAfter(cursor);
      if (candidate == null) {
        return Optional.empty();
      }
      // Wake only the oldest waiter in the store's queue. The store wakes the others.
      boolean leftToStore = passedStoreQueue && candidate.isWaitingInStore();
      passedStoreQueue |= candidate.isWaitingInStore();
      if (!leftToStore && visited.add(candidate) && candidate.isWorthAttempting(now)) {
        candidate.reserveKeys(now);
        return Optional.of(candidate.queue);
      }
      cursor = candidate.arrival;
    }
    if (!passedStoreQueue) {
      long resumeAfter = cursor;
      key.pendingScan =
          timers.after(
              Duration.ZERO,
              () ->
                  reserveForOldest(key, resumeAfter, new HashSet<>())
                      .ifPresent(OverlappingQueue::attemptNow));
    }
    return Optional.empty();
  }

  /** Uses a new transition, because each queue that stands by would recursively wake the next. */
  private void wakeLater(List<OverlappingQueue> queues) {
    queues.forEach(queue -> timers.after(Duration.ZERO, queue::attemptNow));
  }

  /** The arbiter's view of one queue. */
  private final class Contender {

    private final OverlappingQueue queue;
    private final List<KeyState> keys;

    /** The arrival of the head, under which this contender is indexed at each of its keys. */
    private long arrival = NO_HEAD;

    /** The event of the last refusal, or 0 if the queue has a reason to attempt anyway. */
    private long refusedEvent;

    private int overtakes;
    private long lastOvertaker;

    /** An attempt requested up to this time competed with the waiters that are now held back. */
    private long staleUntil = Nanos.PAST;

    private TimerWheel.@Nullable Timeout protectionTimer;

    Contender(OverlappingQueue queue, List<KeyState> keys) {
      this.queue = queue;
      this.keys = keys;
    }

    boolean isStarving() {
      return overtakes >= MAX_OVERTAKES;
    }

    boolean isWaitingInStore() {
      return refusedEvent != 0 && queue.isInStoreQueue();
    }

    void reindex() {
      long headArrival = queue.headArrival();
      for (KeyState key : keys) {
        key.waiting.remove(arrival);
        key.starving.remove(arrival);
        if (headArrival != NO_HEAD) {
          (isStarving() ? key.starving : key.waiting).put(headArrival, this);
        }
      }
      arrival = headArrival;
    }

    void onOvertakenBy(long overtaker) {
      if (overtaker == lastOvertaker) {
        return; // The same grant, seen at another key.
      }
      lastOvertaker = overtaker;
      overtakes++;
      if (isStarving()) {
        staleUntil = timers.now();
        protectionTimer = timers.after(MAX_PROTECTION, () -> onHeadChanged(queue));
        reindex();
      }
    }

    void resetOvertakes() {
      overtakes = 0;
      staleUntil = Nanos.PAST;
      timers.cancel(protectionTimer);
      reindex();
    }

    /** Returns whether the refused attempt predates the protection. True at most once. */
    boolean consumeStaleRefusal(long requestedAt) {
      boolean stale = requestedAt <= staleUntil;
      staleUntil = Nanos.PAST;
      return stale;
    }

    boolean isBehindStarvingWaiter() {
      for (KeyState key : keys) {
        if (key.oldestStarvingArrival() < arrival
            && !isOrderedByStore(queue, key.starving.firstEntry().getValue().queue)) {
          return true;
        }
      }
      return false;
    }

    boolean isWorthAttempting(long now) {
      return blockedUntil(true, now) <= now
          && !isBehindStarvingWaiter()
          && keys.stream().anyMatch(key -> key.freedEvent >= refusedEvent);
    }

    long blockedUntil(boolean speculative, long now) {
      long until = Nanos.PAST;
      for (KeyState key : keys) {
        until = Math.max(until, key.blockedUntil(this, speculative, now));
      }
      return until;
    }

    void reserveKeys(long now) {
      keys.forEach(key -> key.reserve(this, now + MAX_RESERVATION));
    }

    /** Returns whether any key was reserved for this contender. */
    boolean cancelReservations() {
      boolean any = false;
      for (KeyState key : keys) {
        if (key.reservedFor == this) {
          key.reserve(null, Nanos.PAST);
          any = true;
        }
      }
      return any;
    }
  }

  /** The arbiter's view of one key. */
  private static final class KeyState {

    private final String name;

    // Each contender that has a head is in one of these maps, by arrival.
    private final NavigableMap<Long, Contender> waiting = new TreeMap<>();
    private final NavigableMap<Long, Contender> starving = new TreeMap<>();

    private int overlappingQueues;
    private @Nullable Contender singleKeyContender;

    /** The latest local hold on this key, until the key is freed. */
    private @Nullable Hold holder;

    private @Nullable Contender reservedFor;
    private long reservedUntil = Nanos.PAST;
    private long freedEvent;
    private TimerWheel.@Nullable Timeout pendingScan;

    KeyState(String name) {
      this.name = name;
    }

    void add(Contender contender) {
      if (causesOverlap(contender.queue)) {
        overlappingQueues++;
      } else {
        singleKeyContender = contender;
      }
    }

    void remove(Contender contender) {
      if (contender == singleKeyContender) {
        singleKeyContender = null;
      } else {
        overlappingQueues--;
      }
    }

    void setHolder(@Nullable Hold hold) {
      holder = hold;
      reserve(null, Nanos.PAST);
    }

    void reserve(@Nullable Contender contender, long until) {
      reservedFor = contender;
      reservedUntil = until;
    }

    /** An ended hold counts until the store has freed or transferred its keys. */
    boolean isHeldLocally() {
      return holder != null;
    }

    boolean isAvailable(long now) {
      return exclusiveHolder() == null && reservedUntil <= now;
    }

    long oldestStarvingArrival() {
      return starving.isEmpty() ? NO_HEAD : starving.firstKey();
    }

    /**
     * Returns the next contender by age. The oldest starving one is the last: it blocks the rest.
     */
    @Nullable Contender candidateAfter(long arrival) {
      long last = oldestStarvingArrival();
      Map.Entry<Long, Contender> next = waiting.higherEntry(arrival);
      if (next != null && next.getKey() < last) {
        return next.getValue();
      }
      return arrival < last ? starving.get(last) : null;
    }

    long blockedUntil(Contender contender, boolean speculative, long now) {
      Hold hold = exclusiveHolder();
      OverlappingQueue queue = contender.queue;
      if (hold != null
          && !hold.keys().equals(queue.keys())
          && !hold.lease().token().equals(queue.token())) {
        return speculative ? now + MAX_DEFERRAL : Nanos.PAST;
      }
      return contender == reservedFor ? Nanos.PAST : reservedUntil;
    }

    private @Nullable Hold exclusiveHolder() {
      return holder != null && !holder.hasEnded() && holder.lease().isExclusive() ? holder : null;
    }
  }
}
