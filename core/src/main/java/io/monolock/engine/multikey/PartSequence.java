// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.multikey;

import static java.util.Objects.requireNonNull;

import io.monolock.LockOptions;
import io.monolock.engine.lease.Acquisition;
import io.monolock.engine.lease.ExtendCommand;
import io.monolock.engine.lease.Hold;
import io.monolock.engine.runtime.EngineContext;
import io.monolock.engine.runtime.Nanos;
import io.monolock.engine.runtime.TimerWheel;
import io.monolock.store.LockKeys;
import io.monolock.store.StoreFailure;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Acquires a lock whose keys are in several partitions of the store, such as hash slots.
 *
 * <p>The parts are acquired one after the other in the store's order, and each is kept while the
 * next is awaited. Callers that wait only for partitions above those they hold cannot deadlock each
 * other.
 *
 * <p>The next part may still not come, because its holder waits for an earlier part in a nested
 * call, keeps it for long, or its node is down. Once the caller's {@link Patience} ends, it gives
 * its parts back and <em>leads</em> with the missing part: it waits for that one while it holds
 * nothing, and then takes the others. If one of those is missing in turn, it leads with that one.
 * Its patience grows each time, until one of these orders succeeds.
 *
 * <p>Each part waits in the ordinary queue for its keys, and the later ones use the lease of the
 * first. In the end, their holds are merged into one, so everything after the grant works as for
 * any other lock.
 *
 * <p>The sequence keeps the lease open from the first grant until it merges or gives back, so that
 * the lease cleans up every part. A generated token is never used again once a part was given back,
 * because a delayed release could hit it. To free one part, the caller therefore starts over. A
 * caller-supplied token cannot be replaced, so its caller keeps its parts for the whole wait.
 */
public final class PartSequence {

  /** The call that wants the whole lock. */
  public interface Caller {

    boolean isSingleAttempt();

    long waitDeadline();

    /** Creates a request that reports to the sequence and has the rank of this caller. */
    PartWait newRequest(Acquisition part);

    /** Accepts a hold on all keys. */
    void deliver(Hold whole);

    /** Starts the sequence again or fails, because the acquired parts had to be given back. */
    void startOver();
  }

  /** The wait for one part. */
  public interface PartWait {

    LockKeys keys();

    /** Returns when the request last came closer to its turn, or its queue was created. */
    long queueMovedAt();

    void enqueue();

    void withdraw();

    /**
     * Withdraws in favor of another request of the caller, so that the queue keeps its position.
     */
    void replaceWith(PartWait next);
  }

  private final EngineContext engine;
  private final OverlapArbiter arbiter;
  private final Caller caller;
  private final Acquisition acquisition;

  /** The parts acquired so far, or the merged hold until it is passed to the caller. */
  private final List<Hold> holds = new ArrayList<>();

  /** Whether a part was held during a wait, and so may have used up much of its TTL. */
  private boolean heldWhileWaiting;

  private final Patience inOrder = Patience.inOrder();
  private final Patience againstOrder = Patience.againstOrder();

  /** The index of the part that is acquired first. */
  private int lead;

  private @Nullable PartWait request;

  /** The patience that has run out for the lead, and when. Null if no part was missing. */
  private @Nullable Patience exhausted;

  private long exhaustedAt;

  /** How long the store took to grant the lead. */
  private long roundTrip;

  /** Whether the current request could not be served at once. */
  private boolean waiting;

  /** Limits the wait for the next part, or for the final renewal. */
  private TimerWheel.@Nullable Timeout timer;

  public PartSequence(
      EngineContext engine, OverlapArbiter arbiter, Caller caller, Acquisition acquisition) {
    this.engine = engine;
    this.arbiter = arbiter;
    this.caller = caller;
    this.acquisition = acquisition;
  }

  /** Requests the first part. The caller must hold none. */
  public void start() {
    lead = 0;
    exhausted = null;
    heldWhileWaiting = false;
    newRequest(lead, acquisition.options()).enqueue();
  }

  private PartWait newRequest(int index, LockOptions options) {
    waiting = false;
    request = caller.newRequest(acquisition.part(index, options));
    return request;
  }

  /** Returns the index of the part that follows those held: the lead, then the rest in order. */
  private int nextIndex() {
    return holds.size() <= lead ? holds.size() - 1 : holds.size();
  }

  private Patience patience() {
    return nextIndex() < lead ? againstOrder : inOrder;
  }

  public void onWaiting() {
    waiting = true;
    if (!holds.isEmpty()) {
      heldWhileWaiting = true;
      checkPatienceAt(patienceEnd());
    }
  }

  public void onGranted(Hold part) {
    request = null;
    engine.timers().cancel(timer);
    if (holds.isEmpty()) {
      onLeadGranted(part);
    }
    holds.add(part);
    part.lease().spanPartitions();
    part.lease().addRequester(this);
    part.startRefreshing();
    // In a transition of its own, because the queue of this part is still at work.
    engine.lock().afterUnlock(() -> engine.lock().run(this::advance));
  }

  private void onLeadGranted(Hold part) {
    long now = engine.now();
    roundTrip = Math.min(now - part.lease().grantRequestedAt(), Nanos.of(engine.commandTimeout()));
    if (exhausted != null) {
      exhausted.onGrantedAfter(now - exhaustedAt);
    }
  }

  private void advance() {
    if (holds.isEmpty()) {
      return; // The caller has left.
    }
    boolean complete = holds.size() == acquisition.parts().size();
    // Checking after every grant would take quadratic time.
    if ((waiting || complete) && !holds.stream().allMatch(Hold::isValid)) {
      startOver();
    } else if (complete) {
      merge();
    } else {
      long forReply = caller.isSingleAttempt() ? Nanos.of(engine.commandTimeout()) : 0;
      patience().start(engine.now(), roundTrip, forReply, engine.random());
      checkPatienceAt(patience().endWithoutReply());
      String token = holds.get(0).lease().token();
      newRequest(nextIndex(), acquisition.options().token(token)).enqueue();
    }
  }

  private long patienceEnd() {
    return waiting
        ? patience().end(requireNonNull(request).queueMovedAt())
        : patience().endWithoutReply();
  }

  private void checkPatienceAt(long time) {
    if (acquisition.options().token().isEmpty()) {
      engine.timers().cancel(timer);
      timer = engine.timers().at(time, this::checkPatience);
    }
  }

  private void checkPatience() {
    long end = patienceEnd();
    if (end > engine.now()) {
      checkPatienceAt(end);
    } else {
      leadWithMissingPart();
    }
  }

  private void leadWithMissingPart() {
    PartWait replaced = requireNonNull(request);
    exhausted = patience();
    exhaustedAt = engine.now();
    lead = nextIndex();
    heldWhileWaiting = false;
    if (caller.isSingleAttempt()) {
      giveBack(); // The new request must know that these keys are being released.
      newRequest(lead, acquisition.options()).enqueue();
    } else {
      List<Hold> acquired = takeHolds();
      replaced.replaceWith(newRequest(lead, acquisition.options()));
      release(acquired);
    }
  }

  /** Keys that an abandoned attempt took would block the waiters that are now ahead of it. */
  @SuppressWarnings("ReferenceEquality") // identifies the attempt in flight
  public void onAttemptAbandoned(PartWait displaced) {
    Runnable startOverIfWaiting =
        () -> {
          if (displaced == request
              && !holds.isEmpty()
              && holds.get(0).lease().mayOwnUnheld(displaced.keys())) {
            startOver();
          }
        };
    // In a later transition, when a refusal that caused this no longer counts as in flight.
    engine.lock().afterUnlock(() -> engine.lock().run(startOverIfWaiting));
  }

  private void startOver() {
    giveBack();
    caller.startOver();
  }

  private void merge() {
    Hold whole = Hold.merge(holds, acquisition);
    whole.lease().removeRequester(this);
    arbiter.onHeld(whole);
    holds.clear();
    holds.add(whole);
    if (heldWhileWaiting) {
      timer = engine.timers().at(caller.waitDeadline(), () -> finish(whole));
      RenewCommand renewal = new RenewCommand(whole);
      renewal.startTimeout();
      whole.extend(renewal);
    } else {
      finish(whole);
    }
  }

  private void finish(Hold whole) {
    if (holds.remove(whole)) {
      engine.timers().cancel(timer);
      caller.deliver(whole);
    }
  }

  /** Stops waiting, and gives up all that was acquired. */
  public void giveBack() {
    engine.timers().cancel(timer);
    if (request != null) {
      request.withdraw();
      request = null;
    }
    release(takeHolds());
  }

  private List<Hold> takeHolds() {
    List<Hold> acquired = List.copyOf(holds);
    holds.clear();
    return acquired;
  }

  private void release(List<Hold> acquired) {
    acquired.forEach(hold -> hold.lease().removeRequester(this));
    acquired.forEach(Hold::abandon);
  }

  /** Gives the caller a full TTL on all parts. If that fails, the earlier deadline stands. */
  private final class RenewCommand extends ExtendCommand {

    private final Hold whole;

    RenewCommand(Hold whole) {
      super(whole.lease(), whole.keys(), whole.options().initialTtl(), whole.context());
      this.whole = whole;
    }

    @Override
    protected void onResponse(Boolean owned) {
      if (owned) {
        whole.onExtended(requestedAt(), ttl());
      } else {
        whole.onOwnershipDenied(requestedAt());
      }
      finish(whole);
    }

    @Override
    protected void onFailure(StoreFailure failure) {
      finish(whole);
    }
  }
}
