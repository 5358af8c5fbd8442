// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.handle;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.engine.lease.Acquisition;
import io.monolock.engine.lease.ExtendCommand;
import io.monolock.engine.lease.Hold;
import io.monolock.engine.lease.Lease;
import io.monolock.engine.lease.LeaseCommand;
import io.monolock.engine.lease.LeaseRegistry;
import io.monolock.engine.runtime.EngineContext;
import io.monolock.engine.runtime.Failures;
import io.monolock.engine.runtime.ResultSubscription;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.StoreFailure;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;
import reactor.core.CoreSubscriber;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Signal;

/**
 * One subscription to {@code ReactiveLocker.attach}, which takes over a lock by its token.
 *
 * <p>An extension verifies that the token owns all keys. A fenced or weighted lock is then acquired
 * again, which returns the fencing token of the original grant, or verifies the weight. Instance
 * methods run under the engine lock.
 */
public final class AttachSubscription extends ResultSubscription<Lock> {

  private final LeaseRegistry leases;
  private final Acquisition acquisition;
  private final LockKeys keys;
  private final LockOptions options;
  private final LockStore store;

  private long requestedAt;

  private @Nullable Hold hold;

  /** Creates a request for the token in the acquisition's options. */
  public AttachSubscription(
      EngineContext engine,
      LeaseRegistry leases,
      Acquisition acquisition,
      LockStore store,
      CoreSubscriber<? super Lock> subscriber) {
    super(engine, subscriber);
    this.leases = leases;
    this.acquisition = acquisition;
    this.keys = acquisition.keys();
    this.options = acquisition.options();
    this.store = store;
  }

  @Override
  protected void start() {
    if (engine.isClosed()) {
      fail(Failures.closed(keys));
      return;
    }
    Lease lease = leases.open(acquisition, store);
    if (acquisition.hasSeveralParts()) {
      lease.spanPartitions();
    }
    requestedAt = engine.now();

    submit(new VerifyCommand(lease));
  }

  @Override
  protected void onCancel() {
    if (hold != null) {
      hold.discard();
    }
  }

  private static void submit(LeaseCommand<?> command) {
    command.startTimeout();
    command.lease().submit(command);
  }

  private void attach(LeaseCommand<?> confirmation, OptionalLong fencingToken) {
    if (!isRunning() || confirmation.isStale()) {
      complete(null);
      return;
    }
    Hold attached = confirmation.lease().attach(acquisition, fencingToken, requestedAt);
    hold = attached;
    completeWith(() -> deliver(attached));
  }

  private Signal<Lock> deliver(Hold attached) {
    if (engine.isClosed()) {
      attached.discard();
      return Signal.error(Failures.closed(keys));
    }
    if (attached.hasEnded()) {
      return Signal.complete();
    }
    if (!attached.isValid()) {
      attached.discard();
      return Signal.error(storeError(Failures.expiredBeforeDelivery()));
    }
    return Signal.next(LockHandle.open(engine, attached));
  }

  private LockStoreException storeError(StoreFailure failure) {
    return Failures.forCaller("attach to the lock on", keys, failure);
  }

  private final class VerifyCommand extends ExtendCommand {

    VerifyCommand(Lease lease) {
      super(lease, keys, options.ttl(), acquisition.context());
    }

    @Override
    protected void onResponse(Boolean owned) {
      if (!owned) {
        endStaleHolds();
        complete(null);
      } else if ((options.fenced() || options.weight() > 1) && isRunning() && !isStale()) {
        submit(new ReenterCommand(lease(), 0));
      } else {
        attach(this, OptionalLong.empty());
      }
    }

    /** The response also disproves the token's holds that were confirmed strictly earlier. */
    private void endStaleHolds() {
      for (Hold other : lease().holds()) {
        if (other.keys().asSet().containsAll(keys.asSet())) {
          other.onOwnershipDenied(requestedAt - 1);
        }
      }
    }

    @Override
    protected void onFailure(StoreFailure failure) {
      AttachSubscription.this.fail(storeError(failure));
    }
  }

  private final class ReenterCommand extends LeaseCommand<Grant> {

    private final int part;

    ReenterCommand(Lease lease, int part) {
      super(lease, Kind.ACQUIRE, acquisition.parts().get(part), acquisition.context());
      this.part = part;
    }

    @Override
    protected Mono<Grant> call() {
      return store.acquire(
          new AcquireRequest(
              keys(), lease().token(), options.metadata(), options.ttl(), options.fenced()));
    }

    @Override
    protected void onResponse(Grant response) {
      if (!(response instanceof Grant.Granted grant)) {
        complete(null);
      } else if (grant.fresh()) {
        // The lock ended between the two commands, and attaching must not acquire a new one.
        lease().releaseIfUnused(keys());
        complete(null);
      } else if (part + 1 < acquisition.parts().size() && isRunning() && !isStale()) {
        submit(new ReenterCommand(lease(), part + 1));
      } else {
        attach(this, grant.fencingToken());
      }
    }

    @Override
    protected void onFailure(StoreFailure failure) {
      AttachSubscription.this.fail(storeError(failure));
    }
  }
}
