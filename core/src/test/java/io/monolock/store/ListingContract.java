// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

import static io.monolock.store.LockStoreContract.ALICE;
import static io.monolock.store.LockStoreContract.ALICE_TOO;
import static io.monolock.store.LockStoreContract.BOB;
import static io.monolock.store.LockStoreContract.LONG;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * The tests of {@link LockStore#list}, for a store without a key prefix that supports all modes.
 */
public interface ListingContract {

  /** Returns the store under test, which is empty at the start of each test. */
  LockStore store();

  /** Returns false for a store that lists no metadata because it has application data too. */
  default boolean listsMetadata() {
    return true;
  }

  private List<LockInfo> list(String prefix) {
    return store().list(prefix).collectList().block(LONG);
  }

  private void lock(String key) {
    store().acquire(new AcquireRequest(LockKeys.of(key), ALICE, "writer", LONG, true)).block(LONG);
  }

  @Test
  default void listingDescribesLocksWithoutTokensOrAuxiliaryKeys() {
    LockKeys pool = LockKeys.of("lock:pool");
    LockStore permits = store().in(new Mode(2, false));
    lock("lock:order");
    permits
        .acquire(new AcquireRequest(pool, ALICE, "first", LONG.multipliedBy(2), false))
        .block(LONG);
    permits.acquire(new AcquireRequest(pool, ALICE_TOO, "second", LONG, false)).block(LONG);
    permits
        .acquire(new AcquireRequest(pool, BOB, "", LONG, false).withTurn(new Turn(LONG, false)))
        .block(LONG);

    List<LockInfo> locks = list("lock:");

    assertThat(
            locks.stream()
                .map(
                    lock ->
                        String.format(
                            Locale.ROOT,
                            "%s %s %s %d",
                            lock.key(),
                            lock.mode(),
                            lock.holders().stream()
                                .map(holder -> holder.metadata().orElse("?"))
                                .toList(),
                            lock.queued().orElseThrow())))
        .containsExactlyInAnyOrder(
            "lock:order EXCLUSIVE " + (listsMetadata() ? "[writer]" : "[?]") + " 0",
            "lock:pool SHARED " + (listsMetadata() ? "[first, second]" : "[?, ?]") + " 1");
    assertThat(locks).allSatisfy(lock -> assertThat(lock.remaining().orElseThrow()).isPositive());
    assertThat(locks.toString()).doesNotContain(ALICE, ALICE_TOO, BOB);
  }

  @Test
  default void listingTreatsPrefixAsLiteralText() {
    List<String> keys =
        Stream.of("a", "*", "?", "[a]", "\\", "\u00fc", "x:fence")
            .map(text -> "lock:" + text)
            .toList();
    keys.forEach(this::lock);

    for (String key : keys) {
      assertThat(list(key)).extracting(LockInfo::key).containsExactly(key);
    }
  }

  @Test
  default void oneKeyIsDescribedAsItIsListed() {
    lock("lock:order");
    lock("lock:order:2");
    store()
        .in(new Mode(2, false))
        .acquire(new AcquireRequest(LockKeys.of("lock:pool"), BOB, "", LONG, false))
        .block();

    assertThat(list("lock:"))
        .hasSize(3)
        .allSatisfy(
            listed ->
                assertThat(store().describe(listed.key()).block(LONG))
                    .usingRecursiveComparison()
                    .ignoringFields("remaining", "holders.remaining")
                    .isEqualTo(listed));
    assertThat(store().describe("lock:o").blockOptional(LONG)).isEmpty();
  }

  @Test
  default void listingRejectsEmptyPrefix() {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> store().list(""))
        .withMessageContaining("prefix must not be empty");
  }
}
