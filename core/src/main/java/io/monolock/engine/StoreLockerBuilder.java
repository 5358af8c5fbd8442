// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import io.monolock.Lock;
import io.monolock.LockObserver;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.engine.queue.WaitLimits;
import io.monolock.engine.queue.WaitQueues;
import io.monolock.engine.runtime.EngineContext;
import io.monolock.engine.runtime.Tokens;
import io.monolock.store.LockStore;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;

/** The builder that {@link ReactiveLocker#builder} returns. */
public final class StoreLockerBuilder implements ReactiveLocker.Builder {

  private static final Duration MAX_DURATION = Duration.ofHours(1);

  private final LockStore store;
  private LockOptions defaults = LockOptions.of(Duration.ofSeconds(30));
  private @Nullable LockObserver observer;
  private @Nullable Scheduler timer;
  private @Nullable Scheduler publishOn;
  private Duration commandTimeout = Duration.ofSeconds(2);
  private @Nullable Duration closeTimeout;
  private Duration turn = Duration.ofMillis(100);
  private boolean approximatePermitOrder;
  private int maxWaiters = DEFAULT_MAX_WAITERS;
  private int maxAwaitedKeySets = DEFAULT_MAX_AWAITED_KEY_SETS;
  private int maxRequestBytes = DEFAULT_MAX_REQUEST_BYTES;
  private final List<UnaryOperator<Mono<Lock>>> acquisitionOperators = new ArrayList<>();

  /**
   * Creates a builder with the default settings.
   *
   * @param store the store that keeps the locks
   */
  public StoreLockerBuilder(LockStore store) {
    this.store = Objects.requireNonNull(store, "store");
  }

  @Override
  public ReactiveLocker.Builder defaults(LockOptions options) {
    this.defaults = Objects.requireNonNull(options, "options");
    return this;
  }

  @Override
  public ReactiveLocker.Builder observer(LockObserver observer) {
    this.observer = Objects.requireNonNull(observer, "observer");
    return this;
  }

  @Override
  public ReactiveLocker.Builder timer(Scheduler timer) {
    this.timer = Objects.requireNonNull(timer, "timer");
    return this;
  }

  @Override
  public ReactiveLocker.Builder publishOn(Scheduler scheduler) {
    this.publishOn = Objects.requireNonNull(scheduler, "scheduler");
    return this;
  }

  @Override
  public ReactiveLocker.Builder commandTimeout(Duration timeout) {
    this.commandTimeout = duration("commandTimeout", timeout, Duration.ofMillis(1), MAX_DURATION);
    return this;
  }

  @Override
  public ReactiveLocker.Builder closeTimeout(Duration budget) {
    this.closeTimeout = duration("closeTimeout", budget, Duration.ZERO, MAX_DURATION);
    return this;
  }

  @Override
  public ReactiveLocker.Builder turn(Duration longest) {
    this.turn = duration("turn", longest, Duration.ZERO, MAX_DURATION);
    return this;
  }

  @Override
  public ReactiveLocker.Builder approximatePermitOrder(boolean on) {
    this.approximatePermitOrder = on;
    return this;
  }

  @Override
  public ReactiveLocker.Builder maxWaiters(int limit) {
    this.maxWaiters = positive("maxWaiters", limit);
    return this;
  }

  @Override
  public ReactiveLocker.Builder maxAwaitedKeySets(int limit) {
    this.maxAwaitedKeySets = positive("maxAwaitedKeySets", limit);
    return this;
  }

  @Override
  public ReactiveLocker.Builder maxRequestBytes(int limit) {
    this.maxRequestBytes = positive("maxRequestBytes", limit);
    return this;
  }

  @Override
  public ReactiveLocker.Builder onEachAcquisition(UnaryOperator<Mono<Lock>> operator) {
    acquisitionOperators.add(Objects.requireNonNull(operator, "operator"));
    return this;
  }

  @Override
  public ReactiveLocker build() {
    Tokens.initialize();
    store.useCommandTimeout(commandTimeout);
    Scheduler scheduler = timer != null ? timer : DefaultTimer.create();
    boolean ownsTimer = timer == null && !DefaultTimer.isShared(scheduler);
    EngineContext engine = new EngineContext(store, scheduler, publishOn, observer, commandTimeout);
    WaitQueues queues =
        new WaitQueues(
            engine, turn, approximatePermitOrder, new WaitLimits(maxWaiters, maxAwaitedKeySets));
    Shutdown shutdown = new Shutdown(engine, queues, closeTimeout, ownsTimer ? scheduler : null);
    StoreLocker locker =
        new StoreLocker(engine, queues, shutdown, defaults, maxRequestBytes, acquisitionOperators);
    locker.watchStoreEvents();
    return locker;
  }

  private static int positive(String name, int value) {
    if (value < 1) {
      throw new IllegalArgumentException(name + " must be at least 1, was " + value);
    }
    return value;
  }

  /** Checks the range of a duration and rounds it up to whole milliseconds. */
  private static Duration duration(
      String name, @Nullable Duration value, Duration least, Duration most) {
    if (value == null || value.compareTo(least) < 0 || value.compareTo(most) > 0) {
      throw new IllegalArgumentException(
          name + " must be between " + format(least) + " and " + format(most) + ", was " + value);
    }
    Duration whole = value.truncatedTo(ChronoUnit.MILLIS);
    return whole.equals(value) ? value : whole.plusMillis(1);
  }

  private static String format(Duration duration) {
    return duration.toHours() > 0 ? duration.toHours() + " h" : duration.toMillis() + " ms";
  }
}
