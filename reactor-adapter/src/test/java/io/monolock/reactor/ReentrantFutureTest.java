// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import reactor.core.publisher.Mono;

/** A cancelled {@code withLockFuture} keeps the outer lock that it has reentered. */
class ReentrantFutureTest {

  private static final Duration TTL = Duration.ofSeconds(9);
  private static final Duration MOMENT = Duration.ofMillis(100);
  private static final LockOptions OPTIONS = LockOptions.of(TTL);

  private final VirtualTimeFixture env = new VirtualTimeFixture();
  private final ReactiveLocker locker = ReentrantLocker.wrap(env.locker);
  private final CompletableFuture<String> future = new CompletableFuture<>();

  /** The keys of the future. The outer scope holds "a". */
  static List<List<String>> keys() {
    return List.of(List.of("a"), List.of("a", "b"), List.of("b"));
  }

  private Mono<String> nested(List<String> keys, LockOptions options) {
    return locker.withLock("a", OPTIONS, locker.withLockFuture(keys, options, () -> future));
  }

  private void assertHeldUntilFutureCompletes(List<String> keys) {
    assertThat(env.isFree("a")).isFalse();
    assertThat(keys).noneMatch(env::isFree);
    assertThat(future.complete("paid")).isTrue();
    env.advanceTime(Duration.ZERO);
    assertThat(List.of("a", "b")).allMatch(env::isFree);
  }

  @ParameterizedTest
  @MethodSource("keys")
  void locksAreHeldUntilFutureCompletes(List<String> keys) {
    env.cancel(env.run(nested(keys, OPTIONS)));
    env.advanceTime(TTL.minus(MOMENT));

    assertHeldUntilFutureCompletes(keys);
  }

  @ParameterizedTest
  @MethodSource("keys")
  void outerResultDoesNotWaitForFuture(List<String> keys) {
    Mono<String> body =
        locker
            .withLockFuture(keys, OPTIONS, () -> future)
            .timeout(MOMENT, Mono.just("pending"), env.time);
    var outer = env.run(locker.withLock("a", OPTIONS, body));

    env.advanceTime(MOMENT);

    assertThat(outer.value()).isEqualTo("pending");
    assertHeldUntilFutureCompletes(keys);
  }

  @ParameterizedTest
  @MethodSource("keys")
  void futureIsCancelledAfterOneTtl(List<String> keys) {
    env.cancel(env.run(nested(keys, OPTIONS)));

    env.advanceTime(TTL.plus(MOMENT));

    assertThat(future).isCancelled();
    assertThat(List.of("a", "b")).allMatch(env::isFree);
  }

  @ParameterizedTest
  @MethodSource("keys")
  void finishOnCancelRemovesLimit(List<String> keys) {
    env.cancel(env.run(nested(keys, OPTIONS.finishOnCancel(true))));
    env.advanceTime(TTL.multipliedBy(10));

    assertHeldUntilFutureCompletes(keys);
  }

  @ParameterizedTest
  @MethodSource("keys")
  void disabledFinishOnCancelReleasesAtOnce(List<String> keys) {
    env.cancel(env.run(nested(keys, OPTIONS.finishOnCancel(false))));

    assertThat(future).isCancelled();
    assertThat(List.of("a", "b")).allMatch(env::isFree);
  }
}
