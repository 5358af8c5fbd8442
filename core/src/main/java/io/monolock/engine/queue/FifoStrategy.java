// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import io.monolock.LockOptions;
import io.monolock.engine.queue.Attempt.Plan;
import io.monolock.engine.runtime.Nanos;
import io.monolock.store.Grant;
import org.jspecify.annotations.Nullable;

/** The lock types that always wait in the store's queue, ordered by the start of their call. */
abstract sealed class FifoStrategy implements WaitStrategy {

  final WaitQueue queue;

  private FifoStrategy(WaitQueue queue) {
    this.queue = queue;
  }

  @Override
  public final boolean isFifo() {
    return true;
  }

  @Override
  public final boolean needsEntry() {
    return !queue.isSingleAttempt();
  }

  @Override
  public final long waitingSince(Waiter waiter) {
    return waiter.call().startedAt();
  }

  @Override
  public final Plan planAttempt(Place place, boolean isTransfer) {
    queue.recallContention();
    boolean expectsRefusal = !place.hasAttempted() && isFarBack(place.waiter());
    boolean joins = needsEntry() && (expectsRefusal || isTransfer || queue.mayJoinStoreQueue());
    boolean subscribesFirst =
        !isTransfer && (expectsRefusal || queue.isNotified()) && waitsForRoom(place);
    return new Plan(false, joins, waitingSince(place.waiter()), subscribesFirst, RecentSlices.NEW);
  }

  /** Returns whether earlier waiters of this locker alone will take all room on one of the keys. */
  boolean isFarBack(Waiter waiter) {
    return !queue.isPrivate() && queue.queues().arbiter().isBehindQueuesInStore(queue, MAX_PLACES);
  }

  /** Returns whether a place of a busy queue must expect a refusal. */
  boolean waitsForRoom(Place place) {
    return true;
  }

  /**
   * A fair exclusive lock: only the head talks to the store, and it parks once it is first there.
   */
  static final class FairLock extends FifoStrategy {

    FairLock(WaitQueue queue) {
      super(queue);
    }

    @Override
    public boolean mayPark(LockOptions options, Grant.Busy refusal) {
      return refusal.ahead() < 1 && !refusal.shared();
    }
  }

  /**
   * A semaphore: consecutive waiters talk to the store together, but once it is contended, no more
   * than the {@link PermitWindow} allows.
   */
  static final class Permit extends FifoStrategy {

    /** A waiter further back has time to be notified before its turn. */
    private static final int MAX_AHEAD_TO_PARK = 8;

    private final PermitWindow window;

    Permit(WaitQueue queue) {
      super(queue);
      this.window = new PermitWindow(!queue.queues().isPermitOrderApproximate());
    }

    @Override
    public int maxPlaces() {
      if (queue.keys().size() > 1 && !queue.hasSeenRoom()) {
        // More entries would reserve free keys, unless grants show that all keys change holders.
        return Math.max(1, window.sizeForOrder(queue.engine().now()));
      }
      return queue.isContended() ? window.size(queue.engine().now()) : MAX_PLACES;
    }

    @Override
    public boolean needsEntriesAtOnce() {
      return window.sizeForOrder(queue.engine().now()) > PermitWindow.MIN_IN_FIFO_ORDER;
    }

    @Override
    boolean isFarBack(Waiter waiter) {
      return waiter.options().permits() <= MAX_PLACES && super.isFarBack(waiter);
    }

    /** Weighted waiters do not park, because the store signals one waiter for each free permit. */
    @Override
    public boolean mayPark(LockOptions options, Grant.Busy refusal) {
      return options.weight() == 1
          && refusal.shared()
          && refusal.ahead() < Math.min(options.permits(), MAX_AHEAD_TO_PARK);
    }

    @Override
    public void onGranted(Plan plan, boolean afterRefusal) {
      window.onGranted(queue.engine().now(), afterRefusal);
    }

    @Override
    public long onUnsuccessful(Plan plan, long requestedAt, Grant.@Nullable Busy refusal) {
      window.onUnsuccessful();
      if (refusal != null) {
        window.onRoundTrip(queue.engine().now() - requestedAt);
      }
      return Nanos.NEVER;
    }
  }

  /**
   * A read lock. Readers all enter or none does, so the first waits alone, and the others follow
   * its grant. They need another round trip in any case, so none parks.
   */
  static final class Reader extends FifoStrategy {

    Reader(WaitQueue queue) {
      super(queue);
    }

    @Override
    public boolean competesWithOwnType() {
      return false;
    }

    @Override
    public int maxPlaces() {
      return queue.hasSeenRoom() ? MAX_PLACES : 1;
    }

    @Override
    boolean waitsForRoom(Place place) {
      return place.isFirst();
    }

    @Override
    boolean isFarBack(Waiter waiter) {
      return false;
    }
  }
}
