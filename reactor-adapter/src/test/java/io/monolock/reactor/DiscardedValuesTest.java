// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.store.InVirtualTime;
import io.monolock.store.ReleaseRequest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiFunction;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.reactivestreams.Publisher;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** The value of a body reaches the subscriber or the discard hook, exactly once. */
class DiscardedValuesTest extends InVirtualTime {

  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofSeconds(3));
  private static final Duration RELEASE_TIME = Duration.ofMillis(100);

  private final List<String> discarded = new ArrayList<>();
  private final ReactiveLocker locker =
      builder(
              new DelegatingLockStore(memory) {
                @Override
                public Mono<Boolean> release(ReleaseRequest request) {
                  return super.release(request).delayElement(RELEASE_TIME, time);
                }
              })
          .build();

  @SuppressWarnings("ImmutableEnumChecker") // The functions have no state.
  enum Scope {
    WITH_LOCK((locker, body) -> locker.withLock("a", OPTIONS, body)),
    FINISHING((locker, body) -> locker.withLock("a", OPTIONS.finishOnCancel(true), body)),
    TRY_WITH_LOCK((locker, body) -> locker.tryWithLock("a", OPTIONS, body)),
    WITH_LOCK_MANY((locker, body) -> locker.withLockMany("a", OPTIONS, body.flux())),
    WHILE_HELD((locker, body) -> acquire(locker).flatMap(lock -> lock.whileHeld(body))),
    RELEASE_AFTER((locker, body) -> acquire(locker).flatMap(lock -> lock.releaseAfter(body))),
    OPERATOR((locker, body) -> body.transform(LockOperators.locked(locker, "a", OPTIONS))),
    ONCE_PER(
        (locker, body) -> Leadership.of(locker, "a", OPTIONS).oncePer(Duration.ofHours(1), body)),
    NESTED(
        (locker, body) -> {
          ReactiveLocker reentrant = ReentrantLocker.wrap(locker);
          return reentrant.withLock(
              "a", OPTIONS, reentrant.withLock(List.of("a", "b"), OPTIONS, body));
        });

    final BiFunction<ReactiveLocker, Mono<String>, Publisher<String>> around;

    Scope(BiFunction<ReactiveLocker, Mono<String>, Publisher<String>> around) {
      this.around = around;
    }

    private static Mono<Lock> acquire(ReactiveLocker locker) {
      return locker.acquire("a", OPTIONS);
    }
  }

  /** Emits its value at once, and completes later. */
  private Mono<String> completingAfter(Duration delay) {
    return Mono.fromDirect(
        Flux.just("value").concatWith(Mono.delay(delay, time).then(Mono.empty())));
  }

  private SignalProbe<String> start(Scope scope, Mono<String> body) {
    return run(
        Flux.from(scope.around.apply(locker, body)).doOnDiscard(String.class, discarded::add));
  }

  private void assertOneOutcomeAfterCancel(SignalProbe<String> probe) {
    List<String> received = List.copyOf(probe.values);
    cancel(probe);
    advanceTime(Duration.ofMinutes(1));

    assertThat(probe.values).as("no value follows the cancellation").isEqualTo(received);
    assertThat(received.size() + discarded.size()).isOne();
  }

  @ParameterizedTest
  @EnumSource
  void cancellationBeforeBodyCompletes(Scope scope) {
    assertOneOutcomeAfterCancel(start(scope, completingAfter(Duration.ofSeconds(1))));
  }

  @ParameterizedTest
  @EnumSource
  void cancellationDuringRelease(Scope scope) {
    assertOneOutcomeAfterCancel(start(scope, Mono.just("value")));
  }

  @ParameterizedTest
  @EnumSource
  void lossBeforeBodyCompletes(Scope scope) {
    SignalProbe<String> probe = start(scope, completingAfter(Duration.ofSeconds(10)));

    memory.forceRelease("a").block();
    advanceTime(Duration.ofMinutes(1));

    assertThat(probe.error).isNotNull();
    assertThat(probe.values.size() + discarded.size()).isOne();
  }
}
