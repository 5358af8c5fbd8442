// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor;

import static io.monolock.reactor.LockOperators.locked;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockLostException.Reason;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.test.CapturedLog;
import io.monolock.test.DroppedSignals;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;

@ExtendWith(DroppedSignals.class)
class ReentrantLockerTest {

  private static final Duration TTL = Duration.ofSeconds(9);
  private static final Duration SECOND = Duration.ofSeconds(1);
  private static final LockOptions OPTIONS = LockOptions.of(TTL);

  private final VirtualTimeFixture env = new VirtualTimeFixture();
  private final ReactiveLocker locker = ReentrantLocker.wrap(env.locker);

  /** Runs {@code body} in a scope on {@code outer}. */
  private <T> SignalProbe<T> runInScope(String outer, Mono<T> body) {
    return env.run(locker.withLock(outer, TTL, body));
  }

  private <T> Mono<T> slow(T value) {
    return Mono.delay(SECOND, env.time).thenReturn(value);
  }

  private List<String> callsWhile(Runnable action) {
    env.store.calls.clear();
    action.run();
    return List.copyOf(env.store.calls);
  }

  @Test
  void scopeOnHeldKeysRunsImmediatelyWithoutCommands() {
    List<String> before = new ArrayList<>();
    Mono<String> inner =
        locker
            .withLock("a", TTL, Mono.fromSupplier(() -> "inner"))
            .doFirst(() -> before.addAll(env.store.calls));

    SignalProbe<String> probe = runInScope("a", inner);

    assertThat(probe.value()).isEqualTo("inner");
    assertThat(before).containsExactly("acquire [a]");
    assertThat(env.store.calls).containsExactly("acquire [a]", "release [a]");
  }

  @Test
  void fluxScopeOnHeldKeysRunsImmediatelyWithoutCommands() {
    Flux<Integer> inner = locker.withLockMany("a", OPTIONS, lock -> Flux.just(1, 2));

    SignalProbe<Integer> probe = env.run(locker.withLockMany("a", OPTIONS, lock -> inner));

    assertThat(probe.values).containsExactly(1, 2);
    assertThat(env.store.calls).containsExactly("acquire [a]", "release [a]");
  }

  @Test
  void subsetOfHeldKeysIsReentered() {
    Mono<String> inner = locker.withLock("b", TTL, Mono.just("inner"));

    SignalProbe<String> probe = env.run(locker.withLock(List.of("a", "b", "c"), TTL, inner));

    assertThat(probe.value()).isEqualTo("inner");
    assertThat(env.store.calls("acquire")).containsExactly("acquire [a, b, c]");
  }

  @Test
  void keysOfTwoOuterScopesAreReenteredTogether() {
    Mono<String> inner = locker.withLock(List.of("a", "b"), TTL, Mono.just("inner"));

    SignalProbe<String> probe = runInScope("a", locker.withLock("b", TTL, inner));

    assertThat(probe.value()).isEqualTo("inner");
    assertThat(env.store.calls("acquire")).containsExactly("acquire [a]", "acquire [b]");
  }

  @Test
  void deeplyNestedScopesAcquireOnce() {
    Mono<String> nested = Mono.just("inmost");
    for (int i = 0; i < 20; i++) {
      nested = locker.withLock("a", TTL, nested);
    }

    assertThat(env.run(nested).value()).isEqualTo("inmost");
    assertThat(env.store.calls).containsExactly("acquire [a]", "release [a]");
  }

  @Test
  void filterWhenAfterInnerScopeDropsNoSignal() {
    Mono<String> inner =
        locker.withLock("a", TTL, Mono.just("inner")).filterWhen(any -> Mono.just(true));

    assertThat(runInScope("a", inner).value()).isEqualTo("inner");
  }

  @Test
  void missingKeysAreAcquiredAndReleasedWithInnerScope() {
    List<Boolean> free = new ArrayList<>();
    Mono<String> inner = locker.withLock(List.of("a", "b"), TTL, Mono.just("inner"));

    SignalProbe<String> probe =
        runInScope(
            "a", inner.doOnNext(any -> free.addAll(List.of(env.isFree("a"), env.isFree("b")))));

    assertThat(probe.value()).isEqualTo("inner");
    assertThat(free).containsExactly(false, true);
    assertThat(env.store.calls)
        .containsExactly("acquire [a]", "acquire [b]", "release [b]", "release [a]");
  }

  @Test
  void tryWithLockReentersHeldKeyAndIsEmptyIfMissingKeyIsBusy() {
    Lock foreign = env.run(env.otherLocker().tryAcquire("b", TTL)).value();
    Mono<String> entered = locker.tryWithLock("a", TTL, Mono.just("entered"));
    Mono<String> busy = locker.tryWithLock(List.of("a", "b"), OPTIONS, lock -> Mono.just("both"));

    assertThat(runInScope("a", entered).value()).isEqualTo("entered");
    assertThat(runInScope("a", busy.defaultIfEmpty("busy")).value()).isEqualTo("busy");

    env.run(foreign.release());
    assertThat(runInScope("a", busy.defaultIfEmpty("busy")).value()).isEqualTo("both");
    assertThat(env.run(env.otherLocker().tryAcquire(List.of("a", "b"), OPTIONS)).value().isValid())
        .isTrue();
  }

  @Test
  void missingKeysAreAcquiredAndReleasedWithInnerFluxScope() {
    Flux<Integer> inner = locker.withLockMany(List.of("a", "b"), OPTIONS, lock -> Flux.just(1, 2));

    SignalProbe<Integer> probe = env.run(locker.withLockMany("a", OPTIONS, lock -> inner));

    assertThat(probe.values).containsExactly(1, 2);
    assertThat(env.store.calls)
        .containsExactly("acquire [a]", "acquire [b]", "release [b]", "release [a]");
  }

  @Test
  void scopeOpenedByOperatorCanBeReentered() {
    Mono<String> inner = locker.withLock("a", TTL, Mono.just("inner"));

    assertThat(env.run(inner.transformDeferred(locked(env.locker, "a", TTL))).value())
        .isEqualTo("inner");
    assertThat(env.run(inner.transformDeferred(locked(locker, "b", TTL))).value())
        .isEqualTo("inner");
    assertThat(env.store.calls("acquire"))
        .containsExactly("acquire [a]", "acquire [b]", "acquire [a]");
  }

  @Test
  void wrappersOfSameLockerShareHeldLocks() {
    ReactiveLocker other = ReentrantLocker.wrap(ReentrantLocker.wrap(env.locker));

    SignalProbe<String> probe = runInScope("a", other.withLock("a", TTL, Mono.just("inner")));

    assertThat(probe.value()).isEqualTo("inner");
  }

  @Test
  void sameKeyInAnotherStoreIsNotReentered() {
    VirtualTimeFixture elsewhere = new VirtualTimeFixture();
    ReactiveLocker other = ReentrantLocker.wrap(elsewhere.locker);

    runInScope("a", other.withLock("a", TTL, Mono.just("inner")));
    elsewhere.time.advanceTime();

    assertThat(elsewhere.store.calls("acquire")).containsExactly("acquire [a]");
  }

  @Test
  void separateSubscriptionOnSameThreadDoesNotReenter() {
    LockOptions once = OPTIONS.waitAtMost(Duration.ZERO);
    AtomicReference<SignalProbe<String>> other = new AtomicReference<>();
    Mono<String> body =
        Mono.fromRunnable(
                () -> other.set(env.run(locker.withLock("a", once, lock -> Mono.just("entered")))))
            .then(slow("done"));

    runInScope("a", body);

    other.get().error(LockNotAcquiredException.class);
  }

  @Test
  void laterScopeAcquiresKeyAgain() {
    SignalProbe<String> probe =
        env.run(
            locker
                .withLock("a", TTL, Mono.just("first"))
                .then(locker.withLock("a", TTL, Mono.just("second"))));

    assertThat(probe.value()).isEqualTo("second");
    assertThat(env.store.calls("acquire")).hasSize(2);
  }

  @Test
  void releasedLockIsNotReentered() {
    Mono<String> inner = locker.withLock("a", TTL, Mono.just("inner"));

    SignalProbe<String> probe =
        env.run(locker.withLock("a", OPTIONS, lock -> lock.release().then(inner)));

    assertThat(probe.value()).isEqualTo("inner");
    assertThat(env.store.calls("acquire")).hasSize(2);
  }

  @Test
  void concurrentInnerScopesShareLock() {
    Mono<String> branch = locker.withLock("a", TTL, slow("done"));

    SignalProbe<List<String>> probe = runInScope("a", Flux.merge(branch, branch).collectList());
    env.advanceTime(SECOND);

    assertThat(probe.value()).containsExactly("done", "done");
  }

  @Test
  void emptyResultAndErrorOfInnerBodyArePropagated() {
    Exception failure = new Exception("own");

    assertThat(runInScope("a", locker.withLock("a", TTL, Mono.empty())).values).isEmpty();
    assertThat(runInScope("a", locker.withLock("a", TTL, Mono.error(failure))).error)
        .isSameAs(failure);
    assertThat(runInScope("a", locker.withLock(List.of("a", "b"), TTL, Mono.error(failure))).error)
        .isSameAs(failure);
    runInScope("a", locker.withLock("a", TTL, lock -> null)).error(NullPointerException.class);
    assertThat(env.isFree("a")).isTrue();
    assertThat(env.isFree("b")).isTrue();
  }

  @Test
  void releasingOuterLockCancelsInnerScope() {
    for (List<String> keys : List.of(List.of("a"), List.of("a", "b"))) {
      AtomicReference<Throwable> innerError = new AtomicReference<>();
      Mono<Object> inner =
          locker.withLock(keys, TTL, Mono.never()).doOnError(innerError::set).onErrorComplete();
      Sinks.Empty<Void> release = Sinks.empty();

      env.run(
          locker.withLock(
              "a", OPTIONS, lock -> Mono.when(inner, release.asMono().then(lock.release()))));
      assertThat(innerError).hasValue(null);
      release.tryEmitEmpty();
      env.time.advanceTime();

      assertThat(innerError.get())
          .isInstanceOfSatisfying(
              LockLostException.class,
              loss -> assertThat(loss.reason()).isEqualTo(Reason.RELEASED));
      assertThat(env.isFree("a")).isTrue();
      assertThat(env.isFree("b")).isTrue();
    }
  }

  @Test
  void lossOfOuterLockEndsBothScopes() {
    SignalProbe<Object> probe =
        env.run(
            locker.withLock(
                "a",
                OPTIONS.autoRefresh(false),
                lock -> locker.withLock(List.of("a", "b"), TTL, Mono.never())));

    env.advanceTime(TTL);

    assertThat(probe.error(LockLostException.class).reason()).isEqualTo(Reason.EXPIRED);
    assertThat(env.isFree("b")).isTrue();
  }

  @Test
  void innerBodyDoesNotRunIfOuterLockIsReleasedWhileWaiting() {
    Lock elsewhere = env.run(env.otherLocker().acquire("b", OPTIONS)).value();
    List<String> ran = new ArrayList<>();
    Mono<String> inner =
        locker.withLock(List.of("a", "b"), TTL, Mono.fromSupplier(() -> "ran").doOnNext(ran::add));
    SignalProbe<String> probe =
        env.run(
            locker.withLock(
                "a", OPTIONS, lock -> Mono.zip(inner, lock.release(), (one, two) -> one)));

    env.run(elsewhere.release());
    env.advanceTime(SECOND);

    assertThat(probe.error(LockLostException.class).reason()).isEqualTo(Reason.RELEASED);
    assertThat(ran).isEmpty();
    assertThat(env.isFree("b")).isTrue();
  }

  @Test
  void cancellingInnerScopeKeepsOuterLock() {
    Mono<Object> inner =
        locker.withLock(List.of("a", "b"), TTL, Mono.never()).timeout(SECOND, env.time);

    env.run(locker.withLock("a", OPTIONS, lock -> inner.onErrorComplete().then(Mono.never())));
    assertThat(env.isFree("b")).isFalse();
    env.advanceTime(SECOND);

    assertThat(env.isFree("b")).isTrue();
    assertThat(env.isFree("a")).isFalse();
  }

  @Test
  void innerBodyIsCancelledBeforeReleaseDespiteOuterFinishOnCancel() {
    AtomicBoolean freeWhenCancelled = new AtomicBoolean(true);
    Mono<Object> body = Mono.never().doOnCancel(() -> freeWhenCancelled.set(env.isFree("b")));
    Mono<Object> inner =
        locker.withLock(List.of("a", "b"), TTL, body).timeout(SECOND, env.time).onErrorComplete();

    env.run(locker.withLock("a", OPTIONS.finishOnCancel(true), lock -> inner.then(Mono.never())));
    env.advanceTime(SECOND);

    assertThat(freeWhenCancelled).isFalse();
    assertThat(env.isFree("b")).isTrue();
    assertThat(env.isFree("a")).isFalse();
  }

  @Test
  void releaseOfOneOuterLockCancelsBodyDespiteOtherFinishOnCancel() {
    AtomicBoolean cancelled = new AtomicBoolean();
    Mono<Void> body = Mono.<Void>never().doOnCancel(() -> cancelled.set(true));
    Mono<Void> inner = locker.withLock(List.of("a", "b"), TTL, body).onErrorComplete();
    Mono<Void> outer = locker.withLock("b", TTL, lock -> Mono.when(inner, lock.release()));

    env.run(locker.withLock("a", OPTIONS.finishOnCancel(true), lock -> outer.then(Mono.never())));

    assertThat(cancelled).isTrue();
    assertThat(env.isFree("a")).isFalse();
  }

  @Test
  void cancellationReleasesAllKeys() {
    SignalProbe<Object> probe =
        runInScope("a", locker.withLock(List.of("a", "b"), TTL, Mono.never()));
    assertThat(env.isFree("b")).isFalse();

    env.cancel(probe);

    assertThat(env.isFree("a")).isTrue();
    assertThat(env.isFree("b")).isTrue();
  }

  @Test
  void cancellationIsNotLoggedAsLossOfOuterLock() {
    try (CapturedLog log = new CapturedLog()) {
      for (List<String> keys : List.of(List.of("a"), List.of("b"), List.of("a", "b", "c"))) {
        Mono<Object> innermost = locker.withLock(keys, TTL, Mono.never());
        Mono<Object> inner = locker.withLock(List.of("a", "b"), TTL, innermost);
        env.cancel(runInScope("a", inner));
        env.advanceTime(SECOND);
      }
      assertThat(log.lines("WARN")).isEmpty();
    }
    assertThat(env.isFree("a")).isTrue();
    assertThat(env.isFree("b")).isTrue();
    assertThat(env.isFree("c")).isTrue();
  }

  @Test
  void finishOnCancelInnerScopeEndsWhenOuterLockIsReleased() {
    LockOptions finishing = OPTIONS.finishOnCancel(true);
    Mono<Object> inner = locker.withLock(List.of("a", "b"), finishing, lock -> Mono.never());
    SignalProbe<Object> probe = runInScope("a", inner);

    env.cancel(probe);
    env.advanceTime(SECOND);

    assertThat(env.isFree("a")).isTrue();
    assertThat(env.isFree("b")).isTrue();
  }

  @Test
  void finishOnCancelLetsInnerScopesComplete() {
    LockOptions finishing = OPTIONS.finishOnCancel(true);
    List<String> ran = new ArrayList<>();
    Mono<String> inner =
        locker.withLock(List.of("a", "b"), finishing, lock -> slow("inner").doOnNext(ran::add));
    SignalProbe<String> probe = env.run(locker.withLock("a", finishing, lock -> inner));

    env.cancel(probe);
    assertThat(env.isFree("a")).isFalse();
    env.advanceTime(SECOND);

    assertThat(ran).containsExactly("inner");
    assertThat(env.isFree("a")).isTrue();
    assertThat(env.isFree("b")).isTrue();
  }

  @Test
  void deadlockedFlowsFailAfterWaitAtMost() {
    LockOptions limited = OPTIONS.waitAtMost(Duration.ofSeconds(3));
    SignalProbe<String> one = lockInOrder("a", "b", limited);
    SignalProbe<String> other = lockInOrder("b", "a", limited);

    env.advanceTime(Duration.ofSeconds(10));

    assertThat(one.end).isNotNull();
    assertThat(other.end).isNotNull();
    assertThat(List.of(one, other))
        .anyMatch(probe -> probe.error instanceof LockNotAcquiredException);
    assertThat(env.isFree("a")).isTrue();
    assertThat(env.isFree("b")).isTrue();
  }

  private SignalProbe<String> lockInOrder(String first, String second, LockOptions options) {
    Mono<String> inner =
        locker.withLock(List.of(first, second), options, lock -> Mono.just("both"));
    return env.run(locker.withLock(first, options, lock -> slow("held").then(inner)));
  }

  @Test
  void invalidArgumentsAreRejectedEagerly() {
    assertThatThrownBy(() -> locker.withLock("", TTL, Mono.empty()))
        .isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> locker.withLockMany(List.of(), OPTIONS, lock -> Flux.empty()))
        .isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> locker.acquire("a", Duration.ZERO))
        .isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  void currentLockInInnerBodyIsInnerHandle() {
    SignalProbe<Lock> probe =
        env.run(
            locker.withLock(List.of("a", "b"), TTL, locker.withLock("b", TTL, CurrentLock.get())));

    assertThat(probe.value().keys()).containsExactly("b");
  }

  @Test
  void nestedFencedScopeRequiresSingleFencedOuterLock() {
    LockOptions fenced = OPTIONS.fenced(true);
    Mono<Long> fencingToken =
        locker.withLock("a", fenced, lock -> Mono.just(lock.fencingToken().orElseThrow()));

    SignalProbe<Boolean> same =
        env.run(
            locker.withLock(
                List.of("a", "b"),
                fenced,
                lock -> fencingToken.map(inner -> inner == lock.fencingToken().orElseThrow())));
    assertThat(same.value()).isTrue();

    assertThat(runInScope("a", fencingToken).error(IllegalStateException.class))
        .hasMessageContaining("[a]")
        .hasMessageContaining("fenced");
    Mono<String> partly =
        locker.withLock(List.of("a", "c"), fenced, lock -> Mono.just("unreachable"));
    env.run(locker.withLock("a", fenced, lock -> partly)).error(IllegalStateException.class);
    Mono<String> fromTwoLocks =
        locker.withLock(List.of("a", "d"), fenced, lock -> Mono.just("unreachable"));
    env.run(
            locker.withLock(
                "a", fenced, lock -> locker.withLock("d", fenced, second -> fromTwoLocks)))
        .error(IllegalStateException.class);
  }

  @Test
  void defaultFencingAllowsNestedScopeWithoutFencingToken() {
    ReactiveLocker fencing =
        ReentrantLocker.wrap(
            ReactiveLocker.builder(env.memory)
                .timer(env.time)
                .publishOn(env.time)
                .defaults(OPTIONS.fenced(true))
                .build());

    Mono<Boolean> partly =
        fencing.withLock(
            List.of("a", "b"),
            fencing.defaults(),
            lock -> Mono.just(lock.fencingToken().isPresent()));
    Mono<Boolean> shared =
        fencing.withLock(
            "a",
            fencing.defaults().shared(true),
            lock -> Mono.just(lock.fencingToken().isPresent()));

    assertThat(env.run(fencing.withLock("a", partly)).value()).isFalse();
    assertThat(env.run(fencing.withLock("a", OPTIONS.permits(5), lock -> shared)).value())
        .isFalse();
    assertThat(env.run(fencing.withLock("a", shared)).value()).isTrue();
  }

  @Test
  void nestedScopeWithDifferentOwnerTokenIsRejected() {
    LockOptions mine = OPTIONS.token("0123456789012345678901");
    LockOptions other = OPTIONS.token("abcdefghijklmnopqrstuv");

    assertThat(
            env.run(
                    locker.withLock(
                        "a", mine, lock -> locker.withLock("a", mine, nested -> Mono.just("in"))))
                .value())
        .isEqualTo("in");
    assertThat(
            env.run(
                    locker.withLock(
                        "a", mine, lock -> locker.withLock("a", other, nested -> Mono.just("in"))))
                .error(IllegalStateException.class))
        .hasMessageNotContaining("abcdefg")
        .hasMessageNotContaining("0123456");
  }

  @Test
  void acquireOfHeldKeysReturnsHandleWithoutCommands() {
    SignalProbe<List<Lock>> probe =
        runInScope(
            "a",
            Flux.concat(
                    locker.acquire("a", TTL),
                    locker.tryAcquire("a", TTL),
                    locker.acquire(List.of("a"), OPTIONS))
                .collectList());

    assertThat(probe.value()).hasSize(3).allMatch(lock -> lock.keys().contains("a"));
    assertThat(env.store.calls).containsExactly("acquire [a]", "release [a]");
  }

  @Test
  void missingKeysFromAcquireAreReleasedByHandle() {
    Mono<Boolean> partly =
        locker
            .acquire(List.of("a", "b"), OPTIONS)
            .delayElement(SECOND, env.time)
            .flatMap(Lock::release);
    SignalProbe<Boolean> probe = runInScope("a", partly.flatMap(any -> slow(any)));

    assertThat(env.isFree("b")).isFalse();
    env.advanceTime(SECOND);
    assertThat(env.isFree("b")).isTrue();
    assertThat(env.isFree("a")).isFalse();
    env.advanceTime(SECOND);

    assertThat(probe.value()).isTrue();
  }

  @Test
  void tryAcquireIsEmptyIfMissingKeyIsBusy() {
    env.run(env.otherLocker().acquire("b", OPTIONS));

    SignalProbe<Lock> probe = runInScope("a", locker.tryAcquire(List.of("a", "b"), OPTIONS));

    assertThat(probe.values).isEmpty();
    assertThat(probe.error).isNull();
  }

  @Test
  void manuallyAcquiredLockIsNotReentered() {
    LockOptions once = OPTIONS.waitAtMost(Duration.ZERO);

    SignalProbe<Object> probe =
        env.run(
            locker
                .acquire("a", TTL)
                .flatMap(lock -> locker.withLock("a", once, inner -> Mono.never())));

    probe.error(LockNotAcquiredException.class);
  }

  @Test
  void otherMethodsDelegateToWrappedLocker() {
    Lock lock = env.run(locker.acquire("a", TTL)).value();

    assertThat(locker.defaults()).isSameAs(env.locker.defaults());
    assertThat(locker.activity()).hasSize(1);
    assertThat(env.run(locker.inspect("a")).value().key()).isEqualTo("a");
    assertThat(env.run(locker.attach(List.of("a"), lock.token(), OPTIONS)).value().token())
        .isEqualTo(lock.token());
    assertThat(env.run(locker.forceRelease("a")).value()).isTrue();
    env.run(locker.close());
    env.run(locker.acquire("a", TTL)).error(io.monolock.LockerClosedException.class);
  }

  @Test
  void tryWithLockManyReentersHeldKeyAndIsEmptyIfMissingKeyIsBusy() {
    env.run(env.otherLocker().tryAcquire("b", TTL));
    Flux<Integer> entered = locker.tryWithLockMany("a", Flux.just(1, 2));
    Flux<Integer> busy = locker.tryWithLockMany(List.of("a", "b"), OPTIONS, lock -> Flux.just(3));

    assertThat(runInScope("a", entered.concatWith(busy).collectList()).value())
        .containsExactly(1, 2);
  }
}
