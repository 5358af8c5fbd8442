// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.support;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A future that notifies its listeners in FIFO order, which {@code CompletableFuture} does not
 * guarantee. A listener that is added during delivery is queued behind the others.
 */
public final class Awaited<T> {

  /** Receives the value or the failure. */
  public interface Listener<T> {
    void answered(@Nullable T value, @Nullable Throwable failure);
  }

  private record Waiting<T>(long since, Listener<T> call) {}

  private final ArrayDeque<Waiting<T>> queue = new ArrayDeque<>(); // guarded by this
  private @Nullable T value; // guarded by this, as are the next two fields
  private @Nullable Throwable failure;
  private boolean delivering;

  /** The value, once all listeners have received it. */
  private volatile @Nullable T settled;

  /** Returns a future that has already failed. */
  public static <T> Awaited<T> failed(Throwable failure) {
    Awaited<T> awaited = new Awaited<>();
    awaited.failure = failure;
    return awaited;
  }

  /**
   * Adds a listener that {@link #expire} can time out.
   *
   * @param since when the call started
   */
  public void then(long since, Listener<T> call) {
    synchronized (this) {
      settled = null;
      queue.add(new Waiting<>(since, call));
    }
    deliver();
  }

  /** Adds a listener that never times out. */
  public void whenDone(Listener<T> call) {
    then(System.nanoTime() + Long.MAX_VALUE / 2, call);
  }

  /** Sets the value. Returns false if the future is already done. */
  public boolean complete(T value) {
    return complete(value, null);
  }

  /** Sets the failure. Returns false if the future is already done. */
  public boolean fail(Throwable failure) {
    return complete(null, failure);
  }

  private boolean complete(@Nullable T value, @Nullable Throwable failure) {
    synchronized (this) {
      if (isDone()) {
        return false;
      }
      this.value = value;
      this.failure = failure;
    }
    deliver();
    return true;
  }

  private void deliver() {
    for (Waiting<T> next = next(); next != null; next = next()) {
      try {
        next.call.answered(value, failure);
      } finally {
        synchronized (this) {
          delivering = false;
        }
      }
    }
  }

  private synchronized @Nullable Waiting<T> next() {
    if (!isDone() || delivering) {
      return null;
    }
    Waiting<T> next = queue.poll();
    delivering = next != null;
    settled = delivering ? null : value;
    return next;
  }

  /** Fails the listeners whose calls started before the given time, and have timed out. */
  public void expire(long before, Throwable failure) {
    List<Waiting<T>> late = new ArrayList<>();
    synchronized (this) {
      queue.removeIf(call -> call.since - before <= 0 && late.add(call));
    }
    late.forEach(call -> call.call.answered(null, failure));
  }

  public synchronized boolean isDone() {
    return value != null || failure != null;
  }

  /** Returns the value, if it is set, even if listeners are still queued. */
  public synchronized @Nullable T value() {
    return value;
  }

  /** Returns the value, if it is set and all listeners have received it. */
  public @Nullable T settled() {
    return settled;
  }

  public synchronized boolean isWaitedFor() {
    return delivering || !queue.isEmpty();
  }
}
