// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.runtime;

import io.monolock.LockObserver;
import io.monolock.LockOptions;
import io.monolock.internal.adapter.JobKeys;
import io.monolock.internal.adapter.LockedRequest;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicLong;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;
import reactor.core.scheduler.Scheduler;

/** The services that all parts of one locker share: its lock, clock, timers, store and observer. */
public final class EngineContext {

  /** Shared by all lockers, so that an observer of several lockers sees unique IDs. */
  private static final AtomicLong ACQUISITION_IDS = new AtomicLong();

  private final EngineLock lock = new EngineLock();
  private final Trampoline storeCalls = new Trampoline();
  private final Set<LockedRequest> requests = ConcurrentHashMap.newKeySet();
  private final LockStore store;
  private final Duration commandTimeout;
  private final TimerWheel timers;
  private final CallbackExecutor callbacks;
  private final ObserverDispatcher observer;
  private final Warnings warnings;
  private final AcquisitionLog acquisitionLog;

  private @Nullable RandomGenerator seededRandom;
  private volatile boolean shuttingDown;
  private boolean closed;
  private boolean closedToAll;

  /**
   * Creates the context of one locker.
   *
   * @param publishOn the scheduler for callbacks, or null for the default
   */
  public EngineContext(
      LockStore store,
      Scheduler timer,
      @Nullable Scheduler publishOn,
      @Nullable LockObserver observer,
      Duration commandTimeout) {
    this.store = store;
    this.commandTimeout = commandTimeout;
    this.timers = new TimerWheel(lock, timer);
    this.callbacks = new CallbackExecutor(timer, publishOn);
    this.observer = new ObserverDispatcher(observer, lock, callbacks, timers::now);
    this.warnings = new Warnings(lock, timers);
    this.acquisitionLog = new AcquisitionLog(lock, timers);
  }

  public EngineLock lock() {
    return lock;
  }

  public LockStore store() {
    return store;
  }

  /** Returns the store's view for a lock. Must not run under the engine lock. */
  public LockStore storeFor(LockOptions options) {
    LockStore view =
        options.permits() == 1 && !options.fair()
            ? store
            : store.in(new Mode(options.permits(), options.fair()));
    return options.weight() == 1 ? view : view.weighted(options.weight());
  }

  public Duration commandTimeout() {
    return commandTimeout;
  }

  public TimerWheel timers() {
    return timers;
  }

  public CallbackExecutor callbacks() {
    return callbacks;
  }

  public ObserverDispatcher observer() {
    return observer;
  }

  public AcquisitionLog acquisitionLog() {
    return acquisitionLog;
  }

  public Warnings warnings() {
    return warnings;
  }

  /** Returns the running requests that have taken a lock for a single result. Thread-safe. */
  public Set<LockedRequest> requests() {
    return requests;
  }

  /** Returns the time of the locker's timer in nanoseconds, the unit of all times in the engine. */
  public long now() {
    return timers.now();
  }

  public long nextAcquisitionId() {
    return ACQUISITION_IDS.incrementAndGet();
  }

  public void markShuttingDown() {
    shuttingDown = true;
  }

  // The remaining methods require the engine lock.

  /** Returns whether a shutdown has been announced, or the locker is closed. */
  public boolean isShuttingDown() {
    return shuttingDown || isClosed();
  }

  /** Submits a callback to a subscriber's executor after the current transition. */
  public void dispatch(Executor executor, Runnable callback) {
    lock.afterUnlock(() -> executor.execute(callback));
  }

  /** Calls the store after the current transition. Synchronous responses cause no recursion. */
  void callStore(Runnable call) {
    dispatch(storeCalls, call);
  }

  /** Returns whether the locker has started to close. */
  public boolean isClosed() {
    lock.assertHeld();
    return closed;
  }

  /**
   * Returns whether the locker is closed to calls for these keys. A job that finishes during the
   * shutdown must still record its outcome.
   */
  public boolean isClosedTo(LockKeys keys) {
    return isClosed() && (closedToAll || !JobKeys.isRecord(keys));
  }

  /** Closes the locker to all calls. */
  public void markClosedToAll() {
    closedToAll = true;
  }

  /** Marks the locker as closed, and returns whether it was open. */
  public boolean markClosed() {
    boolean wasOpen = !isClosed();
    closed = true;
    return wasOpen;
  }

  public RandomGenerator random() {
    return seededRandom != null ? seededRandom : ThreadLocalRandom.current();
  }

  public String nextToken() {
    return seededRandom != null ? Tokens.next(seededRandom) : Tokens.next();
  }

  /** Makes tokens and jitter reproducible, for the simulation. */
  public void useRandom(RandomGenerator random) {
    seededRandom = random;
  }
}
