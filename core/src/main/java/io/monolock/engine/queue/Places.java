// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static java.util.Objects.requireNonNullElse;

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
 * <p>An exclusive head has one place. Consecutive waiters for one semaphore have as many as could
 * hold it together, but once it is contended, no more than the {@link PermitWindow} allows. Readers
 * have one until it is granted, as they all enter or none does, and so do waiters for several keys,
 * as their entries reserve keys that are free.
 */
final class Places {

  static final int MAX_PLACES = 32;
  private static final Comparator<Place> BY_RANK = Comparator.comparingLong(Place::rank);

  private final WaitQueues queues;
  private final WaitQueue queue;
  private final PermitWindow window;
  private final List<Place> places = new ArrayList<>(1);

  /** Whether a free permit or a read lock was granted since the last unsuccessful attempt. */
  private boolean mayHaveRoom;

  Places(WaitQueues queues, WaitQueue queue) {
    this.queues = queues;
    this.queue = queue;
    this.window = queues.newPermitWindow();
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
    List<AcquireRequest> unplaced =
        front(waiters, waiters.isEmpty() ? 0 : width(waiters.iterator().next()));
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
        && waiter.permits() == waiters.iterator().next().permits();
  }

  private List<AcquireRequest> front(Collection<AcquireRequest> waiters, int width) {
    List<AcquireRequest> front = new ArrayList<>(Math.min(waiters.size(), width));
    int weight = 0;
    for (AcquireRequest waiter : waiters) {
      weight += waiter.options().weight();
      if (!front.isEmpty()
          && (front.size() >= width
              || waiter.permits() != front.get(0).permits()
              || weight > waiter.permits())) {
        break;
      }
      front.add(waiter);
    }
    return front;
  }

  private int width(AcquireRequest waiter) {
    boolean queuesAhead = !waiter.isReader() && waiter.keys().size() == 1;
    if (!queuesAhead && !mayHaveRoom) {
      return 1;
    }
    return queue.isContended() && !waiter.isReader() ? window.size() : MAX_PLACES;
  }

  @Nullable Place firstDue(long now) {
    for (Place place : places) {
      if (place.schedule().isDue(now)) {
        return place;
      }
    }
    return null;
  }

  /** Returns whether a waiter's own attempt is yet to be answered. */
  boolean isAwaitingResponse(AcquireRequest waiter) {
    Place place = placeOf(waiter);
    return place != null && place.isInFlight() && !place.hasEarlyGrant();
  }

  /** Returns a place whose early grant need not wait any longer, preferably that of the head. */
  @Nullable Place withDueGrant(AcquireRequest head, long now) {
    Place due = null;
    for (Place place : places) {
      due = place.hasEarlyGrant() && (due == null || place.waiter() == head) ? place : due;
    }
    return due == null || (due.earlyGrantDueAt() > now && isAwaitingResponse(head)) ? null : due;
  }

  private @Nullable Place placeOf(AcquireRequest waiter) {
    for (Place place : places) {
      if (place.waiter() == waiter) {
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
   * use goes to its own place, because any other would get another such grant.
   *
   * <p>A transfer replaces a release and adds no command, so it may go beyond the window.
   */
  Place transferRecipient(Lease from, Collection<AcquireRequest> waiters) {
    if (!from.wasHeld()) {
      return requireNonNullElse(placeOf(waiters.iterator().next()), first());
    }
    for (Place place : places) {
      if (!place.isTransferring() && !place.hasEarlyGrant()) {
        return place;
      }
    }
    for (AcquireRequest waiter : front(waiters, MAX_PLACES)) {
      if (placeOf(waiter) == null && places.size() < MAX_PLACES) {
        Place added = new Place(queues, queue, waiter);
        places.add(added);
        return added;
      }
    }
    return first();
  }

  /** Removes a place, which the caller must close. */
  void remove(Place place) {
    places.remove(place);
  }

  /** Removes the place of a granted attempt, which the caller must close. */
  void onGranted(AcquireCommand attempt) {
    if (needsPermit(attempt) && !attempt.place().wasRefused()) {
      window.onGrantedAtOnce();
    }
    attempt.place().onGranted(attempt);
    remove(attempt.place());
    mayHaveRoom = !attempt.lease().isExclusive() && (mayHaveRoom || !attempt.isTransfer());
  }

  void onUnsuccessful(AcquireCommand attempt) {
    mayHaveRoom = false;
    if (needsPermit(attempt)) {
      window.onUnsuccessful();
    }
  }

  private static boolean needsPermit(AcquireCommand attempt) {
    return attempt.options().permits() > 1 && !attempt.options().shared();
  }
}
