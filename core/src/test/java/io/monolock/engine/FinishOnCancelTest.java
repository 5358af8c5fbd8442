// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.neverReplies;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.LockOptions;
import io.monolock.engine.ScriptedStore.StoreOperation;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.test.CapturedLog;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.reactivestreams.Subscription;
import reactor.core.publisher.BaseSubscriber;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** With {@code finishOnCancel}, a body runs to completion under the lock after cancellation. */
class FinishOnCancelTest {

  private static final LockOptions OPTIONS =
      LockOptions.of(Duration.ofSeconds(9)).finishOnCancel(true);

  private final VirtualLocker env = new VirtualLocker();
  private final AtomicBoolean done = new AtomicBoolean();
  private final AtomicBoolean cancelled = new AtomicBoolean();

  private Mono<Object> work(Duration duration) {
    return Mono.delay(duration, env.time)
        .doOnNext(any -> done.set(true))
        .doOnCancel(() -> cancelled.set(true))
        .cast(Object.class);
  }

  private SignalProbe<Object> runWithLock(Mono<Object> body) {
    return env.run(env.locker.withLock("a", OPTIONS, lock -> body));
  }

  @Test
  void lockIsRefreshedUntilBodyCompletes() {
    SignalProbe<Object> probe = runWithLock(work(Duration.ofMinutes(5)));

    probe.cancel();
    env.advanceTime(Duration.ofMinutes(5).minusMillis(1));
    assertThat(env.isFree("a")).isFalse();
    assertThat(done).isFalse();
    env.advanceTime(Duration.ofMillis(1));

    assertThat(done).isTrue();
    assertThat(cancelled).isFalse();
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void elementsAfterCancelAreDiscardedAndBodyCompletes() {
    AtomicInteger produced = new AtomicInteger();
    List<Integer> seen = new ArrayList<>();
    List<Integer> discarded = new ArrayList<>();
    Flux<Integer> scope =
        env.locker
            .withLockMany(
                "a",
                OPTIONS,
                lock -> Flux.range(1, 1_000).doOnNext(n -> produced.incrementAndGet()))
            .doOnDiscard(Integer.class, discarded::add);

    scope.subscribe(
        new BaseSubscriber<>() {
          @Override
          protected void hookOnSubscribe(Subscription subscription) {
            request(3);
          }

          @Override
          protected void hookOnNext(Integer n) {
            seen.add(n);
            if (n == 3) {
              cancel();
            }
          }
        });
    env.time.advanceTime();

    assertThat(seen).containsExactly(1, 2, 3);
    assertThat(produced).hasValue(1_000);
    assertThat(discarded).hasSize(997);
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void lockLossCancelsBody() {
    SignalProbe<Object> probe = runWithLock(work(Duration.ofMinutes(5)));
    probe.cancel();
    env.store.always(StoreOperation.EXTEND, neverReplies());

    env.advanceTime(Duration.ofSeconds(9));

    assertThat(cancelled).isTrue();
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void cancelBeforeGrantDoesNotStartBody() {
    ScriptedStore.HeldBack held = ScriptedStore.HeldBack.reply();
    env.store.next(StoreOperation.ACQUIRE, held);
    SignalProbe<Object> probe = runWithLock(work(Duration.ZERO));

    probe.cancel();
    held.letThrough();
    env.advanceTime(Duration.ofSeconds(1));

    assertThat(done).isFalse();
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void errorAfterCancelIsLoggedAndReleasesLock() {
    SignalProbe<Object> probe =
        runWithLock(
            Mono.delay(Duration.ofSeconds(1), env.time).then(Mono.error(new Exception("own"))));
    probe.cancel();

    try (CapturedLog log = new CapturedLog()) {
      env.advanceTime(Duration.ofSeconds(1));
      assertThat(log.lines("WARN")).singleElement().asString().contains("[a]");
    }
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void resultIsEmittedWithoutCancellation() {
    SignalProbe<Object> probe = runWithLock(Mono.just("done"));

    assertThat(probe.value()).isEqualTo("done");
    assertThat(env.isFree("a")).isTrue();
  }
}
