// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.Holder;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.StoreEvent;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem;
import io.monolock.store.Transfer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CopyOnWriteArrayList;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;
import reactor.core.scheduler.Scheduler;

/**
 * A store with scripted faults: calls can fail, lose their command or reply, or be held back until
 * the test lets them through. Unscripted calls go to the delegate.
 */
public final class ScriptedStore extends DelegatingLockStore {

  public enum StoreOperation {
    ACQUIRE,
    EXTEND,
    RELEASE,
    TRANSFER,
    REMAINING,
    INSPECT,
    LEAVE,
    FORCE_RELEASE,
    CLOSE
  }

  /** The scripted behavior of one call. */
  public interface CallOutcome {
    <T> Mono<T> of(Mono<T> call);
  }

  private final Map<StoreOperation, Queue<CallOutcome>> next; // also guards `always`
  private final Map<StoreOperation, CallOutcome> always;
  private final List<StoreOperation> calls;
  private final Sinks.Many<LockKeys> wakeUps = Sinks.many().multicast().directBestEffort();
  private final Sinks.Many<StoreEvent> primaryChanges = Sinks.many().multicast().directBestEffort();
  private int wakeUpSubscribers; // guarded by this
  private final List<Duration> overdue = new CopyOnWriteArrayList<>();
  private final List<String> tokens;

  public ScriptedStore(LockStore store) {
    super(store);
    next = new EnumMap<>(StoreOperation.class);
    always = new EnumMap<>(StoreOperation.class);
    calls = new CopyOnWriteArrayList<>();
    tokens = new CopyOnWriteArrayList<>();
  }

  /** Creates a view that shares the script and the recorded calls. */
  private ScriptedStore(ScriptedStore scripted, LockStore view) {
    super(view);
    next = scripted.next;
    always = scripted.always;
    calls = scripted.calls;
    tokens = scripted.tokens;
  }

  @Override
  public LockStore in(Mode mode) {
    return new ScriptedStore(this, store.in(mode));
  }

  @Override
  public LockStore weighted(int weight) {
    return new ScriptedStore(this, store.weighted(weight));
  }

  /** Queues outcomes for the next calls of this operation. */
  public ScriptedStore next(StoreOperation operation, CallOutcome... outcomes) {
    synchronized (next) {
      next.computeIfAbsent(operation, any -> new ArrayDeque<>()).addAll(List.of(outcomes));
    }
    return this;
  }

  /** Sets the outcome of all calls of this operation that have no queued outcome. */
  public ScriptedStore always(StoreOperation operation, CallOutcome outcome) {
    synchronized (next) {
      always.put(operation, outcome);
    }
    return this;
  }

  public ScriptedStore heal(StoreOperation operation) {
    synchronized (next) {
      always.remove(operation);
      next.remove(operation);
    }
    return this;
  }

  public long count(StoreOperation operation) {
    return calls.stream().filter(operation::equals).count();
  }

  /** Returns the tokens of all acquisition attempts so far, in call order. */
  public List<String> tokens() {
    return List.copyOf(tokens);
  }

  /** Returns all calls so far, in subscription order. */
  public List<StoreOperation> calls() {
    return List.copyOf(calls);
  }

  public static CallOutcome succeeds() {
    return new CallOutcome() {
      @Override
      public <T> Mono<T> of(Mono<T> call) {
        return call;
      }
    };
  }

  /** The call fails without being executed. */
  public static CallOutcome fails(StoreProblem.Reason reason, boolean isTransient) {
    return new CallOutcome() {
      @Override
      public <T> Mono<T> of(Mono<T> call) {
        return Mono.error(() -> new StoreFailure(reason, isTransient, reason + " by test", null));
      }
    };
  }

  /** The call is executed but fails with an unknown outcome, as when a connection breaks. */
  public static CallOutcome replyLost() {
    return executedButFails(StoreProblem.Reason.UNKNOWN_OUTCOME, true);
  }

  /** The call is executed but still fails. */
  public static CallOutcome executedButFails(StoreProblem.Reason reason, boolean isTransient) {
    return new CallOutcome() {
      @Override
      public <T> Mono<T> of(Mono<T> call) {
        return call.then(fails(reason, isTransient).of(call));
      }
    };
  }

  /** The call is executed immediately, and its reply is delayed. */
  public static CallOutcome repliesAfter(Duration delay, Scheduler timer) {
    return new CallOutcome() {
      @Override
      public <T> Mono<T> of(Mono<T> call) {
        return call.delayElement(delay, timer);
      }
    };
  }

  /** The call is never executed and gets no reply. */
  public static CallOutcome neverReplies() {
    return new CallOutcome() {
      @Override
      public <T> Mono<T> of(Mono<T> call) {
        return Mono.never();
      }
    };
  }

  /** The call gets this reply without reaching the delegate. */
  public static CallOutcome replies(Object reply) {
    return new CallOutcome() {
      @Override
      @SuppressWarnings("unchecked")
      public <T> Mono<T> of(Mono<T> call) {
        return Mono.just((T) reply);
      }
    };
  }

  /** The call fails with an unknown outcome and is executed after the delay. */
  public static CallOutcome delayedByBrokenConnection(Duration delay, Scheduler timer) {
    return new CallOutcome() {
      @Override
      public <T> Mono<T> of(Mono<T> call) {
        return Mono.defer(
            () -> {
              call.delaySubscription(delay, timer).subscribe();
              return replyLost().of(Mono.<T>empty());
            });
      }
    };
  }

  /** The call is executed and replies on this scheduler, like a driver's event loop. */
  public static CallOutcome repliesOn(Scheduler eventLoop) {
    return new CallOutcome() {
      @Override
      public <T> Mono<T> of(Mono<T> call) {
        return call.publishOn(eventLoop);
      }
    };
  }

  /** Holds back a command or its reply until the test lets it through. */
  public static final class HeldBack implements CallOutcome {
    private final Sinks.Empty<Void> gate = Sinks.empty();
    private final boolean executeFirst;

    private HeldBack(boolean executeFirst) {
      this.executeFirst = executeFirst;
    }

    /** Holds back the command before it is executed. */
    public static HeldBack call() {
      return new HeldBack(false);
    }

    /** Executes the command immediately and holds back its reply. */
    public static HeldBack reply() {
      return new HeldBack(true);
    }

    public void letThrough() {
      gate.tryEmitEmpty();
    }

    @Override
    public <T> Mono<T> of(Mono<T> call) {
      return executeFirst ? call.delayUntil(any -> gate.asMono()) : gate.asMono().then(call);
    }
  }

  private <T> Mono<T> scripted(StoreOperation operation, Mono<T> real) {
    return Mono.defer(
        () -> {
          calls.add(operation);
          return outcome(operation).of(real);
        });
  }

  private CallOutcome outcome(StoreOperation operation) {
    synchronized (next) {
      CallOutcome scripted = next.getOrDefault(operation, new ArrayDeque<>()).poll();
      return scripted != null ? scripted : always.getOrDefault(operation, succeeds());
    }
  }

  @Override
  public Mono<Grant> acquire(AcquireRequest request) {
    return scripted(StoreOperation.ACQUIRE, store.acquire(request))
        .doOnSubscribe(subscription -> tokens.add(request.token()));
  }

  @Override
  public Mono<Void> leave(LockKeys keys, String token) {
    return scripted(StoreOperation.LEAVE, store.leave(keys, token));
  }

  @Override
  public Mono<Boolean> extend(ExtendRequest request) {
    return scripted(StoreOperation.EXTEND, store.extend(request));
  }

  @Override
  public Mono<Boolean> release(ReleaseRequest request) {
    return scripted(StoreOperation.RELEASE, store.release(request));
  }

  @Override
  public Mono<Transfer> transfer(String from, AcquireRequest request) {
    return scripted(StoreOperation.TRANSFER, store.transfer(from, request));
  }

  @Override
  public Flux<LockKeys> wakeUps(LockKeys keys, String token) {
    return wakeUps
        .asFlux()
        .filter(keys::equals)
        .doOnSubscribe(subscription -> addWakeUpSubscribers(1))
        .doOnCancel(() -> addWakeUpSubscribers(-1));
  }

  @Override
  public Flux<StoreEvent> events() {
    return primaryChanges.asFlux();
  }

  /** Signals a failover. */
  public void changePrimary() {
    primaryChanges.tryEmitNext(new StoreEvent.PrimaryChanged("replica:6379"));
  }

  private synchronized void addWakeUpSubscribers(int delta) {
    wakeUpSubscribers += delta;
  }

  /** Returns the current number of wake-up subscribers. */
  public synchronized int wakeUpSubscribers() {
    return wakeUpSubscribers;
  }

  /** Signals that the key may be free. */
  public void wakeUp(String key) {
    wakeUps.tryEmitNext(LockKeys.of(key));
  }

  @Override
  public Mono<Duration> remaining(LockKeys keys, String token) {
    return scripted(StoreOperation.REMAINING, store.remaining(keys, token));
  }

  @Override
  public Mono<Holder> inspect(String key) {
    return scripted(StoreOperation.INSPECT, store.inspect(key));
  }

  @Override
  public Mono<Boolean> forceRelease(String key) {
    return scripted(StoreOperation.FORCE_RELEASE, store.forceRelease(key));
  }

  /** Returns the timeout of each call that was reported as overdue. */
  public List<Duration> overdue() {
    return List.copyOf(overdue);
  }

  @Override
  public Duration overdue(Duration timeout) {
    overdue.add(timeout);
    return store.overdue(timeout);
  }

  @Override
  public Mono<Void> close() {
    return scripted(StoreOperation.CLOSE, store.close());
  }
}
