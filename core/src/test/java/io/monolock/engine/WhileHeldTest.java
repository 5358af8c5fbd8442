// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatNullPointerException;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockLostException.Reason;
import io.monolock.LockOptions;
import io.monolock.engine.ScriptedStore.StoreOperation;
import io.monolock.store.InVirtualTime.SignalProbe;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;
import reactor.core.scheduler.Schedulers;

/** {@code whileHeld} runs a body while the lock is held, and does not release the lock. */
class WhileHeldTest {

  private static final Duration TTL = Duration.ofSeconds(9);

  /** A lock whose publishOn scheduler runs tasks only when the test drains it. */
  private static final class ManualCallbacks {
    final Queue<Runnable> signals = new ArrayDeque<>();
    final VirtualLocker env =
        new VirtualLocker(builder -> builder.publishOn(Schedulers.fromExecutor(signals::add)));
    final Lock lock;

    ManualCallbacks() {
      SignalProbe<Lock> probe = env.run(env.locker.acquire("a", TTL));
      runAll(() -> {});
      lock = probe.value();
    }

    void runAll(Runnable first) {
      first.run();
      while (!signals.isEmpty()) {
        signals.remove().run();
      }
    }
  }

  private final VirtualLocker env = new VirtualLocker();
  private final Lock lock = env.get(env.locker.acquire("a", TTL));
  private final AtomicBoolean cancelled = new AtomicBoolean();
  private final Mono<String> endless = Mono.<String>never().doOnCancel(() -> cancelled.set(true));

  @Test
  void bodyResultIsEmittedAndLockStaysHeld() {
    assertThat(env.get(lock.whileHeld(Mono.just("done")))).isEqualTo("done");
    assertThat(lock.isValid()).isTrue();
    assertThat(env.isFree("a")).isFalse();
  }

  @Test
  void fatalErrorThrownDownstreamIsSignalled() {
    Error fatal = new NoClassDefFoundError("by test");
    SignalProbe<Object> probe =
        env.run(
            lock.whileHeld(Mono.just(1))
                .map(
                    any -> {
                      throw fatal;
                    }));

    assertThat(probe.error).isSameAs(fatal);
  }

  @Test
  void lockIsRefreshedOnlyWhileBodyRuns() {
    env.run(lock.whileHeld(Mono.delay(Duration.ofMinutes(5), env.time)));

    env.advanceTime(Duration.ofMinutes(5));
    assertThat(lock.isValid()).isTrue();

    env.advanceTime(TTL);
    assertThat(lock.isValid()).isFalse();
  }

  @Test
  void bodyIsCancelledWhenLockIsLost() {
    SignalProbe<String> probe = env.run(lock.whileHeld(endless));

    env.get(env.locker.forceRelease("a"));
    env.advanceTime(TTL);

    assertThat(probe.error(LockLostException.class).reason()).isEqualTo(Reason.TAKEN);
    assertThat(cancelled).isTrue();
  }

  @Test
  void cancelledScopeReleasesAfterInnerBodyIsCancelled() {
    ManualCallbacks callbacks = new ManualCallbacks();
    SignalProbe<String> probe =
        callbacks.env.run(
            callbacks.env.locker.withLock(
                "b", LockOptions.of(TTL), lock -> lock.whileHeld(endless)));
    callbacks.runAll(() -> {});

    callbacks.env.cancel(probe);

    assertReleasedOnlyAfterBodyIsCancelled(callbacks);
  }

  @Test
  void completedScopeReleasesAfterInnerBodyIsCancelled() {
    ManualCallbacks callbacks = new ManualCallbacks();
    Sinks.One<String> other = Sinks.one();
    SignalProbe<String> probe =
        callbacks.env.run(
            callbacks.env.locker.withLock(
                "b", LockOptions.of(TTL), lock -> lock.whileHeld(endless).or(other.asMono())));
    callbacks.runAll(() -> {});

    other.tryEmitValue("other").orThrow();

    assertReleasedOnlyAfterBodyIsCancelled(callbacks);
    assertThat(probe.value()).isEqualTo("other");
  }

  @Test
  void cancelledScopeReleasesAfterInnermostScopeIsCancelled() {
    ManualCallbacks callbacks = new ManualCallbacks();
    SignalProbe<String> probe = callbacks.env.run(nestedScopes(callbacks, "b", "c", "d"));
    callbacks.runAll(() -> {});

    callbacks.env.cancel(probe);

    assertReleasedOnlyAfterBodyIsCancelled(callbacks);
  }

  @Test
  void completedScopeReleasesAfterInnermostScopeIsCancelled() {
    ManualCallbacks callbacks = new ManualCallbacks();
    Sinks.One<String> other = Sinks.one();
    Mono<String> inner = nestedScopes(callbacks, "c", "d").or(other.asMono());
    SignalProbe<String> probe = callbacks.env.run(callbacks.env.locker.withLock("b", TTL, inner));
    callbacks.runAll(() -> {});

    other.tryEmitValue("other").orThrow();

    assertReleasedOnlyAfterBodyIsCancelled(callbacks);
    assertThat(probe.value()).isEqualTo("other");
  }

  @Test
  void lostScopeReleasesAfterInnerBodyIsCancelled() {
    ManualCallbacks callbacks = new ManualCallbacks();
    LockOptions notRefreshed = LockOptions.of(TTL).autoRefresh(false);
    SignalProbe<String> probe =
        callbacks.env.run(
            callbacks.env.locker.withLock("b", notRefreshed, lock -> lock.whileHeld(endless)));
    callbacks.runAll(() -> {});

    callbacks.env.advanceTime(
        TTL.minusMillis(50)); // past the deadline, before the store frees the key

    assertReleasedOnlyAfterBodyIsCancelled(callbacks);
    assertThat(probe.error(LockLostException.class).reason()).isEqualTo(Reason.EXPIRED);
  }

  @Test
  void scopeReleasesAfterDetachedInnerBodyIsCancelled() {
    ManualCallbacks callbacks = new ManualCallbacks();
    SignalProbe<String> detached = new SignalProbe<>();
    Sinks.One<String> body = Sinks.one();
    SignalProbe<String> probe =
        callbacks.env.run(
            callbacks.env.locker.withLock(
                "b",
                TTL,
                lock -> {
                  lock.whileHeld(endless).subscribe(detached);
                  return body.asMono();
                }));
    callbacks.runAll(() -> {});

    body.tryEmitValue("done").orThrow();

    assertReleasedOnlyAfterBodyIsCancelled(callbacks);
    assertThat(detached.error(LockLostException.class).reason()).isEqualTo(Reason.RELEASED);
    assertThat(probe.value()).isEqualTo("done");
  }

  /** Wraps the endless body in nested scopes on these keys. */
  private Mono<String> nestedScopes(ManualCallbacks callbacks, String... outermostFirst) {
    Mono<String> body = endless;
    for (int i = outermostFirst.length - 1; i >= 0; i--) {
      body = callbacks.env.locker.withLock(outermostFirst[i], TTL, body);
    }
    return body;
  }

  private void assertReleasedOnlyAfterBodyIsCancelled(ManualCallbacks callbacks) {
    do {
      assertThat(callbacks.env.isFree("b")).isEqualTo(cancelled.get());
      callbacks.signals.remove().run();
    } while (!callbacks.signals.isEmpty());
    assertThat(callbacks.env.isFree("b")).isTrue();
    assertThat(cancelled).isTrue();
  }

  @Test
  void bodyIsCancelledWhenLockIsReleased() {
    SignalProbe<String> probe = env.run(lock.whileHeld(endless));

    env.get(lock.release());

    assertThat(probe.error(LockLostException.class).reason()).isEqualTo(Reason.RELEASED);
    assertThat(cancelled).isTrue();
  }

  @Test
  void bodyThatReleasesLockFailsWithLockLostException() {
    SignalProbe<Boolean> probe = env.run(lock.whileHeld(lock.release()));

    assertThat(probe.error(LockLostException.class).reason()).isEqualTo(Reason.RELEASED);
  }

  @Test
  void elementAfterDeadlineIsDroppedBeforeLossIsSignalled() {
    ManualCallbacks callbacks = new ManualCallbacks();
    callbacks.env.store.always(StoreOperation.EXTEND, ScriptedStore.neverReplies());
    Sinks.Many<String> source = Sinks.many().unicast().onBackpressureBuffer();
    SignalProbe<String> probe = callbacks.env.run(callbacks.lock.whileHeldMany(source.asFlux()));
    source.tryEmitNext("in time");

    callbacks.env.advanceTime(TTL);
    source.tryEmitNext("too late");

    assertThat(probe.values).containsExactly("in time");
    assertThat(probe.error(LockLostException.class).reason()).isEqualTo(Reason.UNREACHABLE);
  }

  @Test
  void bodyIsNotSubscribedIfLockIsAlreadyReleased() {
    AtomicBoolean subscribed = new AtomicBoolean();
    ManualCallbacks callbacks = new ManualCallbacks();
    callbacks.runAll(() -> callbacks.lock.release().subscribe());

    SignalProbe<String> probe =
        callbacks.env.run(
            callbacks.lock.whileHeld(endless.doOnSubscribe(any -> subscribed.set(true))));

    assertThat(probe.isPending()).isTrue();
    callbacks.runAll(() -> {});
    assertThat(probe.error(LockLostException.class).reason()).isEqualTo(Reason.RELEASED);
    assertThat(subscribed).isFalse();
  }

  @Test
  void cancelStopsBodyAndRefresh() {
    SignalProbe<String> probe = env.run(lock.whileHeld(endless));

    probe.cancel();
    env.advanceTime(TTL);

    assertThat(cancelled).isTrue();
    assertThat(lock.isValid()).isFalse();
    assertThat(env.observed.count("refreshed")).isZero();
  }

  @Test
  void finishOnCancelBodyCompletesUnderLock() {
    Lock lock = env.get(env.locker.acquire("b", LockOptions.of(TTL).finishOnCancel(true)));
    List<String> done = new ArrayList<>();
    SignalProbe<Long> probe =
        env.run(
            lock.whileHeld(
                Mono.delay(Duration.ofMinutes(1), env.time).doOnNext(any -> done.add("b"))));

    probe.cancel();
    env.advanceTime(Duration.ofMinutes(1));

    assertThat(done).containsExactly("b");
    assertThat(lock.isValid()).isTrue();
    env.advanceTime(TTL);
    assertThat(lock.isValid()).isFalse();
  }

  @Test
  void severalBodiesShareOneLock() {
    SignalProbe<String> first = env.run(lock.whileHeld(endless));
    SignalProbe<String> second = env.run(lock.whileHeld(endless));
    first.cancel();

    env.advanceTime(TTL.multipliedBy(3));
    assertThat(second.isPending()).isTrue();

    env.get(lock.release());
    assertThat(second.error(LockLostException.class).reason()).isEqualTo(Reason.RELEASED);
  }

  @Test
  void closeCancelsBody() {
    SignalProbe<String> probe = env.run(lock.whileHeld(endless));

    env.run(env.locker.close());

    assertThat(probe.error(LockLostException.class).reason()).isEqualTo(Reason.RELEASED);
    assertThat(cancelled).isTrue();
  }

  @Test
  void whileHeldManyEmitsAllElements() {
    assertThat(env.run(lock.whileHeldMany(Flux.range(1, 3))).values).containsExactly(1, 2, 3);
  }

  @Test
  void bodyMustNotBeNull() {
    assertThatNullPointerException().isThrownBy(() -> lock.whileHeld(null)).withMessage("body");
  }
}
