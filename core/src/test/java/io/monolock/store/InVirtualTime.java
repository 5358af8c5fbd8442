// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.reactivestreams.Publisher;
import org.reactivestreams.Subscription;
import reactor.core.publisher.BaseSubscriber;
import reactor.core.publisher.Flux;
import reactor.core.publisher.SignalType;
import reactor.test.scheduler.VirtualTimeScheduler;

/** An in-memory store, and lockers on top of it, that share one virtual clock. */
public abstract class InVirtualTime {

  /** The clock, timer and publishOn scheduler of all lockers. */
  public final VirtualTimeScheduler time = VirtualTimeScheduler.create();

  /** The store that all lockers share. */
  public final InMemoryLockStore memory = InMemoryLockStore.create(time);

  /** Returns a builder for a locker that runs in virtual time. */
  protected final ReactiveLocker.Builder builder(LockStore store) {
    return ReactiveLocker.builder(store).timer(time).publishOn(time);
  }

  /** Creates another locker on the same store, which acts like a separate process. */
  public final ReactiveLocker otherLocker() {
    return builder(memory).build();
  }

  /** Subscribes with unbounded demand, runs all due tasks, and records the signals. */
  public final <T> SignalProbe<T> run(Publisher<T> publisher) {
    return run(publisher, Long.MAX_VALUE);
  }

  /** Subscribes with this demand, runs all due tasks, and records the signals. */
  public final <T> SignalProbe<T> run(Publisher<T> publisher, long demand) {
    SignalProbe<T> probe = new SignalProbe<>(demand);
    Flux.from(publisher).subscribe(probe);
    time.advanceTime();
    return probe;
  }

  /** Cancels the subscription and runs all due tasks. */
  public final void cancel(SignalProbe<?> probe) {
    probe.cancel();
    time.advanceTime();
  }

  /** Advances virtual time and runs the tasks that become due. */
  public final void advanceTime(Duration duration) {
    time.advanceTimeBy(duration);
  }

  /** Returns whether the key has no holder. */
  public final boolean isFree(String key) {
    return memory.inspect(key).blockOptional().isEmpty();
  }

  /** Returns a publisher that never signals and throws when it is cancelled. */
  public static <T> Publisher<T> neverAndThrowOnCancel() {
    return subscriber ->
        subscriber.onSubscribe(
            new Subscription() {
              @Override
              public void request(long n) {}

              @Override
              public void cancel() {
                throw new IllegalStateException("by test");
              }
            });
  }

  /** A subscriber that records its signals. */
  public static final class SignalProbe<T> extends BaseSubscriber<T> {

    /** All values, in order. */
    public final List<T> values = new CopyOnWriteArrayList<>();

    /** The error, or null if there was none. */
    public volatile Throwable error;

    /** The terminal signal, or null if the subscription is still active. */
    public volatile SignalType end;

    private final long demand;

    /** Creates a probe with unbounded demand. */
    public SignalProbe() {
      this(Long.MAX_VALUE);
    }

    private SignalProbe(long demand) {
      this.demand = demand;
    }

    @Override
    protected void hookOnSubscribe(Subscription subscription) {
      if (demand > 0) {
        subscription.request(demand);
      }
    }

    @Override
    protected void hookOnNext(T value) {
      values.add(value);
    }

    @Override
    protected void hookOnError(Throwable e) {
      error = e;
    }

    @Override
    protected void hookFinally(SignalType type) {
      end = type;
    }

    /** Returns the single value. Fails the test on an error or any other number of values. */
    public T value() {
      if (error != null || values.size() != 1) {
        throw new AssertionError("expected one value, got " + values, error);
      }
      return values.get(0);
    }

    /** Returns the error. Fails the test unless there is an error of this type. */
    public <E extends Throwable> E error(Class<E> type) {
      if (!type.isInstance(error)) {
        throw new AssertionError("expected " + type.getSimpleName() + ", got " + values, error);
      }
      return type.cast(error);
    }

    /** Returns whether neither a value nor a terminal signal has arrived. */
    public boolean isPending() {
      return end == null && values.isEmpty();
    }
  }
}
