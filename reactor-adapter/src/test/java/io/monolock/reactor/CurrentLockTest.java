// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor;

import static io.monolock.reactor.LockOperators.locked;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockLostException.Reason;
import io.monolock.LockOptions;
import io.monolock.store.InVirtualTime.SignalProbe;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;

class CurrentLockTest {

  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofSeconds(9));

  private final VirtualTimeFixture env = new VirtualTimeFixture();

  private <T> Mono<T> underLock(String key, Mono<T> work) {
    return work.transformDeferred(locked(env.locker, key, OPTIONS));
  }

  @Test
  void getIsEmptyOutsideScope() {
    SignalProbe<Lock> probe = env.run(CurrentLock.get());

    assertThat(probe.values).isEmpty();
    assertThat(probe.error).isNull();
  }

  @Test
  void getIsEmptyDownstreamOfScope() {
    SignalProbe<Lock> probe = env.run(underLock("a", Mono.just("done")).then(CurrentLock.get()));

    assertThat(probe.values).isEmpty();
  }

  @Test
  void getReturnsInnermostLock() {
    SignalProbe<Lock> probe = env.run(underLock("a", underLock("b", CurrentLock.get())));

    assertThat(probe.value().keys()).containsExactly("b");
  }

  @Test
  void requireFindsKeyOfEnclosingScope() {
    SignalProbe<Lock> probe = env.run(underLock("a", underLock("b", CurrentLock.require("a"))));

    assertThat(probe.value().keys()).containsExactly("a");
  }

  @Test
  void requireFailsWithHintWhenKeyIsNotHeld() {
    SignalProbe<Lock> probe = env.run(underLock("a", CurrentLock.require("b")));

    assertThat(probe.error(IllegalStateException.class))
        .hasMessageContaining("does not hold b")
        .hasMessageContaining("LockOperators");
  }

  @Test
  void requireSignalsLossWhenLockWasReleased() {
    SignalProbe<Object> probe =
        env.run(
            underLock(
                "a",
                CurrentLock.get()
                    .flatMap(Lock::release)
                    .then(CurrentLock.require("a"))
                    .cast(Object.class)));

    assertThat(probe.error(LockLostException.class).reason()).isEqualTo(Reason.RELEASED);
  }

  @Test
  void requireSignalsLossWhenLockExpired() {
    Mono<Lock> late = Mono.delay(Duration.ofSeconds(9), env.time).then(CurrentLock.require("a"));
    Mono<Lock> detached =
        Mono.deferContextual(
            context -> {
              SignalProbe<Lock> probe = env.run(late.contextWrite(context));
              return Mono.<Lock>never().doFinally(any -> this.detached = probe);
            });
    env.run(detached.transformDeferred(locked(env.locker, "a", OPTIONS.autoRefresh(false))));

    env.advanceTime(Duration.ofSeconds(9));

    assertThat(this.detached.error(LockLostException.class).reason()).isEqualTo(Reason.EXPIRED);
  }

  private SignalProbe<Lock> detached;

  @Test
  void requirePrefersValidLock() {
    LockOptions shared = OPTIONS.token("0123456789012345678901");
    AtomicBoolean wasValid = new AtomicBoolean();
    Mono<Lock> nested =
        CurrentLock.get()
            .flatMap(Lock::release)
            .then(CurrentLock.require("a"))
            .doOnNext(lock -> wasValid.set(lock.isValid()))
            .transformDeferred(locked(env.otherLocker(), "a", shared));

    SignalProbe<Lock> probe = env.run(nested.transformDeferred(locked(env.locker, "a", shared)));

    assertThat(wasValid).isTrue();
    // The other locker has released the key of the outer scope.
    assertThat(probe.error(LockLostException.class).reason()).isEqualTo(Reason.TAKEN);
  }

  @Test
  void invalidKeyIsRejectedEagerly() {
    assertThatThrownBy(() -> CurrentLock.require("")).isInstanceOf(IllegalArgumentException.class);
  }
}
