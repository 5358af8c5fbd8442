// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.simulation.check.Call;
import io.monolock.simulation.check.CallRecorder;
import io.monolock.simulation.check.Checker;
import io.monolock.simulation.check.Coverage.State;
import io.monolock.simulation.check.Handle;
import io.monolock.store.LockKeys;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import org.reactivestreams.Subscription;
import reactor.core.publisher.BaseSubscriber;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;

/** The state of one running operation, and the actions available to it. */
final class OperationContext {

  private static final int MAX_USES = 3;
  private static final int MAX_REQUESTS = 12;

  private final SimulationRun run;
  private final Caller caller;
  private final Instance instance;
  private final SeededRandom random;
  private final Runnable onDone;
  private boolean done;
  private @Nullable Duration fixedHold;

  OperationContext(
      SimulationRun run, Caller caller, Instance instance, SeededRandom random, Runnable onDone) {
    this.run = run;
    this.caller = caller;
    this.instance = instance;
    this.random = random;
    this.onDone = onDone;
  }

  SeededRandom random() {
    return random;
  }

  Swarm swarm() {
    return run.swarm();
  }

  Checker checker() {
    return run.checker();
  }

  ReactiveLocker locker() {
    return instance.locker();
  }

  Scheduler publishOn() {
    return instance.process().publishOn();
  }

  /** Lets the caller start its next operation. */
  void done() {
    if (!done && !isStopped()) {
      done = true;
      onDone.run();
    }
  }

  void later(long nanos, Runnable action) {
    var unused = instance.process().after(nanos, action);
  }

  /** Continues the operation in a random process, after a delay. */
  void inAnyProcess(long nanos, Consumer<OperationContext> action) {
    OperationContext other =
        new OperationContext(run, caller, run.anyInstance(random), random, () -> {});
    other.later(
        nanos,
        () -> {
          if (!other.isStopped() && !other.instance.isClosing()) {
            action.accept(other);
          }
        });
  }

  void replaceProcess() {
    run.replace(instance);
  }

  /** Returns one or more random keys. */
  LockKeys keys() {
    return random.some(run.keys());
  }

  CallOptions callOptions() {
    return CallOptions.draw(swarm(), random);
  }

  long holdTime() {
    return random.pick(swarm().holds()).toNanos() / 100 * (50 + random.below(100));
  }

  /** Runs a body of exactly this length under locks on each of the key sets, outermost first. */
  void hold(List<LockKeys> nested, CallOptions callOptions, Duration time) {
    fixedHold = time;
    subscribe(heldScope(nested, callOptions), value -> {});
  }

  private Flux<Object> heldScope(List<LockKeys> nested, CallOptions callOptions) {
    List<LockKeys> inner = nested.subList(1, nested.size());
    BiFunction<Call, Lock, Mono<Object>> body =
        (call, lock) ->
            inner.isEmpty()
                ? Body.VALUE.single(this, call, lock)
                : Body.run(
                        this,
                        call,
                        lock,
                        () -> delay().thenMany(heldScope(inner, callOptions)),
                        true)
                    .singleOrEmpty();
    return recordedScope(
        nested.get(0),
        callOptions,
        call ->
            locker()
                .withLock(
                    nested.get(0).asSet(), callOptions.options(), lock -> body.apply(call, lock)));
  }

  Mono<Long> delay() {
    if (fixedHold != null) {
      return Mono.delay(fixedHold, publishOn());
    }
    return random.oneIn(4) ? Mono.just(0L) : Mono.delay(Duration.ofNanos(holdTime()), publishOn());
  }

  @Nullable Handle recentHandle() {
    return run.recentHandle(random);
  }

  Handle remember(Handle handle) {
    run.remember(handle);
    return handle;
  }

  /** Returns a random number of elements for a body. */
  int elementCount() {
    return 1 + random.below(5);
  }

  Body anyBody() {
    return random.pick(swarm().bodies());
  }

  /** Blocks the current simulated thread. */
  void block() {
    run.coverage().reached(State.THREAD_BLOCKED);
    instance.process().block(random.duration(1_000_000, 300_000_000));
  }

  /** Emits a value after a delay, even if the subscription was cancelled. */
  Flux<Object> emitIgnoringCancel(Object value) {
    return Flux.create(
        sink ->
            later(
                holdTime(),
                () -> {
                  sink.next(value);
                  sink.complete();
                }));
  }

  /** Runs a body under a lock. Each subscription is recorded as a separate call. */
  Flux<Object> scope(Body body) {
    LockKeys keys = keys();
    CallOptions callOptions = callOptions();
    return recordedScope(
        keys,
        callOptions,
        call ->
            locker()
                .withLock(
                    keys.asSet(), callOptions.options(), lock -> body.single(this, call, lock)));
  }

  /** Runs a multi-element body under a lock. */
  Flux<Object> scopeOfMany(Body body) {
    LockKeys keys = keys();
    CallOptions callOptions = callOptions();
    return recordedScope(
        keys,
        callOptions,
        call ->
            locker()
                .withLockMany(
                    keys.asSet(), callOptions.options(), lock -> body.run(this, call, lock)));
  }

  private Flux<Object> recordedScope(
      LockKeys keys, CallOptions callOptions, Function<Call, Publisher<Object>> scope) {
    return Flux.defer(
        () -> {
          Call call = call(Call.Kind.SCOPE, keys, callOptions, null);
          return recorded(scope.apply(call), () -> call, handle -> {});
        });
  }

  Call call(Call.Kind kind, LockKeys keys, CallOptions callOptions, @Nullable Handle handle) {
    return new Call(
        kind, instance, keys, callOptions.options(), handle, callOptions.longestPause());
  }

  /** Acquires a lock and then uses it. */
  void take(Call.Kind kind, LockKeys keys, CallOptions callOptions) {
    take(kind, keys, callOptions, this::useAndRelease);
  }

  void take(Call.Kind kind, LockKeys keys, CallOptions callOptions, Consumer<Handle> then) {
    Mono<Lock> source =
        kind == Call.Kind.ACQUIRE
            ? locker().acquire(keys.asSet(), callOptions.options())
            : locker().tryAcquire(keys.asSet(), callOptions.options());
    awaitLock(source, () -> call(kind, keys, callOptions, null), then);
  }

  /** Attaches to the keys of another handle, with the token in the options. */
  void attach(Handle other, LockOptions options, Consumer<Handle> then) {
    LockKeys keys = LockKeys.of(other.lock().keys());
    awaitLock(
        locker().attach(keys.asSet(), options.token().orElseThrow(), options),
        () -> call(Call.Kind.ATTACH, keys, new CallOptions(options, 0), null),
        then);
  }

  /** Waits for a lock for the given time, and releases it at once if it is granted. */
  void acquireWithin(long waitNanos, LockKeys keys, CallOptions callOptions) {
    AtomicReference<Handle> received = new AtomicReference<>();
    DemandSubscriber<Lock> subscriber =
        new DemandSubscriber<>(
            Ending.WAITS, lock -> releaseHandle(received.get(), () -> {}), () -> {}, false);
    recorded(
            locker().acquire(keys.asSet(), callOptions.options()),
            () -> call(Call.Kind.ACQUIRE, keys, callOptions, null),
            received::set)
        .subscribe(subscriber);
    caller.opened(subscriber);
    later(waitNanos, subscriber::cancel);
  }

  /** Records each subscription as a separate call. */
  <T> Flux<T> recorded(Publisher<T> source, Supplier<Call> call, Consumer<Handle> delivered) {
    return CallRecorder.flux(
        newCall -> run.signals(newCall.kind(), source, instance), checker(), call, delivered);
  }

  private void awaitLock(Mono<Lock> source, Supplier<Call> call, Consumer<Handle> then) {
    AtomicReference<Handle> received = new AtomicReference<>();
    subscribe(
        recorded(source, call, received::set),
        lock -> {
          Handle handle = received.get();
          if (handle != null) {
            then.accept(handle);
          }
        });
  }

  /** Uses a lock that other callers may attach to. */
  void useAndRelease(Handle handle) {
    use(remember(handle), () -> finishWith(handle));
  }

  /** Makes a random number of calls on a lock. */
  void use(Handle handle, Runnable then) {
    use(random.below(MAX_USES), handle, then);
  }

  private void use(int uses, Handle handle, Runnable then) {
    caller.holds(handle);
    if (isStopped()) {
      return;
    }
    if (uses == 0) {
      then.run();
    } else {
      random.pick(swarm().uses()).apply(this, handle, () -> use(uses - 1, handle, then));
    }
  }

  /** Usually releases a lock, and sometimes makes another call on it. */
  void finishWith(Handle handle) {
    if (!random.oneIn(15)) {
      releaseHandle(handle, this::done);
      if (random.oneIn(10)) {
        releaseHandle(handle, () -> {});
      } else if (random.oneIn(10)) {
        random.pick(swarm().uses()).apply(this, handle, () -> {});
      }
    }
  }

  /** Returns whether the process has died or the run is ending. */
  private boolean isStopped() {
    return instance.process().isDead() || run.isOver();
  }

  void releaseHandle(@Nullable Handle handle, Runnable then) {
    if (handle != null) {
      caller.onReleased(handle);
      recordCall(Call.Kind.RELEASE, handle, handle.lock().release(), then);
    }
  }

  /** Releases a lock from inside a body. */
  Mono<Boolean> release(Lock lock) {
    Handle handle = checker().handleOf(lock);
    return recorded(lock.release(), () -> callOn(Call.Kind.RELEASE, handle), received -> {})
        .singleOrEmpty();
  }

  Flux<Boolean> releaseAndKeepFor(Handle handle, Duration time) {
    LockKeys keys = LockKeys.of(handle.lock().keys());
    CallOptions callOptions = new CallOptions(LockOptions.of(time).holdAtLeast(time), 0);
    caller.onReleased(handle);
    return recorded(
        handle.lock().releaseAndKeepFor(time),
        () -> call(Call.Kind.RELEASE_AND_KEEP, keys, callOptions, handle),
        received -> {});
  }

  /** Acquires another lock from inside a body. */
  Mono<Object> nested() {
    return scope(Body.VALUE).next();
  }

  void recordCall(Call.Kind kind, LockKeys keys, Mono<?> source) {
    CallOptions callOptions = callOptions();
    subscribe(
        recorded(
            source.cast(Object.class), () -> call(kind, keys, callOptions, null), handle -> {}),
        value -> {});
  }

  void recordCall(Call.Kind kind, Handle handle, Mono<?> source, Runnable then) {
    recordCallFor(0, kind, handle, source, then);
  }

  /** Records a call on a handle, and cancels it after the given time unless that is zero. */
  void recordCallFor(long time, Call.Kind kind, Handle handle, Publisher<?> source, Runnable then) {
    Ending ending = random.oneIn(4) ? random.pick(swarm().endings()) : Ending.WAITS;
    DemandSubscriber<Object> subscriber = new DemandSubscriber<>(ending, value -> {}, then, false);
    Flux<Object> recorded =
        recorded(Flux.from(source).cast(Object.class), () -> callOn(kind, handle), received -> {});
    ending.decorate(recorded, this, randomTimeout()).subscribe(subscriber);
    caller.opened(subscriber);
    if (time > 0) {
      later(time, subscriber::cancel);
    }
  }

  private Call callOn(Call.Kind kind, Handle handle) {
    LockOptions options = LockOptions.of(Duration.ofSeconds(1));
    return call(kind, LockKeys.of(handle.lock().keys()), new CallOptions(options, 0), handle);
  }

  <T> void subscribe(Flux<T> source, Consumer<T> next) {
    subscribe(source, next, false);
  }

  void subscribeSlowly(Flux<Object> source) {
    subscribe(source, value -> {}, true);
  }

  private <T> void subscribe(Flux<T> source, Consumer<T> next, boolean slowly) {
    Ending ending = random.pick(swarm().endings());
    DemandSubscriber<T> subscriber = new DemandSubscriber<>(ending, next, this::done, slowly);
    ending.decorate(source, this, randomTimeout()).subscribe(subscriber);
    caller.opened(subscriber);
    if (ending == Ending.CANCELS_LATER) {
      later(randomTimeout(), subscriber::cancel);
    }
  }

  private long randomTimeout() {
    return random.oneIn(2)
        ? random.duration(10_000, 20_000_000)
        : random.duration(1_000_000, 2_000_000_000);
  }

  /** A subscriber that requests either everything, or a few elements at a time. */
  private final class DemandSubscriber<T> extends BaseSubscriber<T> {

    private final Ending ending;
    private final Consumer<T> next;
    private final Runnable onTerminate;
    private final boolean slowly;
    private int requests;

    DemandSubscriber(Ending ending, Consumer<T> next, Runnable onTerminate, boolean slowly) {
      this.ending = ending;
      this.next = next;
      this.onTerminate = onTerminate;
      this.slowly = slowly;
    }

    @Override
    protected void hookOnSubscribe(Subscription subscription) {
      if (slowly) {
        demand();
      } else {
        requestUnbounded();
      }
      if (ending == Ending.CANCELS_AT_ONCE) {
        cancel();
      }
    }

    private void demand() {
      if (!isDisposed() && requests++ < MAX_REQUESTS) {
        later(random.duration(1_000, 20_000_000), this::demand);
        request(1 + random.below(2));
      }
    }

    @Override
    protected void hookOnNext(T value) {
      if (ending == Ending.CANCELS_ON_NEXT) {
        cancel();
      }
      next.accept(value);
      if (slowly && random.oneIn(3)) {
        request(1);
      }
    }

    @Override
    protected void hookOnError(Throwable e) {
      // CallRecorder has already recorded the error.
    }

    @Override
    protected void hookFinally(reactor.core.publisher.SignalType type) {
      onTerminate.run();
    }
  }
}
