// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.store.PublisherMethods.KEY;
import static io.monolock.store.PublisherMethods.assertImmuneToOnErrorContinue;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.engine.ScriptedStore.CallOutcome;
import io.monolock.engine.ScriptedStore.StoreOperation;
import io.monolock.store.PublisherMethods.Subject;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.function.BiConsumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.util.retry.Retry;

/** A downstream {@code onErrorContinue} affects the caller's body and nothing of the locker. */
class OnErrorContinueTest {

  /** Fails inside an operator that supports onErrorContinue, as a custom store might. */
  private static final CallOutcome FAILS_IN_FLAT_MAP =
      new CallOutcome() {
        @Override
        public <T> Mono<T> of(Mono<T> call) {
          var denied = new StoreFailure(StoreProblem.Reason.PERMISSION, false, "denied", null);
          return Flux.just(1).hide().flatMap(one -> Mono.<T>error(denied)).next();
        }
      };

  static Stream<Named<BiConsumer<VirtualLocker, Lock>>> states() {
    return Stream.of(
        Named.of("busy", (v, lock) -> v.run(lock.keepAlive())),
        Named.of("lost", (v, lock) -> v.get(v.memory.forceRelease(KEY))),
        Named.of("closed", (v, lock) -> v.run(v.locker.close())),
        Named.of(
            "failing",
            (v, lock) ->
                Stream.of(StoreOperation.values())
                    .forEach(operation -> v.store.always(operation, FAILS_IN_FLAT_MAP))));
  }

  @ParameterizedTest
  @MethodSource("states")
  void publishersOfLockersAndLocksEndAlike(BiConsumer<VirtualLocker, Lock> state) {
    assertImmuneToOnErrorContinue(ReactiveLocker.class, () -> subject(state, false));
    assertImmuneToOnErrorContinue(Lock.class, () -> subject(state, true));
  }

  private static Subject subject(BiConsumer<VirtualLocker, Lock> state, boolean handle) {
    VirtualLocker v = new VirtualLocker();
    Lock lock = v.get(v.locker.acquire(KEY));
    state.accept(v, lock);
    return new Subject(
        handle ? lock : v.locker,
        call -> {
          var probe = v.run(call);
          v.pass(Duration.ofMinutes(1));
          return probe;
        });
  }

  @Test
  void errorOfARetrySpecEndsTheWait() {
    VirtualLocker v = new VirtualLocker();
    v.get(v.another().acquire("a"));
    Retry givesUp =
        Retry.from(signals -> signals.concatMap(any -> Mono.error(new ArithmeticException())));
    LockOptions options = v.locker.defaults().retry(givesUp);

    var waiter = v.run(v.locker.acquire("a", options).onErrorContinue((error, element) -> {}));

    assertThat(waiter.error).isInstanceOf(ArithmeticException.class);
  }

  @Test
  void bodyStillSkipsItsFailedElements() {
    VirtualLocker v = new VirtualLocker();
    Flux<Integer> quotients = Flux.just(1, 0, 2).map(divisor -> 2 / divisor);

    var probe = v.run(v.locker.withLockMany("a", quotients).onErrorContinue((error, zero) -> {}));

    assertThat(probe.values).containsExactly(2, 1);
  }
}
