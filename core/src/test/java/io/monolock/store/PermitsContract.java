// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

import static io.monolock.store.LockStoreContract.A;
import static io.monolock.store.LockStoreContract.AB;
import static io.monolock.store.LockStoreContract.ALICE;
import static io.monolock.store.LockStoreContract.ALICE_TOO;
import static io.monolock.store.LockStoreContract.B;
import static io.monolock.store.LockStoreContract.BOB;
import static io.monolock.store.LockStoreContract.LONG;
import static io.monolock.store.LockStoreContract.LONGER;
import static io.monolock.store.LockStoreContract.SHORT;
import static io.monolock.store.LockStoreContract.completed;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.store.Grant.Busy;
import io.monolock.store.Grant.Granted;
import io.monolock.store.LockStoreContract.CompletedTransfer;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/**
 * The tests for a {@link LockStore} that supports permits and fencing tokens for readers, in
 * addition to {@link SharingContract}. A quorum cannot count holders, so these apply only to a
 * single store.
 */
public interface PermitsContract {

  /** The key of {@link LockStoreContract#A}. */
  String KEY = A.asList().get(0);

  /**
   * Returns the store under test.
   *
   * @return the same store throughout a test, which is empty when the test starts
   */
  LockStore store();

  private LockStore permits(int limit) {
    return store().in(new Mode(limit, false));
  }

  private LockStore shared() {
    return permits(Mode.UNLIMITED);
  }

  private static <T> T result(Mono<T> call) {
    return call.single().block(Duration.ofSeconds(20));
  }

  private static Grant acquire(LockStore store, LockKeys keys, String token, Duration ttl) {
    return result(store.acquire(new AcquireRequest(keys, token, "", ttl, false)));
  }

  private static long acquireFenced(LockStore store, String token, Duration ttl) {
    Granted granted = (Granted) result(store.acquire(new AcquireRequest(A, token, "", ttl, true)));
    return granted.fencingToken().orElseThrow();
  }

  private static boolean release(LockStore store, LockKeys keys, String token) {
    return result(store.release(new ReleaseRequest(keys, token, Duration.ZERO)));
  }

  private List<Holder> holders() {
    return result(store().holders(KEY).collectList());
  }

  private static Granted fresh() {
    return new Granted(true, OptionalLong.empty());
  }

  private static Granted reentered() {
    return new Granted(false, OptionalLong.empty());
  }

  private static void assertAbout(Duration expected, Duration actual) {
    assertThat(actual).isBetween(expected.minusSeconds(20), expected);
  }

  private static void assertBusy(Duration expected, boolean shared, Grant grant) {
    assertThat(grant).isInstanceOf(Busy.class);
    assertAbout(expected, ((Busy) grant).remaining().orElseThrow());
    assertThat(((Busy) grant).shared()).isEqualTo(shared);
  }

  // permits

  @Test
  default void holderCountDoesNotExceedPermits() {
    List<Grant> grants =
        Flux.range(10, 64)
            .flatMap(
                i ->
                    permits(5)
                        .acquire(
                            new AcquireRequest(AB, "Crowd-Crowd-Crowd-Cr" + i, "", LONG, false))
                        .subscribeOn(Schedulers.boundedElastic()))
            .collectList()
            .block(Duration.ofSeconds(20));
    assertThat(grants).hasSize(64);
    assertThat(grants).filteredOn(Granted.class::isInstance).hasSize(5);
    assertThat(holders()).hasSize(5);
  }

  @Test
  default void releasedPermitIsGrantedAgain() {
    acquire(permits(2), A, ALICE, LONG);
    acquire(permits(2), A, ALICE_TOO, LONG);
    assertThat(acquire(permits(2), A, BOB, LONG)).isInstanceOf(Busy.class);
    assertThat(release(permits(2), A, ALICE)).isTrue();
    assertThat(acquire(permits(2), A, BOB, LONG)).isEqualTo(fresh());
  }

  @Test
  default void expiredPermitIsGrantedAgain() {
    acquire(permits(2), A, ALICE, LONG);
    acquire(permits(2), A, ALICE_TOO, SHORT);
    await().untilAsserted(() -> assertThat(acquire(permits(2), A, BOB, LONG)).isEqualTo(fresh()));
    assertThat(result(permits(2).extend(new ExtendRequest(A, ALICE_TOO, LONG)))).isFalse();
  }

  @Test
  default void busyReportsTimeUntilFirstPermitExpires() {
    acquire(permits(2), A, ALICE, LONGER);
    acquire(permits(2), A, ALICE_TOO, LONG);
    assertBusy(LONG, true, acquire(permits(2), A, BOB, LONGER));
  }

  @Test
  default void busyReportsWhetherKeyIsShared() {
    acquire(shared(), A, ALICE, LONG);
    assertBusy(LONG, true, acquire(store(), A, BOB, LONG));
    acquire(store(), B, ALICE_TOO, LONGER);
    assertBusy(LONGER, false, acquire(store(), B, BOB, LONG));
    assertBusy(LONGER, false, acquire(permits(3), B, BOB, LONG));
    assertBusy(LONGER, true, acquire(store(), AB, BOB, LONG));
  }

  @Test
  default void permitHolderReentersAtLimit() {
    acquire(permits(2), A, ALICE, LONG);
    acquire(permits(2), A, ALICE_TOO, LONG);
    assertThat(acquire(permits(2), A, ALICE, LONGER)).isEqualTo(reentered());
    assertThat(holders()).hasSize(2);
  }

  @Test
  default void eachCallerAppliesItsOwnLimit() {
    acquire(permits(2), A, ALICE, LONG);
    acquire(permits(2), A, ALICE_TOO, LONG);
    assertThat(acquire(permits(2), A, BOB, LONG)).isInstanceOf(Busy.class);
    assertThat(acquire(permits(3), A, BOB, LONG)).isEqualTo(fresh());
  }

  @Test
  default void readerCountsTowardPermitLimit() {
    acquire(shared(), A, ALICE, LONG);
    acquire(permits(2), A, ALICE_TOO, LONG);
    assertThat(acquire(permits(2), A, BOB, LONG)).isInstanceOf(Busy.class);
    assertThat(acquire(shared(), A, BOB, LONG)).isEqualTo(fresh());
  }

  @Test
  default void permitAndExclusiveLockExcludeEachOther() {
    acquire(permits(2), A, ALICE, LONG);
    assertThat(acquire(store(), A, BOB, LONG)).isInstanceOf(Busy.class);
    release(permits(2), A, ALICE);
    acquire(store(), A, BOB, LONG);
    assertThat(acquire(permits(2), A, ALICE, LONG)).isInstanceOf(Busy.class);
  }

  @Test
  default void multiKeyPermitIsAllOrNothing() {
    acquire(permits(2), B, ALICE, LONG);
    acquire(permits(2), B, ALICE_TOO, LONG);
    assertThat(acquire(permits(2), AB, BOB, LONG)).isInstanceOf(Busy.class);
    assertThat(holders()).isEmpty();
  }

  @Test
  default void permitKeptByReleaseCountsTowardLimit() {
    acquire(permits(2), A, ALICE, LONGER);
    acquire(permits(2), A, ALICE_TOO, LONGER);
    assertThat(result(permits(2).release(new ReleaseRequest(A, ALICE, LONG)))).isTrue();
    assertBusy(LONG, true, acquire(permits(2), A, BOB, LONG));
  }

  @Test
  default void transferMovesExactlyOnePermit() {
    acquire(permits(2), A, ALICE, LONG);
    acquire(permits(2), A, ALICE_TOO, LONGER);
    CompletedTransfer transfer =
        completed(permits(2).transfer(ALICE, new AcquireRequest(A, BOB, "Bob's", LONG, false)));
    assertThat(transfer).isEqualTo(new CompletedTransfer(true, fresh()));
    assertThat(holders().stream().map(Holder::metadata))
        .containsExactly(Optional.of(""), Optional.of("Bob's"));
    assertThat(result(permits(2).remaining(A, ALICE))).isZero();
    assertAbout(LONG, result(permits(2).remaining(A, BOB)));

    assertThat(
            completed(permits(2).transfer(ALICE, new AcquireRequest(A, BOB, "Bob's", LONG, false))))
        .isEqualTo(new CompletedTransfer(false, reentered()));
    assertThat(holders()).hasSize(2);
  }

  @Test
  default void transferToPermitHolderDoesNotShortenItsTtl() {
    acquire(permits(2), A, ALICE, LONG);
    acquire(permits(2), A, BOB, LONGER);
    assertThat(
            completed(permits(2).transfer(ALICE, new AcquireRequest(A, BOB, "", SHORT, false)))
                .released())
        .isTrue();
    assertAbout(LONGER, result(permits(2).remaining(A, BOB)));
  }

  @Test
  default void transferOnlyReleasesIfOtherHoldersFillLimit() {
    acquire(permits(3), A, ALICE, LONG);
    acquire(permits(3), A, ALICE_TOO, LONG);
    acquire(permits(3), A, "Carol_Carol_Carol_Caro", LONG);
    CompletedTransfer transfer =
        completed(permits(2).transfer(ALICE, new AcquireRequest(A, BOB, "", LONG, false)));
    assertThat(transfer.released()).isTrue();
    assertBusy(LONG, true, transfer.grant());
    assertThat(result(permits(2).remaining(A, BOB))).isZero();
    assertThat(holders()).hasSize(2);
  }

  @Test
  default void transferOfLostPermitActsAsAcquisition() {
    assertThat(completed(permits(2).transfer(ALICE, new AcquireRequest(A, BOB, "", LONG, false))))
        .isEqualTo(new CompletedTransfer(false, fresh()));
    acquire(permits(2), A, ALICE_TOO, LONG);
    CompletedTransfer refused =
        completed(
            permits(2)
                .transfer(ALICE, new AcquireRequest(A, "Carol_Carol_Carol_Caro", "", LONG, false)));
    assertThat(refused.released()).isFalse();
    assertThat(refused.grant()).isInstanceOf(Busy.class);
  }

  // holders

  @Test
  default void holdersAreListedByDescendingTtl() {
    assertThat(holders()).isEmpty();
    result(shared().acquire(new AcquireRequest(A, ALICE, "", LONG, false)));
    result(permits(9).acquire(new AcquireRequest(A, BOB, "Bob's", LONGER, false)));
    List<Holder> holders = holders();
    assertThat(holders.stream().map(Holder::metadata))
        .containsExactly(Optional.of("Bob's"), Optional.of(""));
    assertAbout(LONGER, holders.get(0).remaining().orElseThrow());
    assertAbout(LONG, holders.get(1).remaining().orElseThrow());
    assertThat(holders).allMatch(Holder::isLock);
    assertThat(holders.toString()).doesNotContain(ALICE).doesNotContain(BOB);
    assertThat(result(store().inspect(KEY)).metadata()).contains("Bob's");
  }

  @Test
  default void holdersListsExclusiveHolder() {
    result(store().acquire(new AcquireRequest(A, ALICE, "Alice's", LONG, false)));
    assertThat(holders().stream().map(Holder::metadata)).containsExactly(Optional.of("Alice's"));
  }

  @Test
  default void sharedReentryOverwritesOnlyOwnMetadata() {
    result(shared().acquire(new AcquireRequest(A, ALICE, "first", LONG, false)));
    result(shared().acquire(new AcquireRequest(A, BOB, "Bob's", LONGER, false)));
    result(shared().acquire(new AcquireRequest(A, ALICE, "second", LONG, false)));
    assertThat(holders().stream().map(Holder::metadata))
        .containsExactly(Optional.of("Bob's"), Optional.of("second"));
    result(shared().acquire(new AcquireRequest(A, ALICE, "", LONG, false)));
    assertThat(holders().stream().map(Holder::metadata))
        .containsExactly(Optional.of("Bob's"), Optional.of(""));
  }

  // fencing tokens of readers

  @Test
  default void concurrentReadersShareFencingTokenBetweenThoseOfWriters() {
    long before = acquireFenced(store(), BOB, LONG);
    release(store(), A, BOB);

    long fencingToken = acquireFenced(shared(), ALICE, LONG);
    assertThat(fencingToken).isGreaterThan(before);
    assertThat(acquireFenced(shared(), ALICE_TOO, LONG)).isEqualTo(fencingToken);
    assertThat(acquireFenced(shared(), ALICE, LONG)).isEqualTo(fencingToken);
    release(shared(), A, ALICE);
    assertThat(acquireFenced(shared(), BOB, LONG)).isEqualTo(fencingToken);
    release(shared(), A, ALICE_TOO);
    release(shared(), A, BOB);

    assertThat(acquireFenced(store(), BOB, LONG)).isGreaterThan(fencingToken);
  }

  @Test
  default void newGroupOfReadersGetsHigherFencingToken() {
    long first = acquireFenced(shared(), ALICE, SHORT);
    await().untilAsserted(() -> assertThat(holders()).isEmpty());
    long second = acquireFenced(shared(), ALICE, LONG);
    assertThat(second).isGreaterThan(first);
    result(store().forceRelease(KEY));
    assertThat(acquireFenced(shared(), BOB, LONG)).isGreaterThan(second);
  }

  @Test
  default void unfencedGroupOfReadersGetsFencingTokenOnDemand() {
    long before = acquireFenced(store(), BOB, LONG);
    release(store(), A, BOB);
    acquire(shared(), A, ALICE, LONG);
    long fencingToken = acquireFenced(shared(), ALICE_TOO, LONG);
    assertThat(fencingToken).isGreaterThan(before);
    assertThat(acquireFenced(shared(), ALICE, LONG)).isEqualTo(fencingToken);
  }
}
