// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import io.monolock.LockOptions;
import io.monolock.engine.lease.Acquisition;
import io.monolock.engine.lease.ExtendCommand;
import io.monolock.engine.lease.Hold;
import io.monolock.engine.runtime.EngineContext;
import io.monolock.engine.runtime.TimerWheel;
import io.monolock.store.StoreFailure;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Acquires a lock whose keys are in several partitions of the store, such as hash slots.
 *
 * <p>The parts are acquired one after the other in the store's order, and each is kept while the
 * next is awaited. A caller therefore waits only for partitions above those it holds, which rules
 * out a deadlock, and it never has to win the same part twice.
 *
 * <p>Each part waits in the ordinary queue for its keys, and the later ones use the lease of the
 * first. In the end, their holds are merged into one, so everything after the grant works as for
 * any other lock. A generated token is never used again once parts were given back, because a
 * delayed release could hit it.
 */
final class PartSequence {

  private final EngineContext engine;
  private final WaitQueues queues;
  private final AcquireSubscription caller;
  private final Acquisition acquisition;

  /** The parts acquired so far, or the merged hold until it is passed to the caller. */
  private final List<Hold> holds = new ArrayList<>();

  /** Whether a part was held during a wait, and so may have used up much of its TTL. */
  private boolean heldWhileWaiting;

  private @Nullable AcquireRequest request;
  private TimerWheel.@Nullable Timeout renewalLimit;

  PartSequence(WaitQueues queues, AcquireSubscription caller, Acquisition acquisition) {
    this.engine = queues.engine();
    this.queues = queues;
    this.caller = caller;
    this.acquisition = acquisition;
  }

  void onWaiting() {
    heldWhileWaiting = !holds.isEmpty();
  }

  void onGranted(Hold part) {
    holds.add(part);
    part.lease().spanPartitions();
    part.startRefreshing();
    // In a transition of its own, because the queue of this part is still at work.
    engine.lock().afterUnlock(() -> engine.lock().run(this::advance));
  }

  private void advance() {
    if (holds.isEmpty()) {
      return; // The caller has left.
    }
    if (!holds.stream().allMatch(Hold::isValid)) {
      giveBack();
      caller.onPartLost();
    } else if (holds.size() < acquisition.parts().size()) {
      LockOptions options = acquisition.options().token(holds.get(0).lease().token());
      request = new AcquireRequest(queues, caller, acquisition.part(holds.size(), options));
      request.enqueue();
    } else {
      merge();
    }
  }

  private void merge() {
    Hold whole = Hold.merge(holds, acquisition);
    queues.arbiter().onHeld(whole);
    holds.clear();
    holds.add(whole);
    if (heldWhileWaiting) {
      renewalLimit = engine.timers().at(caller.waitDeadline(), () -> finish(whole));
      RenewCommand renewal = new RenewCommand(whole);
      renewal.startTimeout();
      whole.extend(renewal);
    } else {
      finish(whole);
    }
  }

  private void finish(Hold whole) {
    if (holds.remove(whole)) {
      engine.timers().cancel(renewalLimit);
      caller.deliver(whole);
    }
  }

  /** Stops waiting, and gives up all that was acquired. */
  void giveBack() {
    engine.timers().cancel(renewalLimit);
    if (request != null) {
      request.withdraw();
    }
    List<Hold> acquired = List.copyOf(holds);
    holds.clear();
    acquired.forEach(Hold::abandon);
  }

  /** Gives the caller a full TTL on all parts. If that fails, the earlier deadline stands. */
  private final class RenewCommand extends ExtendCommand {

    private final Hold whole;

    RenewCommand(Hold whole) {
      super(whole.lease(), whole.keys(), whole.options().ttl(), whole.context());
      this.whole = whole;
    }

    @Override
    protected void onResponse(Boolean owned) {
      if (owned) {
        whole.onExtended(this);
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
