// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.engine.runtime.Failures;
import io.monolock.simulation.world.World;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.StoreFailure;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** One acquisition or transfer, as the locker sees it: on a quorum, it stands for all members. */
final class Attempt {

  final Call call;
  final LockKeys keys;
  final long sentAt;

  /** The tokens that held the keys when a server refused it. */
  final Set<String> holders = new HashSet<>();

  private final long timeout;
  private long endedAt = World.NEVER;
  private boolean isRejected;
  private @Nullable Grant response;

  Attempt(Call call, LockKeys keys, long sentAt, Duration commandTimeout) {
    this.call = call;
    this.keys = keys;
    this.sentAt = sentAt;
    this.timeout = Math.min(commandTimeout.toNanos(), call.options.initialTtl().toNanos());
  }

  void onResponse(Grant grant, long now) {
    response = grant;
    endedAt = now;
  }

  void onError(Throwable error, long now) {
    isRejected = error instanceof StoreFailure failure && Failures.isErrorReply(failure);
    endedAt = now;
  }

  /** Returns whether it is for a call, or for the wait queue that the call is in or behind. */
  boolean isFromQueueOf(Call other) {
    return call == other
        || (call.wantsLock()
            && !call.isSingleAttempt()
            && call.options.token().isEmpty()
            && other.options.token().isEmpty()
            && keys.equals(other.keys));
  }

  boolean isAnsweredSince(long time) {
    return response != null && endedAt >= time;
  }

  /** Returns by when a running locker knows that the store is unreachable; never after a reply. */
  long unansweredAt() {
    return response != null || isRejected
        ? World.NEVER
        : Math.min(endedAt, sentAt + timeout + margin());
  }

  /** Returns whether the locker may have seen it fail or time out. */
  boolean mayHaveFailed(long now) {
    return Math.min(endedAt, now) >= sentAt + timeout - margin()
        || (response == null && endedAt <= now);
  }

  long endedAt() {
    return endedAt;
  }

  /** Allows for clock drift and the resolution of the locker's timer. */
  private long margin() {
    return timeout / 50 + 3_000_000;
  }

  /** Returns whether it was refused with a lease that may last until the given time. */
  boolean reportsLeaseUntil(long time) {
    return response instanceof Grant.Busy busy
        && busy.remaining().map(ttl -> endedAt + ttl.toNanos() / 100 * 101 >= time).orElse(true);
  }

  boolean wasBehindWaiters() {
    return response instanceof Grant.Busy busy && busy.ahead() > 0;
  }
}
