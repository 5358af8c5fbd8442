// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.LockLostException;
import io.monolock.LockOptions;
import io.monolock.store.InVirtualTime.SignalProbe;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.test.StepVerifier;
import reactor.test.publisher.TestPublisher;

class WithLockManyTest {

  private static final Duration TTL = Duration.ofSeconds(9);

  private final VirtualLocker env = new VirtualLocker();

  private <T> Flux<T> underLock(Flux<T> body) {
    return env.locker.withLockMany("a", LockOptions.of(TTL), lock -> body);
  }

  @Test
  void elementsAndCompletionOfBodyArePropagated() {
    SignalProbe<Integer> probe = env.run(underLock(Flux.range(1, 3)));

    assertThat(probe.values).containsExactly(1, 2, 3);
    assertThat(probe.error).isNull();
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void elementsArriveWhileLockIsHeld() {
    TestPublisher<Integer> body = TestPublisher.create();
    SignalProbe<Integer> probe = env.run(underLock(body.flux()));

    body.next(1);

    assertThat(probe.values).containsExactly(1);
    assertThat(env.isFree("a")).isFalse();
  }

  @Test
  void errorAfterElementsIsPropagated() {
    Exception bodyError = new Exception("own");

    SignalProbe<Integer> probe =
        env.run(underLock(Flux.concat(Flux.just(1), Flux.error(bodyError))));

    assertThat(probe.values).containsExactly(1);
    assertThat(probe.error).isSameAs(bodyError);
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void subscriberDemandReachesBody() {
    AtomicLong requested = new AtomicLong();
    Flux<Integer> body = Flux.range(1, 100).doOnRequest(requested::addAndGet);

    StepVerifier.create(underLock(body), 0)
        .then(env.time::advanceTime)
        .thenRequest(2)
        .expectNext(1, 2)
        .then(() -> assertThat(requested).hasValue(2))
        .thenRequest(3)
        .expectNext(3, 4, 5)
        .then(() -> assertThat(requested).hasValue(5))
        .thenCancel()
        .verify(Duration.ofSeconds(5));
  }

  @Test
  void takingFirstElementReleasesLock() {
    assertThat(env.get(underLock(Flux.range(1, 10)).take(1))).isEqualTo(1);
    assertThat(env.isFree("a")).isTrue();

    assertThat(env.get(Mono.from(underLock(Flux.range(1, 10))))).isEqualTo(1);
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  @Timeout(value = 20, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  void endlessSynchronousBodyStopsWhenCancelledFromOnNext() {
    Flux<Integer> endless = Flux.<Integer>generate(sink -> sink.next(1));

    env.run(underLock(endless).takeUntil(any -> true));

    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void elementAfterDeadlineIsDiscardedAndSignalsLoss() {
    TestPublisher<Integer> body = TestPublisher.create();
    List<Object> discarded = new ArrayList<>();
    SignalProbe<Integer> probe =
        env.run(
            env.locker
                .withLockMany(
                    "a",
                    LockOptions.of(TTL).autoRefresh(false),
                    lock ->
                        body.flux()
                            .doOnNext(
                                n -> {
                                  if (n == 2) {
                                    env.time.advanceTimeBy(TTL);
                                  }
                                }))
                .doOnDiscard(Integer.class, discarded::add));
    body.next(1);
    // the lock expires while the body processes this element
    body.next(2);

    assertThat(probe.values).containsExactly(1);
    assertThat(probe.error).isInstanceOf(LockLostException.class);
    assertThat(discarded).containsExactly(2);
  }

  @Test
  void lockLossCancelsBodyBetweenElements() {
    TestPublisher<Integer> body = TestPublisher.create();
    SignalProbe<Integer> probe = env.run(underLock(body.flux()));
    body.next(1);
    env.get(env.locker.forceRelease("a"));

    env.advanceTime(TTL.dividedBy(3));

    body.assertCancelled();
    assertThat(probe.error).isInstanceOf(LockLostException.class);
  }

  @Test
  void errorThrownOnLaterRequestIsPropagatedAndReleasesLock() {
    NoClassDefFoundError bodyError = new NoClassDefFoundError("own");
    Flux<Integer> body =
        Flux.range(1, 10)
            .map(
                n -> {
                  if (n == 2) {
                    throw bodyError;
                  }
                  return n;
                });

    StepVerifier.create(underLock(body), 1)
        .then(env.time::advanceTime)
        .expectNext(1)
        .thenRequest(1)
        .then(env.time::advanceTime)
        .expectErrorMatches(e -> e == bodyError)
        .verify(Duration.ofSeconds(5));
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void cancelDuringBodyCancelsBodyAndReleasesLock() {
    AtomicBoolean cancelled = new AtomicBoolean();
    SignalProbe<Object> probe =
        env.run(underLock(Flux.never().doOnCancel(() -> cancelled.set(true))));

    probe.cancel();
    env.time.advanceTime();

    assertThat(cancelled).isTrue();
    assertThat(env.isFree("a")).isTrue();
    assertThat(env.time.now(TimeUnit.SECONDS)).isZero();
  }
}
