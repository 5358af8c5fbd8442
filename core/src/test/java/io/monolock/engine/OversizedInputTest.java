// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.monolock.ReactiveLocker;
import io.monolock.store.Allocation;
import io.monolock.store.InVirtualTime;
import java.util.List;
import java.util.stream.IntStream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;

/** Oversized input is rejected before it is encoded or copied. */
class OversizedInputTest extends InVirtualTime {

  private static final String TEXT = "é".repeat(2_000_000);

  private final ReactiveLocker locker = otherLocker();

  private static void assertRejectedCheaply(ThrowingCallable call, String message) {
    long bytes =
        Allocation.of(
            () ->
                assertThatIllegalArgumentException()
                    .isThrownBy(call)
                    .withMessageContaining(message));
    assertThat(bytes).isLessThan(500_000);
  }

  @Test
  void longMetadataIsNotEncoded() {
    assertRejectedCheaply(() -> locker.defaults().metadata(TEXT), "was 4,000,000");
  }

  @Test
  void longPrefixIsNotSentAsPattern() {
    assertRejectedCheaply(() -> locker.list(TEXT), "has 2,000,000 characters");
  }

  @Test
  void manyKeysAreNotSorted() {
    List<String> keys = IntStream.range(0, 100_000).mapToObj(Integer::toString).toList();

    assertRejectedCheaply(() -> locker.acquire(keys, locker.defaults()), "but got 100000");
  }
}
