// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static io.monolock.engine.ScriptedStore.StoreOperation.RELEASE;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockException;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.engine.ScriptedStore.HeldBack;
import io.monolock.store.Grant;
import io.monolock.store.InVirtualTime.SignalProbe;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;
import reactor.core.publisher.SignalType;

class AcquireTest {

  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofSeconds(10));
  private static final LockOptions ONE_ATTEMPT = OPTIONS.waitAtMost(Duration.ZERO);

  private final VirtualLocker env = new VirtualLocker();

  @Test
  void tryAcquireEmitsLockIfKeyIsFree() {
    Lock lock = env.get(env.locker.tryAcquire("a", OPTIONS));

    assertThat(lock.isValid()).isTrue();
    assertThat(lock.keys()).containsExactly("a");
    assertThat(env.observed.events).containsExactly("acquired [a] attempts=1");
  }

  @Test
  void tryAcquireIsEmptyIfAnyKeyIsHeld() {
    env.get(env.otherLocker().tryAcquire("b", OPTIONS));

    SignalProbe<Lock> probe = env.run(env.locker.tryAcquire(List.of("a", "b"), OPTIONS));

    assertThat(probe.values).isEmpty();
    assertThat(probe.end).isEqualTo(SignalType.ON_COMPLETE);
    assertThat(env.observed.events).containsExactly("notAcquired [a, b] attempts=1");
  }

  @Test
  void refusedAcquisitionTakesNoKeys() {
    env.get(env.otherLocker().tryAcquire("b", OPTIONS));

    env.run(env.locker.tryAcquire(List.of("a", "b"), OPTIONS));

    env.get(env.otherLocker().tryAcquire("a", OPTIONS));
  }

  @Test
  void acquireWithZeroWaitMakesOneAttempt() {
    env.get(env.otherLocker().tryAcquire("a", OPTIONS));

    SignalProbe<Lock> probe = env.run(env.locker.acquire("a", ONE_ATTEMPT));

    assertThat(probe.error)
        .isInstanceOfSatisfying(
            LockNotAcquiredException.class, busy -> assertThat(busy.attempts()).isEqualTo(1));
    assertThat(env.store.count(ACQUIRE)).isEqualTo(1);
    assertThat(env.observed.events).containsExactly("notAcquired [a] attempts=1");
  }

  @Test
  void nothingIsSentBeforeSubscription() {
    env.locker.acquire("a", OPTIONS);
    env.advanceTime(Duration.ofSeconds(1));

    assertThat(env.store.calls()).isEmpty();
  }

  @Test
  void repeatedRequestEmitsOneLock() {
    SignalProbe<Lock> probe = env.run(env.locker.acquire("a", OPTIONS));
    probe.request(1);
    env.time.advanceTime();

    assertThat(probe.values).hasSize(1);
    assertThat(env.store.count(ACQUIRE)).isEqualTo(1);
  }

  @Test
  void deadlineCountsFromBeforeCommandIsSent() {
    HeldBack held = HeldBack.reply();
    env.store.next(ACQUIRE, held);
    SignalProbe<Lock> probe = env.run(env.locker.tryAcquire("a", OPTIONS));
    env.advanceTime(Duration.ofMillis(500));
    held.letThrough();
    env.time.advanceTime();

    assertThat(probe.value().remaining()).isEqualTo(Duration.ofMillis(10_000 - 100 - 2 - 500));
  }

  @Test
  void storeSeesSubscriberContext() {
    AtomicReference<String> seen = new AtomicReference<>();
    env.store.next(
        ACQUIRE,
        new ScriptedStore.CallOutcome() {
          @Override
          public <T> Mono<T> of(Mono<T> call) {
            return Mono.deferContextual(
                context -> {
                  seen.set(context.get("user"));
                  return call;
                });
          }
        });

    env.get(env.locker.acquire("a", OPTIONS).contextWrite(context -> context.put("user", "alice")));

    assertThat(seen).hasValue("alice");
  }

  @Test
  void lockIsNotReentrantByDefault() {
    env.get(env.locker.acquire("a", OPTIONS));

    assertThat(env.run(env.locker.tryAcquire("a", OPTIONS)).end).isEqualTo(SignalType.ON_COMPLETE);
  }

  @Test
  void notAcquiredErrorNamesKeysAndRetryDelay() {
    env.get(env.otherLocker().tryAcquire("b", OPTIONS));

    SignalProbe<Lock> probe = env.run(env.locker.acquire(List.of("a", "b"), ONE_ATTEMPT));

    assertThat(((LockException) probe.error).keys()).containsExactly("a", "b");
    assertThat(probe.error)
        .hasMessageContaining("[a, b]")
        .hasMessageContaining("10000 ms")
        .hasMessageContaining("Retry later");
  }

  @Test
  void notAcquiredErrorForKeyWithoutTtlSuggestsInspect() {
    env.store.always(ACQUIRE, ScriptedStore.replies(new Grant.Busy(Optional.empty())));

    SignalProbe<Lock> probe =
        env.run(env.locker.acquire("a", OPTIONS.waitAtMost(Duration.ofSeconds(1))));
    env.advanceTime(Duration.ofSeconds(1));

    assertThat(probe.error)
        .hasMessageContaining("never expires")
        .hasMessageContaining("inspect")
        .isInstanceOfSatisfying(
            LockNotAcquiredException.class, busy -> assertThat(busy.retryAfter()).isEmpty());
  }

  @Test
  void closeAfterRefusedAcquisitionSendsNoRelease() {
    env.get(env.otherLocker().tryAcquire("a", OPTIONS));
    env.run(env.locker.tryAcquire("a", OPTIONS));

    assertThat(env.run(env.locker.close()).end).isEqualTo(SignalType.ON_COMPLETE);
    assertThat(env.store.count(RELEASE)).isZero();
  }
}
