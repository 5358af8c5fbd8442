// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor;

import static io.monolock.store.PublisherMethods.KEY;
import static io.monolock.store.PublisherMethods.assertImmuneToOnErrorContinue;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.ReactiveLocker;
import io.monolock.store.PublisherMethods.Subject;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.function.BiFunction;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * A downstream {@code onErrorContinue} affects the caller's work but not the adapter's operators.
 */
class OnErrorContinueTest {

  /** Creates the target while a lock is held, and then makes the store fail permanently. */
  private static Subject failing(BiFunction<VirtualTimeFixture, Lock, Object> target) {
    VirtualTimeFixture env = new VirtualTimeFixture();
    Object created = target.apply(env, env.run(env.locker.acquire(KEY)).value());
    env.store.failure = new StoreFailure(StoreProblem.Reason.PERMISSION, false, "denied", null);
    return new Subject(
        created,
        call -> {
          var probe = env.run(call);
          env.advanceTime(Duration.ofMinutes(1));
          return probe;
        });
  }

  private static Lock nested(VirtualTimeFixture env, Lock outer) {
    Mono<Lock> acquisition = ReentrantLocker.wrap(env.locker).acquire(KEY);
    return env.run(acquisition.contextWrite(CurrentLock.with(env.locker, outer))).value();
  }

  @Test
  void reentrantLockerSignalsItsErrors() {
    assertImmuneToOnErrorContinue(
        ReactiveLocker.class, () -> failing((env, lock) -> ReentrantLocker.wrap(env.locker)));
  }

  @Test
  void nestedHandleSignalsItsErrors() {
    assertImmuneToOnErrorContinue(Lock.class, () -> failing(OnErrorContinueTest::nested));
  }

  @Test
  void leadershipSignalsItsErrors() {
    assertImmuneToOnErrorContinue(
        Leadership.class,
        () ->
            failing(
                (env, lock) ->
                    Leadership.of(env.locker, "leader", env.locker.defaults(), env.time)));
  }

  @Test
  void leaderPropagatesWorkErrorAndResigns() {
    VirtualTimeFixture env = new VirtualTimeFixture();
    Leadership leadership = Leadership.of(env.locker, "leader", env.locker.defaults(), env.time);
    Flux<Object> broken = Flux.create(sink -> sink.error(new ArithmeticException()));

    var leader = env.run(leadership.whileLeader(broken).onErrorContinue((error, element) -> {}));

    assertThat(leader.error).isInstanceOf(ArithmeticException.class);
    assertThat(env.run(leadership.changes()).value().status()).isEqualTo(Leadership.Status.IDLE);
  }

  @Test
  void leaderWorkStillSkipsFailedElements() {
    VirtualTimeFixture env = new VirtualTimeFixture();
    Leadership leadership = Leadership.of(env.locker, "leader", env.locker.defaults(), env.time);
    Flux<Integer> quotients = Flux.just(1, 0, 2).map(divisor -> 2 / divisor);

    var leader = env.run(leadership.whileLeader(quotients).onErrorContinue((error, zero) -> {}));

    assertThat(leader.values).containsExactly(2, 1);
  }
}
