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

/** A downstream {@code onErrorContinue} affects the caller's work and nothing of the adapter. */
class OnErrorContinueTest {

  /** Creates the target while a lock is held, and then makes the store fail permanently. */
  private static Subject failing(BiFunction<LockerInVirtualTime, Lock, Object> target) {
    LockerInVirtualTime v = new LockerInVirtualTime();
    Object created = target.apply(v, v.run(v.locker.acquire(KEY)).value());
    v.store.trouble = new StoreFailure(StoreProblem.Reason.PERMISSION, false, "denied", null);
    return new Subject(
        created,
        call -> {
          var probe = v.run(call);
          v.pass(Duration.ofMinutes(1));
          return probe;
        });
  }

  private static Lock nested(LockerInVirtualTime v, Lock outer) {
    Mono<Lock> acquisition = ReentrantLocker.wrap(v.locker).acquire(KEY);
    return v.run(acquisition.contextWrite(CurrentLock.with(v.locker, outer))).value();
  }

  @Test
  void reentrantLockerSignalsItsErrors() {
    assertImmuneToOnErrorContinue(
        ReactiveLocker.class, () -> failing((v, lock) -> ReentrantLocker.wrap(v.locker)));
  }

  @Test
  void nestedHandleSignalsItsErrors() {
    assertImmuneToOnErrorContinue(Lock.class, () -> failing(OnErrorContinueTest::nested));
  }

  @Test
  void leadershipSignalsItsErrors() {
    assertImmuneToOnErrorContinue(
        Leadership.class,
        () -> failing((v, lock) -> Leadership.of(v.locker, "leader", v.locker.defaults(), v.time)));
  }

  @Test
  void leaderWhoseWorkFailsPassesTheErrorOnAndLeaves() {
    LockerInVirtualTime v = new LockerInVirtualTime();
    Leadership leadership = Leadership.of(v.locker, "leader", v.locker.defaults(), v.time);
    Flux<Object> broken = Flux.create(sink -> sink.error(new ArithmeticException()));

    var leader = v.run(leadership.whileLeader(broken).onErrorContinue((error, element) -> {}));

    assertThat(leader.error).isInstanceOf(ArithmeticException.class);
    assertThat(v.run(leadership.changes()).value().status()).isEqualTo(Leadership.Status.IDLE);
  }

  @Test
  void leadersWorkStillSkipsItsFailedElements() {
    LockerInVirtualTime v = new LockerInVirtualTime();
    Leadership leadership = Leadership.of(v.locker, "leader", v.locker.defaults(), v.time);
    Flux<Integer> quotients = Flux.just(1, 0, 2).map(divisor -> 2 / divisor);

    var leader = v.run(leadership.whileLeader(quotients).onErrorContinue((error, zero) -> {}));

    assertThat(leader.values).containsExactly(2, 1);
  }
}
