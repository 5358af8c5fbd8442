// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.Holder;
import io.monolock.store.Incarnation;
import io.monolock.store.LockInfo;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.QuorumMember;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreHealth;
import io.monolock.store.StoreProblem.Reason;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Supplier;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;
import reactor.core.scheduler.Scheduler;

/**
 * An in-memory member that a test can make fail, drop requests or replies, respond slowly or lose
 * its data.
 */
final class TestMember implements LockStore {

  /** Determines what happens to a call. */
  interface Behavior {
    <T> Mono<T> apply(Mono<T> call);
  }

  private final Scheduler clock;
  private final List<String> calls = Collections.synchronizedList(new ArrayList<>());
  private final Sinks.Many<LockKeys> wakeUps = Sinks.many().multicast().directBestEffort();
  private volatile InMemoryLockStore memory;
  private volatile Behavior behavior = healthy();
  private volatile int subscribers;
  private volatile String server;

  TestMember(Scheduler clock) {
    this.clock = clock;
    this.memory = InMemoryLockStore.create(clock);
  }

  static Behavior healthy() {
    return new Behavior() {
      @Override
      public <T> Mono<T> apply(Mono<T> call) {
        return call;
      }
    };
  }

  static Behavior fails(Reason reason, boolean isTransient) {
    return new Behavior() {
      @Override
      public <T> Mono<T> apply(Mono<T> call) {
        return Mono.error(new StoreFailure(reason, isTransient, reason + " by test", null));
      }
    };
  }

  /** The server cannot be reached. */
  static Behavior down() {
    return fails(Reason.UNAVAILABLE, true);
  }

  /** The call is not executed and gets no reply. */
  static Behavior silent() {
    return new Behavior() {
      @Override
      public <T> Mono<T> apply(Mono<T> call) {
        return Mono.never();
      }
    };
  }

  /** The call is executed, but its reply never arrives. */
  static Behavior dropsReplies() {
    return new Behavior() {
      @Override
      public <T> Mono<T> apply(Mono<T> call) {
        return call.then(Mono.never());
      }
    };
  }

  /** The call is executed, but fails as if the connection had broken. */
  static Behavior replyLost() {
    return new Behavior() {
      @Override
      public <T> Mono<T> apply(Mono<T> call) {
        return call.then(fails(Reason.UNKNOWN_OUTCOME, true).apply(call));
      }
    };
  }

  /** The call is executed after one delay, and its reply arrives after another. */
  static Behavior slow(Duration requestDelay, Duration replyDelay, Scheduler timer) {
    return new Behavior() {
      @Override
      public <T> Mono<T> apply(Mono<T> call) {
        return call.delaySubscription(requestDelay, timer).delayElement(replyDelay, timer);
      }
    };
  }

  TestMember is(Behavior behavior) {
    this.behavior = behavior;
    return this;
  }

  TestMember recover() {
    return is(healthy());
  }

  /** Restarts without its data. */
  void restartEmpty() {
    memory = InMemoryLockStore.create(clock);
    memory.becomeMember();
  }

  /** Sets the server identity that grants report in their incarnation. */
  void reportServer(String server) {
    this.server = server;
  }

  boolean has(LockKeys keys, String token) {
    return !memory.remaining(keys, token).block().isZero();
  }

  boolean isFree(LockKeys key) {
    return memory.inspect(key.asList().get(0)).blockOptional().isEmpty();
  }

  /** Returns the underlying store, which is not affected by the behavior. */
  InMemoryLockStore memory() {
    return memory;
  }

  long count(String call) {
    return calls.stream().filter(call::equals).count();
  }

  List<String> calls() {
    return calls;
  }

  void wake(LockKeys keys) {
    wakeUps.tryEmitNext(keys);
  }

  void failWakeUps() {
    wakeUps.tryEmitError(new IllegalStateException("broken by test"));
  }

  int subscribers() {
    return subscribers;
  }

  /** In other modes, the behavior applies only to acquisitions. */
  @Override
  public LockStore in(Mode mode) {
    return new DelegatingLockStore(memory.in(mode)) {
      @Override
      public Mono<Grant> acquire(AcquireRequest request) {
        return call("acquire", () -> super.acquire(request));
      }
    };
  }

  private <T> Mono<T> call(String name, Supplier<Mono<T>> call) {
    return Mono.defer(
        () -> {
          calls.add(name);
          return behavior.apply(Mono.defer(call));
        });
  }

  @Override
  public Mono<Grant> acquire(AcquireRequest request) {
    return call("acquire", () -> memory.acquire(request).map(this::reported));
  }

  private Grant reported(Grant grant) {
    return server != null && grant instanceof Grant.Granted granted
        ? new Grant.Granted(
            granted.fresh(),
            granted.fencingToken(),
            granted.incarnation().map(now -> new Incarnation(server, now.age())))
        : grant;
  }

  @Override
  public Mono<Boolean> extend(ExtendRequest request) {
    return call("extend", () -> memory.extend(request));
  }

  @Override
  public Mono<Boolean> release(ReleaseRequest request) {
    return call("release", () -> memory.release(request));
  }

  @Override
  public Mono<Duration> remaining(LockKeys keys, String token) {
    return call("remaining", () -> memory.remaining(keys, token));
  }

  @Override
  public QuorumMember becomeMember() {
    return new QuorumMember() {
      @Override
      public Mono<Boolean> raiseFence(LockKeys keys, String token, long number) {
        return call("raiseFence", () -> memory.becomeMember().raiseFence(keys, token, number));
      }

      @Override
      public Mono<Void> declareNew() {
        return call("declareNew", () -> memory.becomeMember().declareNew());
      }
    };
  }

  @Override
  public Mono<Holder> inspect(String key) {
    return call("inspect", () -> memory.inspect(key));
  }

  @Override
  public Flux<LockInfo> list(String prefix) {
    return call("list", () -> Mono.just(memory)).flatMapMany(store -> store.list(prefix));
  }

  @Override
  public Mono<StoreHealth> health() {
    return call("health", () -> memory.health());
  }

  @Override
  public Mono<Boolean> forceRelease(String key) {
    return call("forceRelease", () -> memory.forceRelease(key));
  }

  @Override
  public Flux<LockKeys> wakeUps(LockKeys keys, String token) {
    return wakeUps
        .asFlux()
        .filter(keys::equals)
        .doOnSubscribe(subscription -> subscribers++)
        .doOnCancel(() -> subscribers--);
  }

  @Override
  public Duration overdue(Duration timeout) {
    calls.add("overdue");
    return Duration.ZERO;
  }

  @Override
  public Mono<Void> close() {
    return memory.close().doFirst(() -> calls.add("close"));
  }
}
