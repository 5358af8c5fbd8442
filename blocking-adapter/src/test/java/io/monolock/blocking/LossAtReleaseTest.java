// SPDX-License-Identifier: Apache-2.0
package io.monolock.blocking;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.LockLostException;
import io.monolock.ReactiveLocker;
import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.store.LockStore;
import java.io.IOException;
import java.util.List;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;

/** A call whose release finds a key gone does not report success. */
class LossAtReleaseTest extends BlockingInVirtualTime {

  /** Deletes a key without advancing time, so that no refresh notices. */
  private Boolean delete(String key) {
    return store.forceRelease(key).block();
  }

  private static void assertTaken(ThrowingCallable call) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(
            LockLostException.class,
            loss -> assertThat(loss.reason()).isEqualTo(LockLostException.Reason.TAKEN));
  }

  @Test
  void withLockThrowsLoss() {
    assertTaken(() -> blocking.withLock("a", lock -> delete("a")));
  }

  @Test
  void tryWithLockThrowsLoss() {
    assertTaken(() -> blocking.tryWithLock("a", lock -> delete("a")));
  }

  @Test
  void closeOfHandleThrowsLoss() {
    BlockingLock lock = blocking.acquire("a");
    delete("a");

    assertTaken(lock::close);
  }

  @Test
  void nestedCallThrowsLossOfItsOwnKey() {
    try (BlockingLock outer = reentrant.acquire("outer")) {
      assertTaken(() -> reentrant.withLock("a", lock -> delete("a")));
      assertThat(outer.isValid()).isTrue();
    }
  }

  @Test
  void partlyReenteredCallThrowsLossOfItsOwnKey() {
    reentrant.withLock(
        "a",
        outer -> {
          assertTaken(
              () -> reentrant.withLock(List.of("a", "b"), locker.defaults(), lock -> delete("b")));
          return null;
        });
  }

  @Test
  void lossIsSuppressedByFailureOfBody() {
    IOException failure = new IOException();

    assertThatThrownBy(
            () ->
                blocking.withLock(
                    "a",
                    lock -> {
                      delete("a");
                      throw failure;
                    }))
        .isSameAs(failure);
    assertThat(failure.getSuppressed()).singleElement().isInstanceOf(LockLostException.class);
  }

  @Test
  void thrownLossKeepsHintAboutKeyPrefix() {
    LockStore unprefixed =
        new DelegatingLockStore(store) {
          @Override
          public boolean sharesNamespace() {
            return true;
          }
        };
    BlockingLocker view =
        BlockingLocker.of(ReactiveLocker.builder(unprefixed).timer(time).publishOn(time).build());

    assertThatThrownBy(() -> view.withLock("a", lock -> delete("a")))
        .isInstanceOf(LockLostException.class)
        .hasMessageContaining("keyPrefix");
  }
}
