// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.ReactiveLocker;
import io.monolock.store.InVirtualTime.SignalProbe;
import java.time.Duration;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** Deeply nested scopes end with a result or an error, and free their keys. */
class DeepNestingTest {

  private final VirtualTimeFixture env = new VirtualTimeFixture();
  private final ReactiveLocker locker = ReentrantLocker.wrap(env.locker);

  private Mono<String> nested(IntFunction<String> key, int depth, Mono<String> work) {
    return depth == 0
        ? work
        : locker.withLock(key.apply(depth), lock -> nested(key, depth - 1, work));
  }

  private Mono<String> workOf(int millis) {
    return millis == 0
        ? Mono.just("done")
        : Mono.delay(Duration.ofMillis(millis), env.time).thenReturn("done");
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 10})
  void keyCanBeReenteredUpToTheLimit(int workMillis) {
    SignalProbe<String> call = env.run(nested(level -> "a", 101, workOf(workMillis)));
    env.advanceTime(Duration.ofMillis(10));

    assertThat(call.value()).isEqualTo("done");
    assertThat(env.isFree("a")).isTrue();
  }

  @ParameterizedTest
  @ValueSource(ints = {102, 1_000})
  void deeperReentryIsRefusedAndFreesTheKey(int depth) {
    SignalProbe<String> call = env.run(nested(level -> "a", depth, workOf(0)));

    assertThat(call.error(IllegalStateException.class))
        .hasMessageContainingAll("[a]", "only 100 deep");
    assertThat(env.isFree("a")).isTrue();
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 500})
  void cancellationReachesTheWorkBeforeAnyKeyIsFree(int depth) {
    long[] heldAtCancellation = {-1};
    Mono<String> work =
        Mono.<String>never().doOnCancel(() -> heldAtCancellation[0] = heldKeys(depth));

    env.cancel(env.run(nested(level -> "key" + level, depth, work)));

    assertThat(heldAtCancellation[0]).isEqualTo(depth);
    assertThat(heldKeys(depth)).isZero();
  }

  @Test
  void reentriesOfDifferentKeysCountTogether() {
    List<String> keys = IntStream.rangeClosed(1, 10).mapToObj(i -> "key" + i).toList();
    Mono<String> reentries = nested(level -> keys.get(level % 10), 600, workOf(0));

    SignalProbe<String> call = env.run(locker.withLock(keys, reentries));

    assertThat(call.error(IllegalStateException.class)).hasMessageContaining("only 100 deep");
    assertThat(heldKeys(10)).isZero();
  }

  private Mono<String> handOverHand(int depth) {
    List<String> keys = List.of("key" + depth, "key" + (depth + 1));
    return depth == 0 ? workOf(0) : locker.withLock(keys, lock -> handOverHand(depth - 1));
  }

  @Test
  void scopesThatAddAKeyDoNotCountAsReentries() {
    assertThat(env.run(handOverHand(1_000)).value()).isEqualTo("done");
    assertThat(heldKeys(1_001)).isZero();
  }

  private Flux<String> nestedStreams(int depth) {
    return depth == 0
        ? Flux.just("done")
        : locker.withLockMany(
            List.of("key" + depth), locker.defaults(), lock -> nestedStreams(depth - 1));
  }

  @Test
  void streamsCanBeNestedUpToTheLimit() {
    assertThat(env.run(nestedStreams(500)).value()).isEqualTo("done");

    assertThat(env.run(nestedStreams(3_000)).error(IllegalStateException.class))
        .hasMessageContaining("[key2500] inside 500 other locked streams");
    assertThat(heldKeys(3_000)).isZero();
  }

  private long heldKeys(int depth) {
    return IntStream.rangeClosed(1, depth).filter(level -> !env.isFree("key" + level)).count();
  }
}
