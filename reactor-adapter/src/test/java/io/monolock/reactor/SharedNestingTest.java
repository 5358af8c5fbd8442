// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.Lock;
import io.monolock.LockMode;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import reactor.core.publisher.Mono;

/** Scopes within scopes that share their keys. */
class SharedNestingTest {

  private static final Duration LIMIT = Duration.ofSeconds(20);
  private static final LockOptions ALONE = LockOptions.of(LIMIT).waitAtMost(Duration.ZERO);

  private final ReactiveLocker plain = ReactiveLocker.create(InMemoryLockStore.create());
  private final ReactiveLocker locker = ReentrantLocker.wrap(plain);

  @AfterEach
  void close() {
    locker.close().block(LIMIT);
  }

  private static LockOptions in(LockMode mode) {
    return switch (mode) {
      case EXCLUSIVE -> ALONE;
      case SHARED -> ALONE.shared(true);
      case PERMIT -> ALONE.permits(3);
    };
  }

  private Mono<LockMode> nested(LockOptions outer, LockOptions inner) {
    return locker.withLock(
        "a", outer, any -> locker.withLock("a", inner, lock -> Mono.just(lock.mode())));
  }

  @ParameterizedTest
  @EnumSource
  void anExclusiveScopeLetsEachInnerOneIn(LockMode inner) {
    assertThat(nested(ALONE, in(inner)).block(LIMIT)).isEqualTo(LockMode.EXCLUSIVE);
  }

  @ParameterizedTest
  @EnumSource(names = "EXCLUSIVE", mode = EnumSource.Mode.EXCLUDE)
  void aSharedScopeLetsThoseInThatShare(LockMode inner) {
    assertThat(nested(in(LockMode.SHARED), in(inner)).block(LIMIT)).isEqualTo(LockMode.SHARED);
    assertThat(nested(in(LockMode.PERMIT), in(inner)).block(LIMIT)).isEqualTo(LockMode.PERMIT);
  }

  @ParameterizedTest
  @EnumSource(names = "EXCLUSIVE", mode = EnumSource.Mode.EXCLUDE)
  void anExclusiveScopeInASharedOneIsAMistakeAtOnce(LockMode outer) {
    assertThatIllegalStateException()
        .isThrownBy(() -> nested(in(outer), ALONE).block(LIMIT))
        .withMessageContaining("Cannot lock [a] exclusively");
    assertThatIllegalStateException()
        .isThrownBy(
            () ->
                locker
                    .withLock("a", in(outer), any -> locker.acquire(List.of("a", "b"), ALONE))
                    .block(LIMIT));
    assertThat(plain.inspect("b").blockOptional(LIMIT)).isEmpty();
  }

  @Test
  void aScopeThatHoldsOneKeyExclusivelyAndSharesAnotherIsShared() {
    Mono<LockMode> mode =
        locker.withLock(
            "a",
            ALONE,
            any ->
                locker.withLock(
                    List.of("a", "b"), in(LockMode.SHARED), lock -> Mono.just(lock.mode())));

    assertThat(mode.block(LIMIT)).isEqualTo(LockMode.SHARED);
  }

  @Test
  void aLockThatIsRequiredIsExclusive() {
    Mono<Lock> required = CurrentLock.require("a");
    Mono<Lock> any = CurrentLock.requireShared("a");

    assertThat(locker.withLock("a", ALONE, lock -> required).block(LIMIT)).isNotNull();
    assertThat(locker.withLock("a", ALONE, lock -> any).block(LIMIT)).isNotNull();
    assertThat(locker.withLock("a", in(LockMode.SHARED), lock -> any).block(LIMIT)).isNotNull();
    assertThatIllegalStateException()
        .isThrownBy(() -> locker.withLock("a", in(LockMode.SHARED), lock -> required).block(LIMIT))
        .withMessageContaining("only shares a");
  }

  @Test
  void aNestedSharerWithoutReentrancyStandsBehindAWriterThatWaits() {
    Mono<String> nested =
        plain.withLock(
            "a",
            in(LockMode.SHARED),
            outer ->
                Mono.when(
                        plain.acquire("a", ALONE.waitAtMost(LIMIT)).timeout(Duration.ofSeconds(1)),
                        plain.withLock("a", in(LockMode.SHARED), inner -> Mono.just("inner")))
                    .thenReturn("both")
                    .onErrorReturn("given up"));

    assertThat(nested.block(LIMIT)).isEqualTo("given up");
  }

  @Test
  void nestedScopeCannotWeighMoreThanTheOuterOne() {
    LockOptions two = ALONE.permits(5).weight(2);

    assertThat(
            locker
                .withLock(
                    "a",
                    two,
                    outer ->
                        locker.withLock("a", two.weight(1), inner -> Mono.just(inner.weight())))
                .block(LIMIT))
        .isEqualTo(2);
    assertThat(nested(ALONE, two).block(LIMIT)).isEqualTo(LockMode.EXCLUSIVE);
    assertThatThrownBy(() -> nested(two, two.weight(3)).block(LIMIT))
        .isInstanceOf(IllegalStateException.class)
        .hasMessageContaining("weight(3)");
  }
}
