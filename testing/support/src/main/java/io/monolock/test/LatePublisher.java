// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import java.util.ArrayList;
import java.util.List;
import org.reactivestreams.Publisher;
import org.reactivestreams.Subscriber;
import org.reactivestreams.Subscription;

/**
 * A manually driven publisher that can signal after cancellation, as Reactive Streams rule 2.8
 * allows.
 *
 * <p>Emitting without demand or after a terminal signal throws {@link IllegalStateException}.
 * Signals are delivered on the calling thread, are not replayed and must not be sent concurrently.
 *
 * @param <T> the type of the values
 */
public final class LatePublisher<T> implements Publisher<T> {

  private final List<ManualSubscription<T>> subscribed = new ArrayList<>();
  private boolean isEnded;

  /** Creates a publisher without subscribers. */
  public LatePublisher() {}

  @Override
  public void subscribe(Subscriber<? super T> subscriber) {
    ManualSubscription<T> subscription = new ManualSubscription<>(subscriber);
    synchronized (this) {
      checkNotEnded();
      subscribed.add(subscription);
    }
    subscriber.onSubscribe(subscription);
  }

  /**
   * Sends a value to every subscriber, cancelled or not.
   *
   * @param value the value
   */
  public void next(T value) {
    synchronized (this) {
      checkNotEnded();
      subscribed.forEach(ManualSubscription::consumeDemand);
    }
    current().forEach(each -> each.subscriber.onNext(value));
  }

  /** Completes every subscriber, cancelled or not. */
  public void complete() {
    end();
    current().forEach(each -> each.subscriber.onComplete());
  }

  /**
   * Sends an error to every subscriber, cancelled or not.
   *
   * @param error the error
   */
  public void error(Throwable error) {
    end();
    current().forEach(each -> each.subscriber.onError(error));
  }

  /**
   * Returns the number of subscriptions so far.
   *
   * @return the count, cancelled subscribers included
   */
  public int subscriptions() {
    return current().size();
  }

  /**
   * Returns the number of cancelled subscriptions.
   *
   * @return the count; a subscriber that cancels twice counts once
   */
  public int cancellations() {
    return (int) current().stream().filter(ManualSubscription::isCancelled).count();
  }

  private synchronized List<ManualSubscription<T>> current() {
    return List.copyOf(subscribed);
  }

  private synchronized void end() {
    checkNotEnded();
    isEnded = true;
  }

  private void checkNotEnded() {
    if (isEnded) {
      throw new IllegalStateException("The publisher has already terminated");
    }
  }

  private static final class ManualSubscription<T> implements Subscription {

    private final Subscriber<? super T> subscriber;
    private long requested;
    private boolean isCancelled;

    ManualSubscription(Subscriber<? super T> subscriber) {
      this.subscriber = subscriber;
    }

    @Override
    public synchronized void request(long count) {
      long sum = requested + count;
      requested = sum < 0 ? Long.MAX_VALUE : sum;
    }

    @Override
    public synchronized void cancel() {
      isCancelled = true;
    }

    synchronized boolean isCancelled() {
      return isCancelled;
    }

    synchronized void consumeDemand() {
      if (requested == 0) {
        throw new IllegalStateException("The subscriber has requested no value");
      }
      if (requested != Long.MAX_VALUE) {
        requested--;
      }
    }
  }
}
