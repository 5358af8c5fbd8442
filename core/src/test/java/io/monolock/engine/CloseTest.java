// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.fails;
import static io.monolock.engine.ScriptedStore.neverReplies;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.LockerClosedException;
import io.monolock.ReactiveLocker;
import io.monolock.engine.ScriptedStore.CallOutcome;
import io.monolock.engine.ScriptedStore.HeldBack;
import io.monolock.engine.ScriptedStore.StoreOperation;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.store.InVirtualTime;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.reactivestreams.Publisher;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

class CloseTest {

  private static final Duration TTL = Duration.ofMinutes(1);
  private static final LockOptions FINISHING = LockOptions.of(TTL).finishOnCancel(true);

  private final VirtualLocker env = new VirtualLocker();

  /** Closes the locker but not the in-memory store, so that the test can inspect the keys. */
  private SignalProbe<Void> close() {
    env.store.always(
        StoreOperation.CLOSE,
        new CallOutcome() {
          @Override
          public <T> Mono<T> of(Mono<T> call) {
            return Mono.empty();
          }
        });
    return env.run(env.locker.close());
  }

  private static boolean isCompleted(SignalProbe<Void> probe) {
    return probe.end != null && probe.error == null;
  }

  @Test
  void idleLockerClosesImmediately() {
    assertThat(isCompleted(close())).isTrue();
    assertThat(env.store.calls()).containsExactly(StoreOperation.CLOSE);
  }

  @Test
  void waitersFailWithLockerClosedException() {
    env.get(env.otherLocker().acquire("a", TTL));
    SignalProbe<Lock> waiter = env.run(env.locker.acquire("a", TTL));

    SignalProbe<Void> closing = close();

    assertThat(waiter.error).isInstanceOf(LockerClosedException.class);
    assertThat(isCompleted(closing)).isTrue();
  }

  @Test
  void scopesAreCancelledAndReleasedAndFail() {
    AtomicBoolean cancelled = new AtomicBoolean();
    SignalProbe<Object> scope =
        env.run(env.locker.withLock("a", TTL, Mono.never().doOnCancel(() -> cancelled.set(true))));

    SignalProbe<Void> closing = close();

    assertThat(cancelled).isTrue();
    assertThat(scope.error).isInstanceOf(LockerClosedException.class);
    assertThat(isCompleted(closing)).isTrue();
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void manuallyManagedLocksAreReleased() {
    Lock lock = env.get(env.locker.acquire("a", TTL));

    close();

    assertThat(lock.isValid()).isFalse();
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void attachedHandlesAreReleased() {
    Lock others = env.get(env.otherLocker().acquire("a", TTL));
    env.get(env.locker.attach(Set.of("a"), others.token(), LockOptions.of(TTL)));

    close();

    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void keysAreReleasedBeforeStoreIsClosed() {
    HeldBack slow = HeldBack.reply();
    env.store.next(StoreOperation.RELEASE, slow);
    env.get(env.locker.acquire("a", TTL));

    SignalProbe<Void> closing = close();
    assertThat(env.store.count(StoreOperation.CLOSE)).isZero();
    slow.letThrough();
    env.time.advanceTime();

    assertThat(env.store.count(StoreOperation.CLOSE)).isEqualTo(1);
    assertThat(isCompleted(closing)).isTrue();
  }

  @Test
  void finishOnCancelScopeMayCompleteWithinCloseTimeout() {
    SignalProbe<String> scope =
        env.run(
            env.locker.withLock(
                "a",
                FINISHING,
                lock -> Mono.delay(Duration.ofSeconds(4), env.time).map(n -> "done")));
    SignalProbe<Void> closing = close();

    env.advanceTime(Duration.ofSeconds(4));

    assertThat(scope.value()).isEqualTo("done");
    assertThat(isCompleted(closing)).isTrue();
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void finishOnCancelScopeMayExtendDuringClose() {
    SignalProbe<String> scope =
        env.run(
            env.locker.withLock(
                "a",
                FINISHING,
                lock ->
                    Mono.delay(Duration.ofSeconds(1), env.time)
                        .then(lock.extend(Duration.ofHours(1)))
                        .thenReturn("done")));
    close();

    env.advanceTime(Duration.ofSeconds(1));

    assertThat(scope.value()).isEqualTo("done");
  }

  @Test
  void finishOnCancelScopeIsCancelledAfterCloseTimeout() {
    AtomicBoolean cancelled = new AtomicBoolean();
    SignalProbe<Object> scope =
        env.run(
            env.locker.withLock(
                "a", FINISHING, lock -> Mono.never().doOnCancel(() -> cancelled.set(true))));
    SignalProbe<Void> closing = close();

    env.advanceTime(Duration.ofSeconds(5).minusNanos(1));
    assertThat(cancelled).isFalse();
    env.advanceTime(Duration.ofNanos(1));

    assertThat(cancelled).isTrue();
    assertThat(scope.error).isInstanceOf(LockerClosedException.class);
    assertThat(isCompleted(closing)).isTrue();
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void callsAfterCloseFailWithLockerClosedException() {
    close();

    for (Publisher<?> call :
        List.of(
            env.locker.acquire("a", TTL),
            env.locker.tryAcquire("a", TTL),
            env.locker.withLock("a", TTL, Mono.just(1)),
            env.locker.withLockMany("a", FINISHING, lock -> Flux.just(1)),
            env.locker.attach(Set.of("a"), "1234567890123456789012", FINISHING),
            env.locker.inspect("a"),
            env.locker.forceRelease("a"))) {
      assertThat(env.run(call).error).isInstanceOf(LockerClosedException.class);
    }
    assertThat(env.store.calls()).containsExactly(StoreOperation.CLOSE);
  }

  @Test
  @Timeout(20)
  void callsTerminateAfterDefaultTimerIsDisposed() {
    ReactiveLocker locker = ReactiveLocker.create(InMemoryLockStore.create());
    Lock lock = locker.acquire("a", TTL).block();
    locker.close().block();

    assertThat(locker.inspect("a").materialize().block().getThrowable())
        .isInstanceOf(LockerClosedException.class);
    assertThat(locker.acquire("a", TTL).materialize().block().getThrowable())
        .isInstanceOf(LockerClosedException.class);
    assertThat(lock.release().block()).isTrue();
    assertThat(lock.ttl().block()).isZero();
    assertThat(lock.extend(TTL).materialize().block().getThrowable())
        .isInstanceOf(LockLostException.class);
    locker.close().block();
  }

  @Test
  void closeIsIdempotent() {
    close();

    assertThat(isCompleted(env.run(env.locker.close()))).isTrue();
    assertThat(env.store.count(StoreOperation.CLOSE)).isEqualTo(1);
  }

  @Test
  void closeContinuesAfterCancellation() {
    HeldBack slow = HeldBack.reply();
    env.store.next(StoreOperation.RELEASE, slow);
    env.get(env.locker.acquire("a", TTL));

    close().cancel();
    slow.letThrough();
    env.time.advanceTime();

    assertThat(env.store.count(StoreOperation.CLOSE)).isEqualTo(1);
  }

  @Test
  void lateGrantIsReleasedBeforeCloseCompletes() {
    HeldBack slow = HeldBack.reply();
    env.store.next(StoreOperation.ACQUIRE, slow);
    SignalProbe<Lock> acquisition = env.run(env.locker.acquire("a", TTL));

    SignalProbe<Void> closing = close();
    assertThat(acquisition.error).isInstanceOf(LockerClosedException.class);
    assertThat(closing.isPending()).isTrue();
    slow.letThrough();
    env.time.advanceTime();

    assertThat(isCompleted(closing)).isTrue();
    assertThat(env.isFree("a")).isTrue();
  }

  static List<CallOutcome> storeCloseFailures() {
    return List.of(
        fails(StoreProblem.Reason.UNAVAILABLE, false),
        neverReplies(),
        new CallOutcome() {
          @Override
          public <T> Mono<T> of(Mono<T> call) {
            throw new IllegalStateException("by test");
          }
        },
        new CallOutcome() {
          @Override
          public <T> Mono<T> of(Mono<T> call) {
            return Mono.fromDirect(InVirtualTime.neverAndThrowOnCancel());
          }
        });
  }

  @ParameterizedTest
  @MethodSource("storeCloseFailures")
  void closeCompletesIfStoreFailsToClose(CallOutcome failure) {
    env.store.always(StoreOperation.CLOSE, failure);
    SignalProbe<Void> closing = env.run(env.locker.close());

    env.advanceTime(Duration.ofSeconds(2));

    assertThat(isCompleted(closing)).isTrue();
  }

  @Test
  void closeCompletesAfterTimeoutIfStoreDoesNotReply() {
    env.store.always(StoreOperation.RELEASE, neverReplies());
    env.get(env.locker.acquire("a", TTL));
    SignalProbe<Void> closing = close();

    env.advanceTime(Duration.ofSeconds(5 + 1));

    assertThat(isCompleted(closing)).isTrue();
  }

  /** This happens when an application is undeployed before its locker is closed. */
  @Test
  void closeCompletesIfStoreThrowsFatalError() {
    env.store.always(
        StoreOperation.CLOSE,
        new CallOutcome() {
          @Override
          public <T> Mono<T> of(Mono<T> call) {
            throw new NoClassDefFoundError("gone");
          }
        });

    assertThat(isCompleted(env.run(env.locker.close()))).isTrue();
  }

  @Test
  void releaseWithoutReplyAtCloseFailsWithTransientError() {
    env.store.always(StoreOperation.RELEASE, neverReplies());
    Lock lock = env.get(env.locker.acquire("a", TTL));
    close();
    env.advanceTime(Duration.ofSeconds(5));
    SignalProbe<Boolean> release = env.run(lock.release());

    env.advanceTime(Duration.ofSeconds(1));

    assertThat(release.error(LockStoreException.class).isTransient()).isTrue();
    assertThat(env.observed.events).contains("released [a] wasOurs=false");
  }

  @Test
  void nothingIsScheduledOrSentAfterClose() {
    env.store.always(StoreOperation.RELEASE, neverReplies());
    env.run(env.locker.withLock("a", TTL, Mono.never()));
    env.run(env.locker.acquire("b", TTL));
    env.run(env.locker.acquire("b", TTL));
    close();

    env.advanceTime(Duration.ofSeconds(10));
    List<StoreOperation> calls = env.store.calls();

    assertThat(env.isIdle()).isTrue();
    assertThat(env.store.calls()).isEqualTo(calls);
  }

  @RepeatedTest(20)
  @Timeout(30)
  void acquisitionsRacingWithCloseTerminateAndLeakNoKey() {
    InMemoryLockStore memory = InMemoryLockStore.create();
    ScriptedStore store = new ScriptedStore(memory);
    store.always(
        StoreOperation.CLOSE,
        new CallOutcome() {
          @Override
          public <T> Mono<T> of(Mono<T> call) {
            return Mono.empty();
          }
        });
    ReactiveLocker locker = ReactiveLocker.create(store);
    List<Throwable> errors = new CopyOnWriteArrayList<>();

    Mono<Void> locks =
        Flux.range(0, 200)
            .flatMap(
                i ->
                    (i % 2 == 0
                            ? locker.acquire("k" + i, TTL).then()
                            : locker.withLock("k" + i, TTL, Mono.never()).then())
                        .subscribeOn(Schedulers.parallel())
                        .onErrorResume(
                            e -> {
                              errors.add(e);
                              return Mono.empty();
                            }),
                200)
            .then();
    Mono.when(locks, Mono.delay(Duration.ofMillis(2)).then(locker.close())).block();

    assertThat(errors).hasOnlyElementsOfType(LockerClosedException.class);
    for (int i = 0; i < 200; i++) {
      assertThat(memory.inspect("k" + i).blockOptional()).as("k" + i).isEmpty();
    }
  }

  @Test
  void timeSpentCancellingBodiesCountsTowardsCloseTimeout() {
    Mono<Object> slowToCancel =
        Mono.never().doOnCancel(() -> env.advanceTime(Duration.ofSeconds(3)));
    env.run(env.locker.withLock("a", TTL, slowToCancel));
    env.run(env.locker.withLock("b", FINISHING, lock -> Mono.never()));
    SignalProbe<Void> closing = close();
    assertThat(isCompleted(closing)).isFalse();

    env.advanceTime(Duration.ofMillis(2_100));

    assertThat(isCompleted(closing)).isTrue();
    assertThat(env.isFree("b")).isTrue();
  }
}
