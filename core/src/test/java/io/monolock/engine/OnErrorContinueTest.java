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

/** A downstream {@code onErrorContinue} affects the caller's body but not the locker. */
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
        Named.of("busy", (env, lock) -> env.run(lock.keepAlive())),
        Named.of("lost", (env, lock) -> env.get(env.memory.forceRelease(KEY))),
        Named.of("closed", (env, lock) -> env.run(env.locker.close())),
        Named.of(
            "failing",
            (env, lock) ->
                Stream.of(StoreOperation.values())
                    .forEach(operation -> env.store.always(operation, FAILS_IN_FLAT_MAP))));
  }

  @ParameterizedTest
  @MethodSource("states")
  void lockerAndLockPublishersIgnoreOnErrorContinue(BiConsumer<VirtualLocker, Lock> state) {
    assertImmuneToOnErrorContinue(ReactiveLocker.class, () -> subject(state, false));
    assertImmuneToOnErrorContinue(Lock.class, () -> subject(state, true));
  }

  private static Subject subject(BiConsumer<VirtualLocker, Lock> state, boolean handle) {
    VirtualLocker env = new VirtualLocker();
    Lock lock = env.get(env.locker.acquire(KEY));
    state.accept(env, lock);
    return new Subject(
        handle ? lock : env.locker,
        call -> {
          var probe = env.run(call);
          env.advanceTime(Duration.ofMinutes(1));
          return probe;
        });
  }

  @Test
  void retrySpecErrorStillEndsWait() {
    VirtualLocker env = new VirtualLocker();
    env.get(env.otherLocker().acquire("a"));
    Retry givesUp =
        Retry.from(signals -> signals.concatMap(any -> Mono.error(new ArithmeticException())));
    LockOptions options = env.locker.defaults().retry(givesUp);

    var waiter = env.run(env.locker.acquire("a", options).onErrorContinue((error, element) -> {}));

    assertThat(waiter.error).isInstanceOf(ArithmeticException.class);
  }

  @Test
  void bodyStillSkipsItsFailedElements() {
    VirtualLocker env = new VirtualLocker();
    Flux<Integer> quotients = Flux.just(1, 0, 2).map(divisor -> 2 / divisor);

    var probe =
        env.run(env.locker.withLockMany("a", quotients).onErrorContinue((error, zero) -> {}));

    assertThat(probe.values).containsExactly(2, 1);
  }
}
