// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import io.monolock.engine.lease.OwnLeases;
import io.monolock.engine.runtime.Failures;
import io.monolock.engine.runtime.Nanos;
import io.monolock.store.LockKeys;
import io.monolock.store.StoreFailure;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Why a wait queue does not have its keys, which decides the error of a waiter that gives up.
 *
 * <p>The store's latest response counts, whether it was "busy" or an error reply. A timeout or
 * connection failure counts only if there was no response before, or once the lease that the last
 * "busy" response reported has expired or been released by this locker.
 *
 * @param holderTtl the remaining TTL of the other holder, or null if it is unlimited or unknown
 * @param mark the {@link OwnLeases#mark} of the refused attempt
 * @param lastFailure the failure since the last grant or refusal, whether or not it counts yet
 * @param refusals the "busy" responses, up to two, since this locker was last releasing the keys
 */
record LastResponse(
    boolean isBusy,
    @Nullable Duration holderTtl,
    long receivedAt,
    long mark,
    @Nullable StoreFailure lastFailure,
    int refusals) {

  static final LastResponse NONE = new LastResponse(false, null, Nanos.PAST, 0, null, 0);

  LastResponse withRefusal(
      long now, @Nullable Duration newHolderTtl, long newMark, boolean isReleasing) {
    return new LastResponse(
        true, newHolderTtl, now, newMark, null, isReleasing ? 0 : Math.min(refusals + 1, 2));
  }

  /**
   * Returns whether the keys were found busy although this locker had given them up. The first
   * refusal after a release does not show that, because its attempt may have come before.
   */
  boolean isBusyForCertain() {
    return isBusy && refusals == 2;
  }

  /** A grant ends an outage. It does not show that the keys have room for another holder. */
  LastResponse withGrant(long now) {
    return isBusy ? with(true, null) : new LastResponse(false, null, now, mark, null, refusals);
  }

  boolean isNone() {
    return !isBusy && lastFailure == null;
  }

  /** Returns null if the keys count as busy, or the store has not failed. */
  @Nullable StoreFailure failure() {
    return isBusy ? null : lastFailure;
  }

  LastResponse withFailure(StoreFailure newFailure) {
    if (Failures.isErrorReply(newFailure)) {
      return with(false, newFailure);
    }
    // The server may have failed while it withheld a grant, and that must not hide the outage.
    boolean isKept =
        lastFailure != null
            && Failures.isErrorReply(lastFailure)
            && !lastFailure.reason().withholdsGrants();
    return isKept ? this : with(isBusy, newFailure);
  }

  /** Lets a failure count if the refusal before it no longer does. */
  LastResponse asOf(long now, LockKeys keys, OwnLeases ownLeases) {
    if (!isBusy || lastFailure == null || holderTtl == null) {
      return this;
    }
    long ttl = Nanos.of(holderTtl);
    return now - receivedAt >= ttl || ownLeases.isOutdated(keys, mark, ttl, now)
        ? with(false, lastFailure)
        : this;
  }

  private LastResponse with(boolean busy, @Nullable StoreFailure failure) {
    return new LastResponse(busy, holderTtl, receivedAt, mark, failure, refusals);
  }

  /** Returns what is left of {@link #holderTtl}. */
  @Nullable Duration retryAfter(long now) {
    if (holderTtl == null) {
      return null;
    }
    Duration remaining = holderTtl.minusNanos(now - receivedAt);
    return remaining.isNegative() ? Duration.ZERO : remaining;
  }
}
