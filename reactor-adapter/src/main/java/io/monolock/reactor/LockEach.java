// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor;

import io.monolock.reactor.KeyQueue.KeyedElement;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Subscription;
import reactor.core.CoreSubscriber;
import reactor.core.publisher.BaseSubscriber;
import reactor.core.publisher.Flux;
import reactor.core.publisher.FluxOperator;
import reactor.core.publisher.Operators;
import reactor.util.context.Context;

/**
 * Processes elements with the same key sequentially, and elements with different keys concurrently.
 *
 * <h2>Why this is a custom operator</h2>
 *
 * <p>{@code groupBy} stalls when there are more keys than it can have active groups, and {@code
 * flatMap} emits results in any order, even for two elements with the same key. This operator puts
 * all results in one queue. The next element of a key starts only when its predecessor's completion
 * has left that queue, so the results of each key keep their order.
 *
 * <h2>Buffering</h2>
 *
 * <p>The operator requests another element from the source whenever an element is finished, and
 * another result from an element's work whenever it emits one downstream.
 */
final class LockEach<T, R> extends FluxOperator<T, R> {

  /** The number of results that are buffered per element. */
  private static final int RESULTS = 32;

  /**
   * The number of elements that may queue behind others with their key, unless the concurrency is
   * higher.
   */
  private static final int WAITING = 32;

  /** Locks a key, and then processes its element unless that has been discarded meanwhile. */
  interface Work<T, R> {
    Flux<R> apply(String key, Supplier<@Nullable T> element);
  }

  /** An element goes to the work or to the discard hook, whichever claims it first. */
  private enum ElementState {
    WAITING,
    STARTED,
    DISCARDED
  }

  private final Function<? super T, String> keyOf;
  private final Work<T, R> work;
  private final int concurrency;

  LockEach(Flux<T> source, Function<? super T, String> keyOf, Work<T, R> work, int concurrency) {
    super(source);
    this.keyOf = keyOf;
    this.work = work;
    this.concurrency = concurrency;
  }

  @Override
  public void subscribe(CoreSubscriber<? super R> subscriber) {
    source.subscribe(new Main(subscriber));
  }

  /** One subscription, which receives the elements and emits their results serially. */
  private final class Main implements CoreSubscriber<T>, Subscription {

    private final CoreSubscriber<? super R> actual;
    private final KeyQueue<T> queue = new KeyQueue<>(concurrency, this::begin);
    private final Set<ElementSubscriber> active = ConcurrentHashMap.newKeySet();
    private final Queue<WorkSignal> signals = new ConcurrentLinkedQueue<>();

    /**
     * The work-in-progress counter. The draining thread loops until it has handled every call of
     * {@code drain}.
     */
    private final AtomicInteger missed = new AtomicInteger();

    private final AtomicLong requested = new AtomicLong();
    private final AtomicInteger unfinished = new AtomicInteger();
    private final AtomicReference<@Nullable Throwable> error = new AtomicReference<>();
    private volatile boolean sourceEnded;
    private volatile boolean ended;
    private volatile @Nullable Subscription source;

    Main(CoreSubscriber<? super R> actual) {
      this.actual = actual;
    }

    @Override
    public Context currentContext() {
      return actual.currentContext();
    }

    @Override
    public void onSubscribe(Subscription subscription) {
      source = subscription;
      actual.onSubscribe(this);
      subscription.request(concurrency + Math.max(concurrency, WAITING));
    }

    @Override
    public void onNext(T element) {
      KeyedElement<T> keyed;
      try {
        keyed = new KeyedElement<>(keyOf.apply(element), element);
      } catch (Throwable e) {
        // This includes fatal errors, or the locks of other elements would never be released.
        Operators.onDiscard(element, currentContext());
        onError(e);
        return;
      }
      unfinished.incrementAndGet();
      queue.add(keyed);
      if (ended) {
        stop();
      }
    }

    @Override
    public void onError(Throwable e) {
      if (ended || !error.compareAndSet(null, e)) {
        Operators.onErrorDropped(e, currentContext());
        return;
      }
      drain();
    }

    @Override
    public void onComplete() {
      sourceEnded = true;
      drain();
    }

    private void begin(KeyedElement<T> keyed) {
      ElementSubscriber subscriber = new ElementSubscriber(keyed);
      active.add(subscriber);
      if (ended) {
        stop();
      } else {
        work.apply(keyed.key(), subscriber::elementForWork).subscribe(subscriber);
      }
    }

    private void drain() {
      if (missed.getAndIncrement() != 0) {
        return;
      }
      int passedOn = 1;
      do {
        drainAll();
        passedOn = missed.addAndGet(-passedOn);
      } while (passedOn != 0);
    }

    private void drainAll() {
      while (!ended) {
        Throwable error = this.error.get();
        WorkSignal next = signals.peek();
        if (error != null) {
          terminate();
          actual.onError(error);
        } else if (next == null) {
          if (!sourceEnded || unfinished.get() > 0) {
            return;
          }
          ended = true;
          actual.onComplete();
        } else if (next.result == null) {
          signals.remove();
          finished(next.from);
        } else if (requested.get() > 0) {
          signals.remove();
          emit(next.from, next.result);
        } else {
          return;
        }
      }
      discard();
    }

    private void emit(ElementSubscriber from, R result) {
      if (requested.get() != Long.MAX_VALUE) {
        requested.decrementAndGet();
      }
      actual.onNext(result);
      from.request(1);
    }

    /** Starts the key's next element, and requests another from the source. */
    private void finished(ElementSubscriber subscriber) {
      active.remove(subscriber);
      unfinished.decrementAndGet();
      queue.finished(subscriber.keyed);
      Subscription source = this.source;
      if (source != null) {
        source.request(1);
      }
    }

    @Override
    public void request(long n) {
      if (Operators.validate(n)) {
        requested.accumulateAndGet(n, Operators::addCap);
        drain();
      }
    }

    @Override
    public void cancel() {
      if (!ended) {
        terminate();
        drain();
      }
    }

    private void terminate() {
      ended = true;
      Subscription source = this.source;
      if (source != null) {
        source.cancel();
      }
      stop();
    }

    /** Runs again if an element arrives while the subscription is stopping. */
    private void stop() {
      for (ElementSubscriber subscriber : active) {
        subscriber.cancel();
        subscriber.discardUnlessStarted();
      }
      queue.close().forEach(element -> Operators.onDiscard(element, currentContext()));
    }

    private void discard() {
      for (WorkSignal dropped = signals.poll(); dropped != null; dropped = signals.poll()) {
        Operators.onDiscard(dropped.result, currentContext());
      }
    }

    /** A result of an element's work, or its completion if there is no value. */
    private final class WorkSignal {
      private final ElementSubscriber from;
      private final @Nullable R result;

      WorkSignal(ElementSubscriber from, @Nullable R result) {
        this.from = from;
        this.result = result;
      }
    }

    /** The work for one element. */
    private final class ElementSubscriber extends BaseSubscriber<R> {

      private final KeyedElement<T> keyed;
      private final AtomicReference<ElementState> state =
          new AtomicReference<>(ElementState.WAITING);

      ElementSubscriber(KeyedElement<T> keyed) {
        this.keyed = keyed;
      }

      /** Called for each subscription to the work, which a decorating locker may repeat. */
      @Nullable T elementForWork() {
        state.compareAndSet(ElementState.WAITING, ElementState.STARTED);
        return state.get() == ElementState.STARTED ? keyed.element() : null;
      }

      void discardUnlessStarted() {
        if (state.compareAndSet(ElementState.WAITING, ElementState.DISCARDED)) {
          Operators.onDiscard(keyed.element(), currentContext());
        }
      }

      @Override
      public Context currentContext() {
        return actual.currentContext();
      }

      @Override
      protected void hookOnSubscribe(Subscription subscription) {
        request(RESULTS);
      }

      @Override
      protected void hookOnNext(R result) {
        signals.add(new WorkSignal(this, result));
        drain();
      }

      @Override
      protected void hookOnComplete() {
        signals.add(new WorkSignal(this, null));
        drain();
      }

      @Override
      protected void hookOnError(Throwable e) {
        Main.this.onError(e);
      }
    }
  }
}
