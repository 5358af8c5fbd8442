// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import static java.util.Objects.requireNonNull;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.monolock.LockLostException;
import io.monolock.LockStoreException;
import io.monolock.engine.runtime.EngineContext;
import io.monolock.engine.runtime.Failures;
import io.monolock.engine.runtime.SmallSet;
import io.monolock.engine.runtime.TimerWheel;
import io.monolock.store.LockKeys;
import io.monolock.store.StoreFailure;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;
import reactor.util.context.Context;

/**
 * Gives up keys of a lease, in the cheapest way that is safe:
 *
 * <ol>
 *   <li>by local handoff of the lease to the next waiter, without a command;
 *   <li>by a transfer to the next waiter's token, in one command;
 *   <li>by a release command.
 * </ol>
 *
 * <p>A release cannot be cancelled. It is retried until the store responds, the error is permanent,
 * or the keys must have expired.
 *
 * <p>The release of a lock with several parts sends nothing itself. It starts one release for each
 * part and combines their results, so that a failing part neither delays nor repeats the others.
 * The keys that another hold keeps because of a {@link Loan} form parts of their own.
 */
public final class Release implements KeyedSet.Element {

  /** Receives the result of a release, under the engine lock. */
  public interface Callback {

    void onReleased(boolean wasOwned);

    void onReleaseFailed(LockStoreException error);
  }

  private static final long FIRST_RETRY_DELAY = MILLISECONDS.toNanos(50);
  private static final long MAX_RETRY_DELAY = SECONDS.toNanos(1);

  private final EngineContext engine;
  private final Lease lease;
  private final LeaseListener listener;
  private final LockKeys keys;
  private final @Nullable Hold hold;
  private final boolean holdWasValid;
  private final long startedAt;
  private final SmallSet<Callback> callbacks = new SmallSet<>();

  /** The parts of all locks that this release ends, including those of the token's other holds. */
  private final SmallSet<LockKeys> endedLocks = new SmallSet<>();

  /** The release that this one is a part of. It reports to the callers and the observer. */
  private final @Nullable Release whole;

  private List<Release> parts = List.of();
  private int finishedParts;

  private boolean started;
  private boolean transferTried;
  private boolean keptKeys;
  private Collection<List<String>> keptTooLong = List.of();

  /** Whether an earlier command may have freed the keys, in which case "not owned" is a success. */
  private boolean possiblyFreed;

  private long retryDelay = FIRST_RETRY_DELAY;
  private int unknownReplies;
  private TimerWheel.@Nullable Timeout retryTimer;
  private @Nullable StoreFailure lastFailure;

  private boolean finished;
  private boolean wasOwned;
  private boolean foundLoss;
  private @Nullable LockStoreException error;

  private Release(
      Lease lease,
      LockKeys keys,
      @Nullable Hold hold,
      boolean holdWasValid,
      @Nullable Release whole) {
    this.whole = whole;
    this.engine = lease.engine();
    this.lease = lease;
    this.listener = lease.listener();
    this.keys = keys;
    this.hold = hold;
    this.holdWasValid = holdWasValid;
    this.startedAt = engine.now();
    endedLocks.add(keys);
  }

  /** Makes a new release responsible for the keys of a hold that has ended. */
  static Release open(Lease lease, Hold hold, boolean holdWasValid) {
    Release release = new Release(lease, hold.keys(), hold, holdWasValid, null);
    List<Hold> heirs = lease.heirsOf(hold);
    if (hold.parts().size() == 1 && heirs.isEmpty()) {
      lease.addRelease(release);
    } else {
      heirs.forEach(Hold::onKeysInherited);
      release.parts = new ArrayList<>();
      hold.parts().forEach(part -> release.addPart(part, heirs));
    }
    return release;
  }

  /** Releases the keys that no heir holds, and only checks the others. */
  private void addPart(LockKeys part, List<Hold> heirs) {
    List<String> freed = new ArrayList<>();
    List<String> inherited = new ArrayList<>();
    for (String key : part.asList()) {
      boolean hasHeir = heirs.stream().anyMatch(heir -> heir.keys().asSet().contains(key));
      (hasHeir ? inherited : freed).add(key);
    }
    if (!freed.isEmpty()) {
      lease.addRelease(newPart(inherited.isEmpty() ? part : LockKeys.of(freed)));
    }
    if (!inherited.isEmpty()) {
      newPart(LockKeys.of(inherited)).checkOwnership(part);
    }
  }

  private Release newPart(LockKeys partKeys) {
    Release part = new Release(lease, partKeys, hold, holdWasValid, this);
    parts.add(part);
    return part;
  }

  /** Starts at once, so that an heir's release cannot overtake the check. */
  private void checkOwnership(LockKeys endedLock) {
    started = true;
    CheckCommand command = new CheckCommand(endedLock);
    command.startTimeout();
    lease.submit(command);
  }

  static Release ofUnusedKeys(Lease lease, LockKeys keys) {
    return new Release(lease, keys, null, false, null);
  }

  /** Returns a release that sends nothing and reports that the keys were no longer owned. */
  static Release alreadyDone(Lease lease, LockKeys keys) {
    Release release = ofUnusedKeys(lease, keys);
    release.finished = true;
    return release;
  }

  @Override
  public LockKeys keys() {
    return keys;
  }

  void addEndedLock(LockKeys lockKeys) {
    endedLocks.add(lockKeys);
  }

  List<LockKeys> endedLocks() {
    return endedLocks.toList();
  }

  Optional<Hold> hold() {
    return Optional.ofNullable(hold);
  }

  /** Returns whether the keys were left in the store because of {@code holdAtLeast}. */
  boolean keptKeys() {
    return keptKeys;
  }

  /** Returns the keys that need another release, because a command keeps all for the same time. */
  Collection<List<String>> keptTooLong() {
    return keptTooLong;
  }

  /** Registers a callback, which is called at once if the release has finished. */
  public void addCallback(Callback callback) {
    if (finished) {
      report(callback);
    } else {
      callbacks.add(callback);
    }
  }

  public void removeCallback(Callback callback) {
    callbacks.remove(callback);
  }

  /** Returns the error for a caller that stops waiting before the release has succeeded. */
  public LockStoreException currentError() {
    return Failures.forCaller("release", keys, currentFailure());
  }

  /** Starts the release. Idempotent. */
  public void start() {
    if (started || finished) {
      return;
    }
    started = true;
    if (!parts.isEmpty()) {
      parts.forEach(Release::start);
      return;
    }
    if (hold != null && canHandOff(hold)) {
      // The releasing caller is notified first. If it loops, it is then queued again by the time
      // its successor releases, and the handoffs can continue.
      setResult(true, null);
      listener.handOff(hold);
      lease.removeRelease(this);
      return;
    }
    lease.announceRelease(keys);
    submitCommand();
    if (lease.areReleasesAbandoned()) {
      engine.lock().afterUnlock(() -> engine.lock().run(this::abandon));
    }
  }

  private boolean canHandOff(Hold hold) {
    return holdWasValid
        && !hold.isRefreshFailing()
        && lease.isReusable(keys)
        && listener.canHandOff(hold);
  }

  /** Skips the rest of the retry delay, if the release is in one. */
  void retryNow() {
    if (retryTimer != null && !finished) {
      engine.timers().cancel(retryTimer);
      retryTimer = null;
      submitCommand();
    }
  }

  void onFreedByOtherRelease() {
    possiblyFreed = true;
  }

  /** Stops waiting for the store because the locker is closed. */
  void abandon() {
    if (!finished) {
      leaveToExpire(currentError());
    }
  }

  private void submitCommand() {
    lease.submit(
        new ReleaseCommand(hold != null ? hold.context() : lease.lastAcquisition().context()));
  }

  private void onCommandFailed(StoreFailure failure, boolean wasTransfer) {
    lastFailure = failure;
    possiblyFreed |= failure.isInDoubt() || (wasTransfer && holdWasValid);
    if (wasTransfer) {
      submitCommand();
    } else if (failure.isTransient()
        || (Failures.isUnknownReply(failure)
            && ++unknownReplies <= Failures.UNKNOWN_REPLY_REPEATS)) {
      scheduleRetry();
    } else {
      lease.onReleaseRejected();
      leaveToExpire(currentError());
    }
  }

  private void scheduleRetry() {
    if (lease.hasCommandWaitingForRelease(keys)) {
      retryDelay = FIRST_RETRY_DELAY;
    }
    long time = engine.now() + retryDelay;
    if (time < lease.latestExpiry()) {
      retryTimer = engine.timers().at(time, this::retryNow);
      retryDelay = Math.min(2 * retryDelay, MAX_RETRY_DELAY);
    } else {
      leaveToExpire(possiblyFreed ? currentError() : null);
    }
  }

  private StoreFailure currentFailure() {
    for (Release part : parts) {
      if (part.lastFailure != null && (!part.finished || part.error != null)) {
        return part.lastFailure;
      }
    }
    return lastFailure != null ? lastFailure : Failures.timeout(engine.commandTimeout());
  }

  private void onPartFinished() {
    if (++finishedParts == parts.size()) {
      boolean failed = parts.stream().anyMatch(part -> part.error != null);
      setResult(parts.stream().allMatch(part -> part.wasOwned), failed ? currentError() : null);
      if (parts.stream().anyMatch(part -> part.foundLoss)) {
        requireNonNull(hold).reportLoss(LockLostException.Reason.TAKEN);
      }
    }
  }

  private void leaveToExpire(@Nullable LockStoreException error) {
    engine.warnings().releaseFailed(keys, currentFailure());
    setResult(false, error);
    lease.onReleaseFinished(this);
  }

  private void setResult(boolean wasOwned, @Nullable LockStoreException error) {
    this.finished = true;
    this.wasOwned = wasOwned;
    this.error = error;
    engine.timers().cancel(retryTimer);
    for (Callback callback : callbacks.toList()) {
      callbacks.remove(callback);
      report(callback);
    }
    if (whole != null) {
      whole.onPartFinished();
    } else if (hold != null) {
      hold.onReleaseFinished(startedAt, wasOwned);
    }
  }

  private void report(Callback callback) {
    if (error != null) {
      callback.onReleaseFailed(error);
    } else {
      callback.onReleased(wasOwned);
    }
  }

  /** Finds the result for keys that stay held. Nothing is left to do if it fails. */
  private final class CheckCommand extends LeaseCommand<Duration> {

    private final LockKeys endedLock;

    CheckCommand(LockKeys endedLock) {
      super(lease, Kind.EXTEND, keys, requireNonNull(hold).context());
      this.endedLock = endedLock;
    }

    @Override
    protected Mono<Duration> call() {
      return lease.store().remaining(keys, lease.token());
    }

    @Override
    protected void onResponse(Duration ttl) {
      finish(!ttl.isZero());
    }

    @Override
    protected void onFailure(StoreFailure failure) {
      finish(true);
    }

    private void finish(boolean owned) {
      if (!finished) {
        foundLoss = holdWasValid && !owned;
        setResult(holdWasValid && owned, null);
        listener.onKeysFreed(endedLock, lease);
      }
    }
  }

  /** A release command, or the releasing half of a transfer. */
  private final class ReleaseCommand extends LeaseCommand<Boolean> {

    private boolean transfer;
    private Duration keepFor = Duration.ZERO;

    ReleaseCommand(Context context) {
      super(lease, Kind.RELEASE, keys, context);
    }

    @Override
    protected void onUnblocked() {
      transfer = !transferTried && lease.isTransferable(keys) && listener.tryTransfer(this);
      if (transfer) {
        transferTried = true;
        markInFlight();
      } else {
        keepFor = lease.remainingMinimumHold(keys);
        keptTooLong = lease.keysWithShorterMinimumHold(keys);
        keptKeys |= !keepFor.isZero();
        send();
      }
      startTimeout();
    }

    @Override
    protected Mono<Boolean> call() {
      return lease.store().release(keys, lease.token(), keepFor);
    }

    @Override
    protected void onResponse(Boolean owned) {
      lease.onReleaseResponse(Release.this, owned);
      if (!finished) {
        foundLoss = holdWasValid && !owned && !possiblyFreed;
        setResult(owned || possiblyFreed, null);
        if (foundLoss && whole == null) {
          requireNonNull(hold).reportLoss(LockLostException.Reason.TAKEN);
        }
        lease.onReleaseFinished(Release.this);
      }
    }

    @Override
    protected void onFailure(StoreFailure failure) {
      if (!finished) {
        onCommandFailed(failure, transfer);
      }
    }
  }
}
