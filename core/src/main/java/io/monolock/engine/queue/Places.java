// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import io.monolock.engine.lease.Lease;
import io.monolock.engine.runtime.Nanos;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The {@link Place}s of a wait queue, in the order of their entries in the store's queue.
 *
 * <p>An exclusive head has one place. Consecutive permit waiters of equal weight have as many as
 * could be admitted at once. Readers have one until it is granted, as they all enter or none does,
 * and so do waiters for several keys, as their entries reserve keys that are free.
 */
final class Places {

  static final int MAX_PLACES = 32;
  private static final Comparator<Place> BY_RANK = Comparator.comparingLong(Place::rank);

  private final WaitQueues queues;
  private final WaitQueue queue;
  private final List<Place> places = new ArrayList<>(1);

  /** Whether a free permit or a read lock was granted since the last unsuccessful attempt. */
  private boolean mayHaveRoom;

  Places(WaitQueues queues, WaitQueue queue) {
    this.queues = queues;
    this.queue = queue;
  }

  boolean isEmpty() {
    return places.isEmpty();
  }

  Place first() {
    return places.get(0);
  }

  List<Place> all() {
    return places;
  }

  boolean mayHaveRoom() {
    return mayHaveRoom;
  }

  /**
   * Gives each waiter at the front a place, preferably one whose waiter has gone.
   *
   * @return the places that were removed, which the caller must close
   */
  List<Place> assign(Collection<AcquireRequest> waiters) {
    List<AcquireRequest> unplaced = front(waiters);
    Deque<Place> spare = null;
    for (Place place : places) {
      if (!unplaced.remove(place.waiter()) && !continues(place, waiters)) {
        spare = spare == null ? new ArrayDeque<>() : spare;
        spare.add(place);
      }
    }
    for (AcquireRequest waiter : unplaced) {
      if (spare == null || spare.isEmpty()) {
        places.add(new Place(queues, queue, waiter));
      } else {
        spare.remove().assignTo(waiter);
      }
    }
    if (spare != null) {
      places.removeAll(spare);
    }
    places.sort(BY_RANK);
    return spare == null ? List.of() : List.copyOf(spare);
  }

  /** An attempt to share the keys with the head is not given up because another was refused. */
  private boolean continues(Place place, Collection<AcquireRequest> waiters) {
    AcquireRequest waiter = place.waiter();
    return place.isInFlight()
        && waiter.permits() > 1
        && queue.contains(waiter)
        && waiter.needsSameRoomAs(waiters.iterator().next());
  }

  private List<AcquireRequest> front(Collection<AcquireRequest> waiters) {
    List<AcquireRequest> front = new ArrayList<>(Math.min(waiters.size(), MAX_PLACES));
    for (AcquireRequest waiter : waiters) {
      if (!front.isEmpty()
          && (front.size() >= width(waiter) || !waiter.needsSameRoomAs(front.get(0)))) {
        break;
      }
      front.add(waiter);
    }
    return front;
  }

  private int width(AcquireRequest waiter) {
    boolean queuesAhead = !waiter.isReader() && waiter.keys().size() == 1;
    int maxHolders = waiter.permits() / waiter.options().weight();
    return !queuesAhead && !mayHaveRoom() ? 1 : Math.min(maxHolders, MAX_PLACES);
  }

  @Nullable Place firstDue(long now) {
    for (Place place : places) {
      if (place.schedule().isDue(now)) {
        return place;
      }
    }
    return null;
  }

  long nextAttemptAt() {
    long time = Nanos.NEVER;
    for (Place place : places) {
      time = Math.min(time, place.schedule().nextAttemptAt());
    }
    return time;
  }

  void start(AcquireCommand attempt, Duration timeout, boolean watch) {
    attempt.place().start(attempt, timeout, watch);
    places.sort(BY_RANK);
  }

  /**
   * Returns the place to which a lease should transfer its keys. A grant that the head could not
   * use goes to the front, because a later place would get another such grant.
   */
  Place transferRecipient(Lease from) {
    return from.wasHeld()
        ? places.stream().filter(place -> !place.isTransferring()).findFirst().orElse(first())
        : first();
  }

  /** Removes a place, which the caller must close. */
  void remove(Place place) {
    places.remove(place);
  }

  /** Removes the place of a granted attempt, which the caller must close. */
  void onGranted(AcquireCommand attempt) {
    attempt.place().onGranted(attempt);
    remove(attempt.place());
    mayHaveRoom = !attempt.lease().isExclusive() && (mayHaveRoom || !attempt.isTransfer());
  }

  void onUnsuccessful() {
    mayHaveRoom = false;
  }
}
