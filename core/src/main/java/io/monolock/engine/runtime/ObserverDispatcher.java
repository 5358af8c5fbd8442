// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.runtime;

import static java.util.Objects.requireNonNull;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.monolock.LockLostException;
import io.monolock.LockObserver;
import io.monolock.LockOptions;
import io.monolock.internal.adapter.JobKeys;
import io.monolock.store.LockKeys;
import io.monolock.store.StoreFailure;
import java.time.Duration;
import java.util.HashSet;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.util.context.ContextView;

/**
 * Queues events for the {@link LockObserver} and delivers them in order on the callback scheduler.
 * The event methods require the engine lock.
 *
 * <p>A slow observer delays only its own events. When the backlog is full, new acquisitions are
 * skipped entirely. An acquisition whose start was reported always has its end reported, so that
 * gauges do not drift.
 */
public final class ObserverDispatcher {

  private static final Logger LOG = LoggerFactory.getLogger(LockObserver.class);
  private static final int MAX_BACKLOG = 65_536;

  /** Delivery yields the thread to other callbacks after this time. */
  private static final long MAX_RUN_TIME = MILLISECONDS.toNanos(1);

  private final @Nullable LockObserver observer;
  private final EngineLock lock;
  private final Executor executor;
  private final LongSupplier clock;

  // Thread-safe, so that delivery does not contend for the engine lock.
  private final Queue<Consumer<LockObserver>> events = new ConcurrentLinkedQueue<>();
  private final AtomicInteger backlog = new AtomicInteger();
  private final AtomicBoolean delivering = new AtomicBoolean();

  private final Set<Long> skippedAcquisitions = new HashSet<>();
  private boolean overflowLogged;

  ObserverDispatcher(
      @Nullable LockObserver observer, EngineLock lock, Executor executor, LongSupplier clock) {
    this.observer = observer;
    this.lock = lock;
    this.executor = executor;
    this.clock = clock;
  }

  public void asked(long id, LockKeys keys, LockOptions options, ContextView context) {
    if (!checkCapacity()) {
      skippedAcquisitions.add(id);
    }
    add(id, keys, o -> o.asked(id, keys.asSet(), options, context));
  }

  public void waiting(long id, LockKeys keys) {
    add(id, keys, o -> o.waiting(id, keys.asSet()));
  }

  public void acquired(long id, LockKeys keys, Duration waited, int attempts) {
    add(id, keys, o -> o.acquired(id, keys.asSet(), waited, attempts));
  }

  public void notAcquired(long id, LockKeys keys, Duration waited, int attempts, Throwable reason) {
    addFinal(id, keys, o -> o.notAcquired(id, keys.asSet(), waited, attempts, reason));
  }

  public void refreshed(long id, LockKeys keys) {
    addOptional(id, keys, o -> o.refreshed(id, keys.asSet()));
  }

  public void refreshFailed(long id, LockKeys keys, StoreFailure failure) {
    addOptional(
        id,
        keys,
        o -> o.refreshFailed(id, keys.asSet(), Failures.forCaller("refresh", keys, failure)));
  }

  public void lost(long id, LockKeys keys, LockLostException.Reason reason) {
    addFinal(id, keys, o -> o.lost(id, keys.asSet(), reason));
  }

  public void released(long id, LockKeys keys, Duration held, boolean wasOwned) {
    addFinal(id, keys, o -> o.released(id, keys.asSet(), held, wasOwned));
  }

  public void abandoned(long id, LockKeys keys) {
    addOptional(id, keys, o -> o.abandoned(id, keys.asSet()));
  }

  private void add(long id, LockKeys keys, Consumer<LockObserver> event) {
    if (observer != null
        && !skippedAcquisitions.contains(id)
        && !(keys.size() == 1 && JobKeys.isReserved(keys.asList().get(0)))) {
      backlog.incrementAndGet();
      events.add(event);
      lock.afterUnlock(this::scheduleDelivery);
    }
  }

  /** Adds the event that ends an acquisition. */
  private void addFinal(long id, LockKeys keys, Consumer<LockObserver> event) {
    if (observer != null && !skippedAcquisitions.remove(id)) {
      add(id, keys, event);
    }
  }

  /** Adds an event that is dropped if the backlog is full. */
  private void addOptional(long id, LockKeys keys, Consumer<LockObserver> event) {
    if (checkCapacity()) {
      add(id, keys, event);
    }
  }

  private boolean checkCapacity() {
    if (backlog.get() < MAX_BACKLOG) {
      return true;
    }
    if (!overflowLogged) {
      overflowLogged = true;
      lock.afterUnlock(
          () ->
              LOG.warn(
                  "Lock observer {} is too slow: {} events are queued and new events are dropped",
                  observer,
                  MAX_BACKLOG));
    }
    return false;
  }

  private void scheduleDelivery() {
    if (!events.isEmpty() && delivering.compareAndSet(false, true)) {
      Contexts.withoutThreadLocals(() -> executor.execute(this::deliver));
    }
  }

  private void deliver() {
    long startedAt = clock.getAsLong();
    Consumer<LockObserver> event;
    while ((event = events.poll()) != null) {
      backlog.decrementAndGet();
      try {
        event.accept(requireNonNull(observer));
      } catch (Throwable e) {
        LOG.warn("Lock observer {} failed", observer, e);
      }
      if (clock.getAsLong() - startedAt > MAX_RUN_TIME) {
        break;
      }
    }
    delivering.set(false);
    scheduleDelivery();
  }
}
