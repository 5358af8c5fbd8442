// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.handle;

import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicIntegerFieldUpdater;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import reactor.core.CoreSubscriber;
import reactor.core.publisher.Operators;

/**
 * Serializes the signals to a subscriber. They can overlap because a body may emit from within
 * {@code request}, and because a lock may be lost on another thread at any time. Thread-safe.
 */
public final class SignalSerializer<T> {

  @SuppressWarnings("rawtypes")
  private static final AtomicIntegerFieldUpdater<SignalSerializer> WIP =
      AtomicIntegerFieldUpdater.newUpdater(SignalSerializer.class, "wip");

  private final CoreSubscriber<? super T> subscriber;
  private final Consumer<Throwable> onSubscriberThrew;

  /** The work-in-progress counter of the drain loop. */
  private volatile int wip;

  /** The elements that arrived during another signal. Created on demand. */
  private volatile @Nullable Queue<T> backlog;

  private volatile boolean discarding;
  private volatile boolean pendingCompletion;
  private volatile @Nullable Throwable pendingError;

  public SignalSerializer(
      CoreSubscriber<? super T> subscriber, Consumer<Throwable> onSubscriberThrew) {
    this.subscriber = subscriber;
    this.onSubscriberThrew = onSubscriberThrew;
  }

  public void next(T value) {
    if (WIP.compareAndSet(this, 0, 1)) {
      emit(value);
      if (WIP.decrementAndGet(this) != 0) {
        drainLoop();
      }
      return;
    }
    Queue<T> queue = backlog;
    if (queue == null) {
      queue = new ConcurrentLinkedQueue<>();
      backlog = queue;
    }
    queue.add(value);
    drain();
  }

  /** Discards all queued and future elements. */
  public void discardElements() {
    discarding = true;
  }

  public void complete() {
    pendingCompletion = true;
    drain();
  }

  /** Signals an error after the queued elements, instead of a completion that is still queued. */
  public void error(Throwable error) {
    pendingError = error;
    pendingCompletion = false;
    drain();
  }

  private void drain() {
    if (WIP.getAndIncrement(this) == 0) {
      drainLoop();
    }
  }

  private void drainLoop() {
    int missed = wip;
    do {
      Queue<T> queue = backlog;
      T value;
      while (queue != null && (value = queue.poll()) != null) {
        emit(value);
      }
      emitTerminalSignal();
      missed = WIP.addAndGet(this, -missed);
    } while (missed != 0);
  }

  private void emit(T value) {
    if (discarding) {
      Operators.onDiscard(value, subscriber.currentContext());
      return;
    }
    try {
      subscriber.onNext(value);
    } catch (Throwable e) {
      onSubscriberThrew.accept(e);
    }
  }

  private void emitTerminalSignal() {
    Throwable error = pendingError;
    if (error != null) {
      pendingError = null;
      subscriber.onError(error);
    } else if (pendingCompletion) {
      pendingCompletion = false;
      subscriber.onComplete();
    }
  }
}
