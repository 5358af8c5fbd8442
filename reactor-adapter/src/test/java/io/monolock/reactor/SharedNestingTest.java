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

/** Nested scopes with read locks and permits. */
class SharedNestingTest {

  private static final Duration TIMEOUT = Duration.ofSeconds(20);
  private static final LockOptions EXCLUSIVE_OPTIONS =
      LockOptions.of(TIMEOUT).waitAtMost(Duration.ZERO);

  private final ReactiveLocker plain = ReactiveLocker.create(InMemoryLockStore.create());
  private final ReactiveLocker locker = ReentrantLocker.wrap(plain);

  @AfterEach
  void close() {
    locker.close().block(TIMEOUT);
  }

  private static LockOptions optionsFor(LockMode mode) {
    return switch (mode) {
      case EXCLUSIVE -> EXCLUSIVE_OPTIONS;
      case SHARED -> EXCLUSIVE_OPTIONS.shared(true);
      case PERMIT -> EXCLUSIVE_OPTIONS.permits(3);
    };
  }

  private Mono<LockMode> nested(LockOptions outer, LockOptions inner) {
    return locker.withLock(
        "a", outer, any -> locker.withLock("a", inner, lock -> Mono.just(lock.mode())));
  }

  @ParameterizedTest
  @EnumSource
  void exclusiveScopeCanBeReenteredInAnyMode(LockMode inner) {
    assertThat(nested(EXCLUSIVE_OPTIONS, optionsFor(inner)).block(TIMEOUT))
        .isEqualTo(LockMode.EXCLUSIVE);
  }

  @ParameterizedTest
  @EnumSource(names = "EXCLUSIVE", mode = EnumSource.Mode.EXCLUDE)
  void nonExclusiveScopeCanBeReenteredByReadersAndPermits(LockMode inner) {
    assertThat(nested(optionsFor(LockMode.SHARED), optionsFor(inner)).block(TIMEOUT))
        .isEqualTo(LockMode.SHARED);
    assertThat(nested(optionsFor(LockMode.PERMIT), optionsFor(inner)).block(TIMEOUT))
        .isEqualTo(LockMode.PERMIT);
  }

  @ParameterizedTest
  @EnumSource(names = "EXCLUSIVE", mode = EnumSource.Mode.EXCLUDE)
  void exclusiveScopeInsideNonExclusiveScopeFailsImmediately(LockMode outer) {
    assertThatIllegalStateException()
        .isThrownBy(() -> nested(optionsFor(outer), EXCLUSIVE_OPTIONS).block(TIMEOUT))
        .withMessageContaining("Cannot lock [a] exclusively");
    assertThatIllegalStateException()
        .isThrownBy(
            () ->
                locker
                    .withLock(
                        "a",
                        optionsFor(outer),
                        any -> locker.acquire(List.of("a", "b"), EXCLUSIVE_OPTIONS))
                    .block(TIMEOUT));
    assertThat(plain.inspect("b").blockOptional(TIMEOUT)).isEmpty();
  }

  @Test
  void scopeWithExclusiveAndSharedKeysReportsSharedMode() {
    Mono<LockMode> mode =
        locker.withLock(
            "a",
            EXCLUSIVE_OPTIONS,
            any ->
                locker.withLock(
                    List.of("a", "b"),
                    optionsFor(LockMode.SHARED),
                    lock -> Mono.just(lock.mode())));

    assertThat(mode.block(TIMEOUT)).isEqualTo(LockMode.SHARED);
  }

  @Test
  void requireNeedsExclusiveLockAndRequireSharedDoesNot() {
    Mono<Lock> required = CurrentLock.require("a");
    Mono<Lock> any = CurrentLock.requireShared("a");

    assertThat(locker.withLock("a", EXCLUSIVE_OPTIONS, lock -> required).block(TIMEOUT))
        .isNotNull();
    assertThat(locker.withLock("a", EXCLUSIVE_OPTIONS, lock -> any).block(TIMEOUT)).isNotNull();
    assertThat(locker.withLock("a", optionsFor(LockMode.SHARED), lock -> any).block(TIMEOUT))
        .isNotNull();
    assertThatIllegalStateException()
        .isThrownBy(
            () ->
                locker.withLock("a", optionsFor(LockMode.SHARED), lock -> required).block(TIMEOUT))
        .withMessageContaining("only shares a");
  }

  @Test
  void waitingWriterBlocksNonReentrantNestedReader() {
    LockOptions reader = optionsFor(LockMode.SHARED);
    Mono<String> innerReader = plain.tryWithLock("a", reader, inner -> Mono.just("entered"));
    Mono<Lock> writer = plain.acquire("a", EXCLUSIVE_OPTIONS.waitAtMost(TIMEOUT));

    assertThat(plain.withLock("a", reader, outer -> innerReader).block(TIMEOUT))
        .isEqualTo("entered");
    assertThat(
            plain
                .withLock(
                    "a",
                    reader,
                    outer ->
                        Mono.firstWithSignal(
                            writer.thenReturn("writer"), innerReader.defaultIfEmpty("busy")))
                .block(TIMEOUT))
        .isEqualTo("busy");
  }

  @Test
  void nestedScopeCannotExceedOuterWeight() {
    LockOptions two = EXCLUSIVE_OPTIONS.permits(5).weight(2);

    assertThat(
            locker
                .withLock(
                    "a",
                    two,
                    outer ->
                        locker.withLock("a", two.weight(1), inner -> Mono.just(inner.weight())))
                .block(TIMEOUT))
        .isEqualTo(2);
    assertThat(nested(EXCLUSIVE_OPTIONS, two).block(TIMEOUT)).isEqualTo(LockMode.EXCLUSIVE);
    assertThatThrownBy(() -> nested(two, two.weight(3)).block(TIMEOUT))
        .isInstanceOf(IllegalStateException.class)
        .hasMessageContaining("weight(3)");
  }
}
