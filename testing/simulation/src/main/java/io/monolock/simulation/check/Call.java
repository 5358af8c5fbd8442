// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.LockOptions;
import io.monolock.simulation.Instance;
import io.monolock.simulation.world.World;
import io.monolock.store.LockKeys;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** One subscription to a publisher of the library, and the signals that it received. */
public final class Call {

  /** The method that returned the publisher. */
  public enum Kind {
    ACQUIRE,
    TRY_ACQUIRE,
    SCOPE,
    ATTACH,
    EXTEND,
    RELEASE,
    /** The time is the {@code holdAtLeast} of the call's options. */
    RELEASE_AND_KEEP,
    TTL,
    KEEP_ALIVE,
    WHILE_HELD,
    INSPECT,
    FORCE_RELEASE,
    CLOSE
  }

  final Kind kind;
  final Instance instance;
  final LockKeys keys;
  final LockOptions options;
  final @Nullable Handle handle;
  final long longestPause;
  final List<Object> values = new ArrayList<>();
  long requestedAt;
  long requestOrder;
  long endedAt = World.NEVER;
  boolean cancelled;
  boolean waits;

  /** The callers that were already waiting when this single attempt subscribed. */
  List<Call> overtaken = List.of();

  boolean completed;
  @Nullable Throwable error;
  @Nullable BodyRun body;
  long freeSeen = World.NEVER;

  /** The last time at which it could not expect a notification. */
  long unnotifiedAt;

  /**
   * Creates a call that is not subscribed yet.
   *
   * @param handle the handle on which it was made; null for a call on a locker
   * @param longestPause the longest backoff of its retry spec, in nanoseconds
   */
  public Call(
      Kind kind,
      Instance instance,
      LockKeys keys,
      LockOptions options,
      @Nullable Handle handle,
      long longestPause) {
    this.kind = kind;
    this.instance = instance;
    this.keys = keys;
    this.options = options;
    this.handle = handle;
    this.longestPause = longestPause;
  }

  public Kind kind() {
    return kind;
  }

  /** Records that the locker has reported this call as waiting. */
  public void waits() {
    waits = true;
  }

  boolean isOver() {
    return completed || error != null || cancelled;
  }

  boolean wantsLock() {
    return kind == Kind.ACQUIRE || kind == Kind.SCOPE;
  }

  boolean isSingleAttempt() {
    return kind == Kind.TRY_ACQUIRE || (wantsLock() && options.waitAtMost().isZero());
  }

  boolean hasLock() {
    return body != null || !values.isEmpty();
  }

  /** Returns whether it is in a wait queue of its locker. */
  boolean isQueued() {
    return isWaiting() && options.token().isEmpty();
  }

  boolean isWaiting() {
    return wantsLock() && !isOver() && !hasLock() && !options.waitAtMost().isZero();
  }

  /** Returns whether its TTL may expire before a grant reaches it. */
  boolean isTtlTooShort() {
    return options.initialTtl().toNanos() < 10 * instance.normalLatency();
  }

  boolean isInSameQueue(Call other) {
    return instance.equals(other.instance) && keys.equals(other.keys) && isQueued();
  }

  String outcome() {
    return (cancelled ? " cancelled" : error != null ? " " + error : " ended") + values;
  }

  @Override
  public String toString() {
    return kind + " #" + requestOrder + " " + keys + " in " + instance;
  }
}
