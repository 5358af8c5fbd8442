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
public final class OrderedFuture<T> {

  /** Receives the value or the failure. */
  public interface Listener<T> {
    void onResult(@Nullable T value, @Nullable Throwable failure);
  }

  private record Registration<T>(long since, Listener<T> listener) {}

  private final ArrayDeque<Registration<T>> queue = new ArrayDeque<>(); // guarded by this
  private @Nullable T value; // guarded by this, as are the next two fields
  private @Nullable Throwable failure;
  private boolean delivering;

  /** The value, once all listeners have received it. */
  private volatile @Nullable T deliveredValue;

  /** Returns a future that has already failed. */
  public static <T> OrderedFuture<T> failed(Throwable failure) {
    OrderedFuture<T> future = new OrderedFuture<>();
    future.failure = failure;
    return future;
  }

  /**
   * Adds a listener that {@link #expire} can time out.
   *
   * @param since when the call started
   */
  public void addListener(long since, Listener<T> listener) {
    synchronized (this) {
      deliveredValue = null;
      queue.add(new Registration<>(since, listener));
    }
    deliver();
  }

  /** Adds a listener that never times out. */
  public void whenDone(Listener<T> listener) {
    addListener(System.nanoTime() + Long.MAX_VALUE / 2, listener);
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
    for (Registration<T> next = next(); next != null; next = next()) {
      try {
        next.listener.onResult(value, failure);
      } finally {
        synchronized (this) {
          delivering = false;
        }
      }
    }
  }

  private synchronized @Nullable Registration<T> next() {
    if (!isDone() || delivering) {
      return null;
    }
    Registration<T> next = queue.poll();
    delivering = next != null;
    deliveredValue = delivering ? null : value;
    return next;
  }

  /** Fails the listeners whose calls started before the given time, and have timed out. */
  public void expire(long before, Throwable failure) {
    List<Registration<T>> expired = new ArrayList<>();
    synchronized (this) {
      queue.removeIf(listener -> listener.since - before <= 0 && expired.add(listener));
    }
    expired.forEach(listener -> listener.listener.onResult(null, failure));
  }

  public synchronized boolean isDone() {
    return value != null || failure != null;
  }

  public synchronized boolean hasFailed() {
    return failure != null;
  }

  /** Returns the value, if it is set, even if listeners are still queued. */
  public synchronized @Nullable T value() {
    return value;
  }

  /** Returns the value, if it is set and all listeners have received it. */
  public @Nullable T deliveredValue() {
    return deliveredValue;
  }

  public synchronized boolean hasListeners() {
    return delivering || !queue.isEmpty();
  }
}
