// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockLostException.Reason;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.store.InVirtualTime.SignalProbe;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** The handle of an inner scope. */
class NestedLockTest {

  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofSeconds(9));

  private final VirtualTimeFixture env = new VirtualTimeFixture();
  private final ReactiveLocker locker = ReentrantLocker.wrap(env.locker);
  private Lock outer;

  /** Opens a scope on {@code held} and returns the handle of an endless scope nested in it. */
  private Lock inner(List<String> held, List<String> wanted, LockOptions options) {
    AtomicReference<Lock> inner = new AtomicReference<>();
    env.run(
        locker.withLock(
            held,
            options,
            lock -> {
              outer = lock;
              return locker.withLock(
                  wanted,
                  OPTIONS.metadata("inner"),
                  handle -> {
                    inner.set(handle);
                    return Mono.never();
                  });
            }));
    env.store.calls.clear();
    return inner.get();
  }

  private Lock fullyReentered() {
    return inner(List.of("a", "b"), List.of("a"), OPTIONS.metadata("outer"));
  }

  private Lock partlyReentered() {
    return inner(List.of("a"), List.of("a", "b"), OPTIONS.metadata("outer"));
  }

  @Test
  void handleHasOwnKeysAndOuterTokenAndMetadata() {
    Lock lock = fullyReentered();

    assertThat(lock.keys()).isEqualTo(Set.of("a"));
    assertThat(lock.token()).isEqualTo(outer.token());
    assertThat(lock.metadata()).isEqualTo("outer");
    assertThat(lock.fencingToken()).isEmpty();
    assertThat(lock.toString()).contains("[a]", "nested").doesNotContain(lock.token());
  }

  @Test
  void handleWithAdditionalKeysHasOwnTokenAndMetadata() {
    Lock lock = partlyReentered();

    assertThat(lock.keys()).containsExactly("a", "b");
    assertThat(lock.token()).isNotEqualTo(outer.token());
    assertThat(lock.metadata()).isEqualTo("inner");
  }

  @Test
  void fencingTokenComesFromLockHoldingAllKeys() {
    Lock lock = inner(List.of("a", "b"), List.of("a"), OPTIONS.fenced(true));

    assertThat(lock.fencingToken()).isPresent().isEqualTo(outer.fencingToken());
  }

  @Test
  void keysFromTwoLocksHaveNoFencingToken() {
    LockOptions fenced = OPTIONS.fenced(true);
    Mono<Boolean> inner =
        locker.withLock(
            List.of("a", "b"), OPTIONS, lock -> Mono.just(lock.fencingToken().isPresent()));

    SignalProbe<Boolean> probe =
        env.run(
            locker.withLock("a", fenced, lock -> locker.withLock("b", fenced, second -> inner)));

    assertThat(probe.value()).isFalse();
  }

  @Test
  void handleExpiresWithItsShortestPart() {
    Lock lock =
        inner(
            List.of("a"), List.of("a", "b"), OPTIONS.ttl(Duration.ofSeconds(5)).autoRefresh(false));

    assertThat(lock.remaining()).isEqualTo(outer.remaining()).isPositive();
    assertThat(lock.isValid()).isTrue();
    assertThat(env.run(lock.ttl()).value()).isEqualTo(Duration.ofSeconds(5));
    env.advanceTime(Duration.ofSeconds(5));

    assertThat(lock.isValid()).isFalse();
    assertThat(lock.remaining()).isZero();
  }

  @Test
  void extendAffectsOnlyOwnKeys() {
    Lock lock = fullyReentered();

    SignalProbe<Void> probe = env.run(lock.extend(Duration.ofMinutes(1)));

    assertThat(probe.error).isNull();
    assertThat(env.store.calls).containsExactly("extend [a]");
    assertThat(ttl("a")).isEqualTo(Duration.ofMinutes(1));
    assertThat(ttl("b")).isLessThan(Duration.ofSeconds(10));
  }

  private Duration ttl(String key) {
    return env.run(env.memory.inspect(key)).value().remaining().orElseThrow();
  }

  @Test
  void extendSendsOneCommandPerAffectedPart() {
    Lock lock = partlyReentered();

    env.run(lock.extend(Duration.ofMinutes(1)));
    assertThat(env.store.calls).containsExactly("extend [b]", "extend [a]");
    env.store.calls.clear();
    env.run(lock.extend(List.of("b"), Duration.ofMinutes(2)));

    assertThat(env.store.calls).containsExactly("extend [b]");
  }

  @Test
  void extendRejectsInvalidArgumentsEagerly() {
    Lock lock = fullyReentered();

    assertThatThrownBy(() -> lock.extend(Duration.ZERO))
        .isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> lock.extend(List.of("b"), Duration.ofSeconds(1)))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessage("Cannot extend [b]: the lock holds only [a]");
  }

  @Test
  void releaseKeepsKeysOfOuterScope() {
    Lock lock = fullyReentered();

    assertThat(env.run(lock.release()).value()).isTrue();

    assertThat(env.store.calls).isEmpty();
    assertThat(lock.isValid()).isFalse();
    assertThat(lock.remaining()).isZero();
    assertThat(env.run(lock.ttl()).value()).isZero();
    assertThat(outer.isValid()).isTrue();
    assertThat(env.run(lock.release()).value()).isTrue();
  }

  @Test
  void releaseFreesKeysAcquiredByInnerScope() {
    Lock lock = partlyReentered();

    assertThat(env.run(lock.release()).value()).isTrue();

    assertThat(env.store.calls).containsExactly("release [b]");
    assertThat(env.isFree("b")).isTrue();
    assertThat(env.isFree("a")).isFalse();
    assertThat(lock.isValid()).isFalse();
  }

  @Test
  void releaseReturnsFalseAfterOuterLockIsLost() {
    for (boolean partly : new boolean[] {false, true}) {
      Lock lock = partly ? partlyReentered() : fullyReentered();
      env.run(outer.release());

      assertThat(env.run(lock.release()).value()).isFalse();
      assertThat(env.run(lock.release()).value()).isFalse();
    }
  }

  @Test
  void scopeContinuesAfterItsHandleIsReleased() {
    Mono<String> inner =
        locker.withLock(
            List.of("a", "b"),
            OPTIONS,
            lock ->
                lock.release()
                    .then(Mono.delay(Duration.ofSeconds(1), env.time))
                    .thenReturn("to its end"));
    SignalProbe<String> probe = env.run(locker.withLock("a", OPTIONS, lock -> inner));

    env.advanceTime(Duration.ofSeconds(1));

    assertThat(probe.value()).isEqualTo("to its end");
  }

  @Test
  void keyCanBeReenteredAfterInnerHandleIsReleased() {
    Mono<String> inner =
        locker.withLock(
            "a",
            OPTIONS,
            lock -> lock.release().then(locker.withLock("a", OPTIONS, any -> Mono.just("in"))));

    assertThat(env.run(locker.withLock("a", OPTIONS, lock -> inner)).value()).isEqualTo("in");
    assertThat(env.store.calls("acquire")).hasSize(1);
  }

  @Test
  void handleBecomesInvalidWhenItsScopeEnds() {
    AtomicReference<Lock> inner = new AtomicReference<>();
    Mono<Boolean> scope =
        locker.withLock(
            "a",
            OPTIONS,
            lock -> {
              inner.set(lock);
              return Mono.just(lock.isValid());
            });

    SignalProbe<List<Boolean>> probe =
        env.run(
            locker.withLock(
                "a",
                OPTIONS,
                lock ->
                    scope.map(during -> List.of(during, inner.get().isValid(), lock.isValid()))));

    assertThat(probe.value()).containsExactly(true, false, true);
  }

  @Test
  void keepAliveSignalsLossOfOuterLock() {
    Lock lock = partlyReentered();
    SignalProbe<Object> probe = env.run(lock.keepAlive());

    env.run(outer.release());

    assertThat(probe.error(LockLostException.class).reason()).isEqualTo(Reason.RELEASED);
  }

  @Test
  void keepAliveSignalsReleaseOfOwnPart() {
    Lock lock = partlyReentered();
    SignalProbe<Object> probe = env.run(lock.keepAlive());

    env.run(lock.release());

    assertThat(probe.error(LockLostException.class).reason()).isEqualTo(Reason.RELEASED);
  }

  @Test
  void releasedHandleSignalsLossForEveryOperation() {
    Lock lock = fullyReentered();
    SignalProbe<Object> before = env.run(lock.keepAlive());
    SignalProbe<Object> during = env.run(lock.whileHeld(Mono.never()));
    env.run(lock.release());

    LockLostException lost = before.error(LockLostException.class);
    assertThat(lost.reason()).isEqualTo(Reason.RELEASED);
    assertThat(lost.keys()).containsExactly("a");
    during.error(LockLostException.class);
    env.run(lock.keepAlive()).error(LockLostException.class);
    env.run(lock.extend(Duration.ofSeconds(1))).error(LockLostException.class);
    env.run(lock.whileHeld(Mono.error(new AssertionError("subscribed"))))
        .error(LockLostException.class);
    assertThat(env.store.calls).isEmpty();
  }

  @Test
  void keepAliveSignalsLossAfterInnerAndOuterRelease() {
    Lock lock = fullyReentered();
    env.run(lock.release());
    env.run(outer.release());

    SignalProbe<Object> probe = env.run(Mono.defer(lock::keepAlive).subscribeOn(env.time));

    assertThat(probe.error(LockLostException.class).reason()).isEqualTo(Reason.RELEASED);
  }

  @Test
  void bodyRunsOnlyWhileAllPartsAreHeld() {
    Lock lock = partlyReentered();
    SignalProbe<Integer> probe = env.run(lock.whileHeldMany(Flux.just(1, 2)));
    SignalProbe<Object> pending = env.run(lock.whileHeld(Mono.never()));

    env.run(outer.release());

    assertThat(probe.values).containsExactly(1, 2);
    assertThat(probe.end).isNotNull();
    assertThat(pending.error(LockLostException.class).reason()).isEqualTo(Reason.RELEASED);
  }
}
