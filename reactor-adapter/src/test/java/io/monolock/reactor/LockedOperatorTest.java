// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor;

import static io.monolock.reactor.LockOperators.locked;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.test.DroppedSignals;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.test.publisher.PublisherProbe;

@ExtendWith(DroppedSignals.class)
class LockedOperatorTest {

  private static final Duration TTL = Duration.ofSeconds(9);
  private static final LockOptions OPTIONS = LockOptions.of(TTL);

  private final VirtualTimeFixture env = new VirtualTimeFixture();

  private <T> Mono<T> slow(T value) {
    return Mono.delay(Duration.ofSeconds(1), env.time).thenReturn(value);
  }

  @Test
  void monoRunsUnderLockAndReleasesBeforeEmitting() {
    SignalProbe<Boolean> probe =
        env.run(
            slow("done")
                .transformDeferred(locked(env.locker, "a", OPTIONS))
                .map(value -> env.isFree("a")));

    assertThat(env.isFree("a")).isFalse();
    env.advanceTime(Duration.ofSeconds(1));

    assertThat(probe.value()).isTrue();
  }

  @Test
  void fluxRunsUnderLockAndEmitsElementsImmediately() {
    SignalProbe<Long> probe =
        env.run(
            Flux.interval(Duration.ofSeconds(1), env.time)
                .take(2)
                .transformDeferred(locked(env.locker, List.of("a", "b"), OPTIONS)));

    env.advanceTime(Duration.ofSeconds(1));
    assertThat(probe.values).containsExactly(0L);
    assertThat(env.isFree("b")).isFalse();
    env.advanceTime(Duration.ofSeconds(1));

    assertThat(probe.values).containsExactly(0L, 1L);
    assertThat(probe.end).isNotNull();
    assertThat(env.isFree("b")).isTrue();
  }

  @Test
  void emptyMonoStaysEmpty() {
    SignalProbe<Object> probe =
        env.run(Mono.empty().transformDeferred(locked(env.locker, "a", TTL)));

    assertThat(probe.error).isNull();
    assertThat(probe.end).isNotNull();
    assertThat(env.store.calls).containsExactly("acquire [a]", "release [a]");
  }

  @Test
  void noCommandIsSentBeforeSubscription() {
    Mono<String> unused = slow("done").transformDeferred(locked(env.locker, List.of("a"), TTL));

    env.advanceTime(Duration.ofSeconds(5));

    assertThat(env.store.calls).isEmpty();
  }

  @Test
  void eachSubscriptionAcquiresLock() {
    Mono<String> work = slow("done").transformDeferred(locked(env.locker, "a", OPTIONS));

    SignalProbe<String> first = env.run(work);
    SignalProbe<String> second = env.run(work);
    env.advanceTime(Duration.ofSeconds(1));
    assertThat(second.values).isEmpty();
    env.advanceTime(Duration.ofSeconds(2));

    assertThat(first.value()).isEqualTo(second.value());
  }

  @Test
  void sourceIsNotSubscribedWhenLockIsBusy() {
    env.run(env.otherLocker().acquire("a", OPTIONS));

    SignalProbe<Object> probe =
        env.run(
            Mono.error(new AssertionError("subscribed"))
                .transformDeferred(
                    locked(env.locker, "a", OPTIONS.waitAtMost(Duration.ofSeconds(1)))));
    env.advanceTime(Duration.ofSeconds(1));

    probe.error(LockNotAcquiredException.class);
  }

  @Test
  void lockLossFailsWithLockLostException() {
    PublisherProbe<Object> source = PublisherProbe.of(Flux.never());
    SignalProbe<Object> probe =
        env.run(
            source.flux().transformDeferred(locked(env.locker, "a", OPTIONS.autoRefresh(false))));

    env.advanceTime(TTL);

    assertThat(probe.error(LockLostException.class).keys()).containsExactly("a");
    source.assertWasCancelled();
  }

  @Test
  void cancelReleasesLock() {
    SignalProbe<Object> probe =
        env.run(Mono.never().transformDeferred(locked(env.locker, "a", OPTIONS)));

    env.cancel(probe);

    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void invalidArgumentsAreRejectedEagerly() {
    assertThatThrownBy(() -> locked(env.locker, "", OPTIONS))
        .isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> locked(env.locker, List.of(), OPTIONS))
        .isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> locked(env.locker, "a", Duration.ZERO))
        .isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  void keyCollectionIsCopied() {
    java.util.ArrayList<String> keys = new java.util.ArrayList<>(List.of("a"));
    Mono<String> work = Mono.just("done").transformDeferred(locked(env.locker, keys, OPTIONS));

    keys.set(0, "b");
    env.run(work);

    assertThat(env.store.calls).containsExactly("acquire [a]", "release [a]");
  }

  @Test
  void currentLockIsAvailableInSource() {
    Mono<Lock> source = CurrentLock.get();

    SignalProbe<Lock> mono = env.run(source.transformDeferred(locked(env.locker, "a", OPTIONS)));
    SignalProbe<Lock> flux =
        env.run(source.flux().transformDeferred(locked(env.locker, "b", OPTIONS)));

    assertThat(mono.value().keys()).containsExactly("a");
    assertThat(flux.value().keys()).containsExactly("b");
  }
}
