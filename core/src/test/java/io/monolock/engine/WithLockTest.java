// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.fails;
import static io.monolock.engine.ScriptedStore.neverReplies;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.LockLostException;
import io.monolock.LockLostException.Reason;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.engine.ScriptedStore.CallOutcome;
import io.monolock.engine.ScriptedStore.HeldBack;
import io.monolock.engine.ScriptedStore.StoreOperation;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.reactivestreams.Publisher;
import org.reactivestreams.Subscriber;
import org.reactivestreams.Subscription;
import reactor.core.CoreSubscriber;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Operators;

class WithLockTest {

  private static final Duration TTL = Duration.ofSeconds(9);

  private final VirtualLocker env = new VirtualLocker();

  private <T> SignalProbe<T> runWithLock(Mono<T> body) {
    return env.run(env.locker.withLock("a", TTL, body));
  }

  /** Ways in which a release can fail: permanent error, transient error, no reply. */
  static List<CallOutcome> releaseFailures() {
    return List.of(
        fails(StoreProblem.Reason.PERMISSION, false),
        fails(StoreProblem.Reason.UNAVAILABLE, true),
        neverReplies());
  }

  @Test
  void bodyValueIsEmittedAndLockIsReleased() {
    assertThat(runWithLock(Mono.just("done")).value()).isEqualTo("done");
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void tryWithLockRefreshesLockWhileBodyRuns() {
    SignalProbe<String> probe =
        env.run(env.locker.tryWithLock("a", TTL, Mono.delay(TTL, env.time).thenReturn("late")));
    env.advanceTime(TTL.multipliedBy(2));

    assertThat(probe.value()).isEqualTo("late");
    assertThat(env.store.count(StoreOperation.EXTEND)).isPositive();
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void tryWithLockIsEmptyAndSkipsBodyIfKeyIsHeld() {
    env.get(env.otherLocker().tryAcquire("a", TTL));
    AtomicBoolean ran = new AtomicBoolean();

    SignalProbe<Object> probe =
        env.run(env.locker.tryWithLock("a", TTL, Mono.fromRunnable(() -> ran.set(true))));

    assertThat(probe.values).isEmpty();
    assertThat(probe.error).isNull();
    assertThat(probe.end).isNotNull();
    assertThat(env.store.count(StoreOperation.ACQUIRE)).isEqualTo(1);
    assertThat(ran).isFalse();
  }

  @Test
  void tryWithLockPropagatesNotAcquiredErrorFromBody() {
    env.get(env.otherLocker().tryAcquire("b", TTL));
    LockOptions once = LockOptions.of(TTL).waitAtMost(Duration.ZERO);

    SignalProbe<Object> probe =
        env.run(env.locker.tryWithLock("a", TTL, env.locker.withLock("b", once, Mono.empty())));

    assertThat(probe.error(LockNotAcquiredException.class).keys()).containsExactly("b");
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void emptyBodyCompletesEmpty() {
    SignalProbe<Object> probe = runWithLock(Mono.empty());

    assertThat(probe.values).isEmpty();
    assertThat(probe.end).isNotNull();
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void bodyErrorIsPropagatedAndLockIsReleased() {
    Exception bodyError = new Exception("own");

    assertThat(runWithLock(Mono.error(bodyError)).error)
        .isSameAs(bodyError)
        .hasNoSuppressedExceptions();
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void lockIsHeldAndRefreshedWhileBodyRuns() {
    SignalProbe<String> probe =
        runWithLock(Mono.delay(Duration.ofMinutes(5), env.time).map(any -> "done"));

    env.advanceTime(Duration.ofMinutes(4));
    assertThat(env.isFree("a")).isFalse();
    env.advanceTime(Duration.ofMinutes(1));

    assertThat(probe.value()).isEqualTo("done");
    assertThat(env.isFree("a")).isTrue();
  }

  @ParameterizedTest
  @MethodSource("releaseFailures")
  void releaseFailureDelaysValueAtMostOneSecond(CallOutcome failure) {
    env.store.always(StoreOperation.RELEASE, failure);
    SignalProbe<String> probe = runWithLock(Mono.just("done"));

    env.advanceTime(Duration.ofSeconds(1));

    assertThat(probe.value()).isEqualTo("done");
  }

  @ParameterizedTest
  @MethodSource("releaseFailures")
  void releaseFailureDelaysBodyErrorAtMostOneSecond(CallOutcome failure) {
    Exception bodyError = new Exception("own");
    env.store.always(StoreOperation.RELEASE, failure);
    SignalProbe<Object> probe = runWithLock(Mono.error(bodyError));

    env.advanceTime(Duration.ofSeconds(1));

    assertThat(probe.error).isSameAs(bodyError).hasNoCause();
  }

  @Test
  void failedReleaseIsRetriedInBackground() {
    env.store.always(StoreOperation.RELEASE, fails(StoreProblem.Reason.UNAVAILABLE, true));
    runWithLock(Mono.just("done"));
    env.advanceTime(Duration.ofSeconds(2));

    env.store.heal(StoreOperation.RELEASE);
    env.advanceTime(Duration.ofSeconds(2));

    assertThat(env.isFree("a")).isTrue();
    assertThat(env.observed.events).contains("released [a] wasOurs=true");
  }

  @Test
  void lossAtDeadlineCancelsBody() {
    AtomicBoolean cancelled = new AtomicBoolean();
    env.store.always(StoreOperation.EXTEND, neverReplies());
    env.store.always(StoreOperation.RELEASE, neverReplies());
    SignalProbe<Object> probe = runWithLock(Mono.never().doOnCancel(() -> cancelled.set(true)));

    env.advanceTime(Duration.ofMillis(9_000 - 90 - 2).minusNanos(1));
    assertThat(probe.isPending()).isTrue();
    env.advanceTime(Duration.ofNanos(1));

    assertThat(probe.error(LockLostException.class).reason()).isEqualTo(Reason.UNREACHABLE);
    assertThat(cancelled).isTrue();
  }

  @Test
  void noTimerOrRefreshRemainsAfterLoss() {
    runWithLock(Mono.never());
    env.get(env.locker.forceRelease("a"));

    env.advanceTime(Duration.ofMinutes(2));

    assertThat(env.store.count(StoreOperation.EXTEND)).isEqualTo(1);
    assertThat(env.store.count(StoreOperation.RELEASE)).isEqualTo(1);
    assertThat(env.isIdle()).isTrue();
  }

  @Test
  void valueAfterDeadlineIsReplacedByLoss() {
    // The value and the deadline are due in the same clock jump, the value first.
    SignalProbe<String> probe = runPastDeadline(Mono.just("late"));

    assertThat(probe.values).isEmpty();
    assertThat(probe.error(LockLostException.class).reason()).isEqualTo(Reason.EXPIRED);
  }

  @Test
  void completionAfterDeadlineIsReplacedByLoss() {
    assertThat(runPastDeadline(Mono.<String>empty()).error).isInstanceOf(LockLostException.class);
  }

  @Test
  void bodyErrorAfterDeadlineIsKeptWithLossSuppressed() {
    Exception bodyError = new Exception("own");

    SignalProbe<String> probe = runPastDeadline(Mono.error(bodyError));

    assertThat(probe.error).isSameAs(bodyError);
    assertThat(bodyError.getSuppressed()).singleElement().isInstanceOf(LockLostException.class);
  }

  /** The body ends after the deadline but before any timer has run, as after a process pause. */
  private <T> SignalProbe<T> runPastDeadline(Mono<T> end) {
    env.store.always(StoreOperation.RELEASE, neverReplies());
    return env.run(
        env.locker.withLock(
            "a",
            LockOptions.of(TTL).autoRefresh(false),
            lock ->
                Mono.defer(
                    () -> {
                      env.time.advanceTimeBy(TTL);
                      return end;
                    })));
  }

  static List<Throwable> throwables() {
    return List.of(
        new IllegalStateException("own"), new NoClassDefFoundError("own"), new AssertionError());
  }

  @ParameterizedTest
  @MethodSource("throwables")
  void errorThrownByBodyFunctionIsPropagatedAndReleasesLock(Throwable bodyError) {
    SignalProbe<Object> probe =
        env.run(
            env.locker.withLock(
                "a",
                TTL,
                lock -> {
                  throw Sneaky.<RuntimeException>thrown(bodyError);
                }));

    assertThat(probe.error).isSameAs(bodyError);
    assertThat(env.isFree("a")).isTrue();
  }

  @ParameterizedTest
  @MethodSource("throwables")
  void errorThrownBySubscribeIsPropagatedAndReleasesLock(Throwable bodyError) {
    SignalProbe<Object> probe =
        runWithLock(
            new Mono<>() {
              @Override
              public void subscribe(CoreSubscriber<? super Object> subscriber) {
                throw Sneaky.<RuntimeException>thrown(bodyError);
              }
            });

    assertThat(probe.error).isSameAs(bodyError);
    assertThat(env.isFree("a")).isTrue();
  }

  @ParameterizedTest
  @MethodSource("throwables")
  void errorThrownByCallableIsPropagatedAndReleasesLock(Throwable bodyError) {
    SignalProbe<Object> probe =
        runWithLock(
            Mono.fromCallable(
                () -> {
                  throw Sneaky.<RuntimeException>thrown(bodyError);
                }));

    assertThat(probe.error).isSameAs(bodyError);
    assertThat(env.isFree("a")).isTrue();
  }

  @ParameterizedTest
  @MethodSource("throwables")
  void errorThrownByMapIsPropagatedAndReleasesLock(Throwable bodyError) {
    SignalProbe<Object> probe =
        runWithLock(
            Mono.just(1)
                .map(
                    any -> {
                      throw Sneaky.<RuntimeException>thrown(bodyError);
                    }));

    assertThat(probe.error).isSameAs(bodyError);
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void nullBodyFailsWithDescriptiveError() {
    SignalProbe<Object> probe = env.run(env.locker.withLock("a", TTL, lock -> null));

    assertThat(probe.error(NullPointerException.class)).hasMessageContaining("must not be null");
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void bodyThatThrowsAfterOnSubscribeIsCancelled() {
    AtomicBoolean cancelled = new AtomicBoolean();
    Publisher<Object> body =
        subscriber -> {
          subscriber.onSubscribe(subscription(() -> cancelled.set(true)));
          throw new IllegalStateException("own");
        };

    SignalProbe<Object> probe =
        env.run(env.locker.withLockMany("a", LockOptions.of(TTL), lock -> body));

    assertThat(probe.error).hasMessage("own");
    assertThat(cancelled).isTrue();
  }

  @Test
  void nullErrorFromBodyFailsWithNullPointerException() {
    SignalProbe<Object> probe =
        env.run(
            env.locker.withLockMany(
                "a", LockOptions.of(TTL), lock -> subscriber -> subscriber.onError(null)));

    probe.error(NullPointerException.class);
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void bodyThrowingFromRequestAndCancelFailsAndReleasesLock() {
    SignalProbe<Object> probe =
        env.run(
            env.locker.withLockMany(
                "a", LockOptions.of(TTL), lock -> WithLockTest::sendThrowingSubscription));

    assertThat(probe.error).hasMessage("requested");
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void asyncBodyThrowingFromRequestFailsAndReleasesLock() {
    SignalProbe<Object> probe =
        env.run(
            env.locker.withLockMany(
                "a",
                LockOptions.of(TTL),
                lock ->
                    subscriber ->
                        env.time.schedule(
                            () -> sendThrowingSubscription(subscriber), 1, TimeUnit.SECONDS)));
    env.advanceTime(Duration.ofSeconds(1));

    assertThat(probe.error).hasMessage("requested");
    assertThat(env.isFree("a")).isTrue();
  }

  private static void sendThrowingSubscription(Subscriber<? super Object> subscriber) {
    subscriber.onSubscribe(
        new Subscription() {
          @Override
          public void request(long n) {
            throw new IllegalStateException("requested");
          }

          @Override
          public void cancel() {
            throw new IllegalStateException("cancelled");
          }
        });
  }

  @ParameterizedTest
  @MethodSource("throwables")
  void errorThrownDownstreamIsPropagatedAndReleasesLock(Throwable bodyError) {
    SignalProbe<Object> probe =
        env.run(
            env.locker
                .withLock("a", TTL, Mono.just(1))
                .map(
                    any -> {
                      throw Sneaky.<RuntimeException>thrown(bodyError);
                    }));

    assertThat(probe.error).isSameAs(bodyError);
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void bodyThatReleasesItsLockKeepsItsResult() {
    SignalProbe<String> probe =
        env.run(
            env.locker.withLock(
                "a", TTL, lock -> lock.release().map(released -> "released " + released)));

    assertThat(probe.value()).isEqualTo("released true");
    assertThat(env.store.count(StoreOperation.RELEASE)).isEqualTo(1);
  }

  @Test
  void bodyMayContinueAfterReleasingItsLock() {
    SignalProbe<String> probe =
        env.run(
            env.locker.withLock(
                "a",
                TTL,
                lock ->
                    lock.release()
                        .then(Mono.delay(Duration.ofMinutes(1), env.time))
                        .thenReturn("done")));

    env.advanceTime(Duration.ofMinutes(1));

    assertThat(probe.value()).isEqualTo("done");
  }

  @Test
  void releaseByOtherHandleOfSameTokenSignalsLoss() {
    String[] token = new String[1];
    SignalProbe<Object> probe =
        env.run(
            env.locker.withLock(
                "a",
                TTL,
                lock -> {
                  token[0] = lock.token();
                  return Mono.never();
                }));
    env.get(env.get(env.locker.attach(List.of("a"), token[0], LockOptions.of(TTL))).release());

    assertThat(probe.error(LockLostException.class).reason()).isEqualTo(Reason.RELEASED);
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void cancelBeforeGrantSkipsBodyAndReleasesLock() {
    AtomicBoolean started = new AtomicBoolean();
    HeldBack held = HeldBack.reply();
    env.store.next(StoreOperation.ACQUIRE, held);
    SignalProbe<Object> probe = runWithLock(Mono.fromRunnable(() -> started.set(true)));

    probe.cancel();
    held.letThrough();
    env.time.advanceTime();

    assertThat(started).isFalse();
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void cancelDuringBodyCancelsBodyAndReleasesLock() {
    AtomicBoolean cancelled = new AtomicBoolean();
    SignalProbe<Object> probe = runWithLock(Mono.never().doOnCancel(() -> cancelled.set(true)));

    probe.cancel();
    env.time.advanceTime();

    assertThat(cancelled).isTrue();
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void cancelAfterCompletionDoesNothing() {
    AtomicReference<Subscription> subscription = new AtomicReference<>();
    env.run(env.locker.withLock("a", TTL, Mono.just(1)).doOnSubscribe(subscription::set));
    List<StoreOperation> calls = env.store.calls();

    subscription.get().cancel();
    env.advanceTime(TTL);

    assertThat(env.store.calls()).isEqualTo(calls);
  }

  @Test
  void lockIsReleasedIfBodyIgnoresCancel() {
    SignalProbe<Object> probe = runWithLock(ignoringCancel());

    probe.cancel();
    env.time.advanceTime();

    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void lockIsReleasedIfBodyThrowsOnCancel() {
    SignalProbe<Object> probe =
        runWithLock(
            new Mono<>() {
              @Override
              public void subscribe(CoreSubscriber<? super Object> subscriber) {
                subscriber.onSubscribe(
                    subscription(
                        () -> {
                          throw new IllegalStateException("by test");
                        }));
              }
            });

    probe.cancel();
    env.time.advanceTime();

    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void lossEndsBodyThatNeverCallsOnSubscribe() {
    SignalProbe<Object> probe =
        runWithLock(
            new Mono<>() {
              @Override
              public void subscribe(CoreSubscriber<? super Object> subscriber) {}
            });
    env.get(env.locker.forceRelease("a"));

    env.advanceTime(TTL);

    assertThat(probe.error(LockLostException.class).reason()).isEqualTo(Reason.TAKEN);
  }

  @Test
  void contextIsVisibleInBodyAndStoreCalls() {
    List<String> seen = new CopyOnWriteArrayList<>();
    for (StoreOperation call :
        List.of(StoreOperation.ACQUIRE, StoreOperation.EXTEND, StoreOperation.RELEASE)) {
      env.store.always(call, recordingContext(seen));
    }

    env.run(
        env.locker
            .withLock(
                "a",
                TTL,
                Mono.deferContextual(context -> Mono.just(context.<String>get("user")))
                    .doOnNext(seen::add)
                    .delayElement(TTL.dividedBy(3), env.time))
            .contextWrite(context -> context.put("user", "ada")));
    env.advanceTime(TTL);

    assertThat(seen).containsExactly("ada", "ada", "ada", "ada");
  }

  @Test
  void eachSubscriptionAcquiresSeparately() {
    Mono<Integer> twice = env.locker.withLock("a", TTL, Mono.just(1));

    assertThat(env.run(Flux.concat(twice, twice)).values).containsExactly(1, 1);
    assertThat(env.store.count(StoreOperation.ACQUIRE)).isEqualTo(2);
  }

  private static CallOutcome recordingContext(List<String> seen) {
    return new CallOutcome() {
      @Override
      public <T> Mono<T> of(Mono<T> call) {
        return Mono.deferContextual(
            context -> {
              seen.add(context.getOrDefault("user", "none"));
              return call;
            });
      }
    };
  }

  private static Mono<Object> ignoringCancel() {
    return new Mono<>() {
      @Override
      public void subscribe(CoreSubscriber<? super Object> subscriber) {
        subscriber.onSubscribe(Operators.emptySubscription());
      }
    };
  }

  private static Subscription subscription(Runnable onCancel) {
    return new Subscription() {
      @Override
      public void request(long n) {}

      @Override
      public void cancel() {
        onCancel.run();
      }
    };
  }

  /** Throws any throwable without declaring it. */
  private static final class Sneaky {
    @SuppressWarnings("unchecked")
    static <E extends Throwable> RuntimeException thrown(Throwable e) throws E {
      throw (E) e;
    }
  }
}
