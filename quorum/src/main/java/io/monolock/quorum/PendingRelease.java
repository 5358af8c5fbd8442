// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import io.monolock.store.LockKeys;
import io.monolock.store.StoreFailure;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** An unconfirmed release. Guarded by its {@link MemberLease}. */
final class PendingRelease {

  /** The same limit as the locker's, for an error reply that the member cannot classify. */
  private static final int UNKNOWN_REPLY_REPEATS = 3;

  /** How long TCP keeps sending the data of a closed connection. */
  private static final long MAX_DELIVERY_TIME = Duration.ofMinutes(2).toNanos();

  final LockKeys keys;
  private final long startedAt;
  private final long keepUntil;
  private boolean isDue = true; // whether to send it as the next call
  private boolean wasInDoubt; // whether a response was lost
  private int unknownReplies;
  private @Nullable MemberCall<Boolean> call; // the latest attempt

  PendingRelease(LockKeys keys, Duration keepFor, long now) {
    this.keys = keys;
    this.startedAt = now;
    this.keepUntil = now + keepFor.toNanos();
  }

  @Nullable MemberCall<Boolean> call() {
    return call;
  }

  boolean isDue() {
    return isDue;
  }

  boolean wasInDoubt() {
    return wasInDoubt;
  }

  void makeDue() {
    isDue = true;
  }

  void onCallBegun(MemberCall<Boolean> latest) {
    call = latest;
  }

  /** Records the end of a try, and returns whether the release is still pending. */
  boolean onCallEnded(MemberCall<Boolean> ended) {
    StoreFailure failure = ended.failure();
    boolean isUnknownReply = failure != null && failure.isUnknownReply();
    isDue = !ended.isSent();
    wasInDoubt |= ended.isInDoubt() && !isUnknownReply;
    boolean isRetried =
        isUnknownReply
            ? ++unknownReplies <= UNKNOWN_REPLY_REPEATS
            : failure != null && failure.isTransient();
    return isDue || isRetried;
  }

  /** Returns how much longer the keys must be kept, in whole milliseconds. */
  Duration keepFor(long now) {
    return Duration.ofMillis(Math.max(0, keepUntil - now) / 1_000_000);
  }

  /** Returns the time since the release was requested. */
  long age(long now) {
    return now - startedAt;
  }

  /**
   * Returns until when a release whose response was lost may still arrive, once a retry has ended.
   * That is 2 s, or the release's age if that is longer: TCP may deliver the data of a broken
   * connection, with exponential backoff.
   */
  long mayArriveUntil(long now) {
    long more = age(now) > MAX_DELIVERY_TIME ? 0 : age(now);
    return now + Math.max(more, QuorumSettings.TIMEOUT.toNanos());
  }
}
