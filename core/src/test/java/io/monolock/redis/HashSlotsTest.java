// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatNoException;

import io.monolock.redis.command.KeyNames;
import io.monolock.redis.support.HashSlots;
import io.monolock.store.LockKeys;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class HashSlotsTest {

  @Test
  void keysInDifferentSlotsAreRejectedWithSlotsAndHint() {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> HashSlots.check(LockKeys.of(List.of("foo", "bar")), key -> key, false))
        .withMessage(
            "In a cluster, all keys of a lock must be in one hash slot, but found bar in slot 5061, foo in"
                + " slot 12182; give them the same hash tag, as in {order}:1 and {order}:2");
  }

  @Test
  void keysWithSameHashTagAreAccepted() {
    assertThatNoException()
        .isThrownBy(
            () ->
                HashSlots.check(
                    LockKeys.of(List.of("{order}:1", "{order}:2", "order")), key -> key, false));
  }

  @ParameterizedTest
  @CsvSource({
    "order:42, {order:42}:fence",
    "{order}:42, {order}:42:fence",
    "a{b}c{d}, a{b}c{d}:fence",
    "x}{t}, x}{t}:fence",
    "{order:42}, {order:42}:fence"
  })
  void fenceKeyIsInTheSlotOfTheLock(String key, String fence) {
    assertThat(new KeyNames("", true).auxiliary(key, ":fence")).isEqualTo(fence);
    assertThat(HashSlots.of(fence)).isEqualTo(HashSlots.of(key));
  }

  @ParameterizedTest
  @ValueSource(strings = {"{}a", "{a", "a}b", "{}{a}"})
  void keyWithABraceButWithoutATagCannotBeFenced(String key) {
    assertThatNoException()
        .isThrownBy(() -> HashSlots.check(LockKeys.of(key), same -> same, false));
    assertThatIllegalArgumentException()
        .isThrownBy(() -> HashSlots.check(LockKeys.of(key), same -> same, true))
        .withMessageContaining("brace but no hash tag: " + key + ";");
  }

  @Test
  void keyThatIsOnlyATagHasDistinctAuxiliaryKeys() {
    List<String> keys = List.of("order:42", "{order:42}", "{order:42}{}");
    assertThatNoException()
        .isThrownBy(() -> HashSlots.check(LockKeys.of(keys), same -> same, true));
    assertThat(keys.stream().map(key -> new KeyNames("", true).auxiliary(key, ":shared")))
        .doesNotHaveDuplicates()
        .allMatch(name -> HashSlots.of(name) == HashSlots.of("order:42"));
  }
}
