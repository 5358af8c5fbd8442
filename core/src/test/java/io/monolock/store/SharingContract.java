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
import static io.monolock.store.LockStoreContract.SHORTEST;
import static io.monolock.store.LockStoreContract.completed;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;

import io.monolock.store.Grant.Busy;
import io.monolock.store.Grant.Granted;
import io.monolock.store.LockStoreContract.CompletedTransfer;
import io.monolock.store.StoreProblem.Reason;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/**
 * The tests for a {@link LockStore} that supports shared locks, in addition to {@link
 * LockStoreContract}. A store's test class inherits them by implementing this interface.
 */
public interface SharingContract {

  /**
   * Returns the store under test.
   *
   * @return the same store throughout a test, which is empty when the test starts
   */
  LockStore store();

  private LockStore shared() {
    return store().in(new Mode(Mode.UNLIMITED, false));
  }

  private static <T> T result(Mono<T> call) {
    return call.single().block(Duration.ofSeconds(20));
  }

  private static Grant acquire(LockStore store, LockKeys keys, String token, Duration ttl) {
    return result(store.acquire(new AcquireRequest(keys, token, "", ttl, false)));
  }

  private Grant acquireShared(LockKeys keys, String token, Duration ttl) {
    return acquire(shared(), keys, token, ttl);
  }

  private boolean release(LockKeys keys, String token) {
    return result(shared().release(new ReleaseRequest(keys, token, Duration.ZERO)));
  }

  private boolean extend(LockKeys keys, String token, Duration ttl) {
    return result(shared().extend(new ExtendRequest(keys, token, ttl)));
  }

  private Duration remaining(LockKeys keys, String token) {
    return result(shared().remaining(keys, token));
  }

  private boolean isFree(LockKeys key) {
    return store().inspect(key.asList().get(0)).blockOptional(Duration.ofSeconds(20)).isEmpty();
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

  private static void assertBusy(Duration expected, Grant grant) {
    assertThat(grant).isInstanceOf(Busy.class);
    assertAbout(expected, ((Busy) grant).remaining().orElseThrow());
  }

  private void assertMisuse(Mono<?> call) {
    assertThatExceptionOfType(StoreFailure.class)
        .isThrownBy(() -> result(call))
        .satisfies(
            failure -> assertThat(failure.reason()).isEqualTo(Reason.MISUSE),
            failure -> assertThat(failure.isTransient()).isFalse());
  }

  // exclusion

  @Test
  default void multipleReadersShareKey() {
    assertThat(acquireShared(A, ALICE, LONG)).isEqualTo(fresh());
    assertThat(acquireShared(A, ALICE_TOO, LONG)).isEqualTo(fresh());
    assertThat(acquireShared(A, BOB, LONGER)).isEqualTo(fresh());
    assertAbout(LONG, remaining(A, ALICE));
    assertAbout(LONGER, remaining(A, BOB));
  }

  @Test
  default void allConcurrentReadersAreGranted() {
    List<Grant> grants =
        Flux.range(10, 16)
            .flatMap(
                i ->
                    shared()
                        .acquire(
                            new AcquireRequest(AB, "Crowd-Crowd-Crowd-Cr" + i, "", LONG, false))
                        .subscribeOn(Schedulers.boundedElastic()))
            .collectList()
            .block(Duration.ofSeconds(20));
    assertThat(grants).hasSize(16).containsOnly(fresh());
  }

  @Test
  default void readersExcludeWriter() {
    acquireShared(A, ALICE, LONG);
    acquireShared(A, ALICE_TOO, LONGER);
    assertBusy(LONGER, acquire(store(), A, BOB, LONG));
    assertThat(acquire(store(), AB, BOB, LONG)).isInstanceOf(Busy.class);
    assertThat(isFree(B)).isTrue();

    assertThat(release(A, ALICE_TOO)).isTrue();
    assertBusy(LONG, acquire(store(), A, BOB, LONG));
    assertThat(release(A, ALICE)).isTrue();
    assertThat(acquire(store(), A, BOB, LONG)).isEqualTo(fresh());
  }

  @Test
  default void writerExcludesReaders() {
    acquire(store(), A, ALICE, LONGER);
    assertBusy(LONGER, acquireShared(A, BOB, LONG));
    assertThat(acquireShared(AB, BOB, LONG)).isInstanceOf(Busy.class);
    assertThat(isFree(B)).isTrue();

    result(store().release(new ReleaseRequest(A, ALICE, Duration.ZERO)));
    assertThat(acquireShared(A, BOB, LONG)).isEqualTo(fresh());
  }

  @Test
  default void multiKeyReaderExcludesWritersOnEachKey() {
    acquireShared(AB, ALICE, LONG);
    assertThat(acquireShared(B, BOB, LONGER)).isEqualTo(fresh());
    assertThat(acquire(store(), A, ALICE_TOO, LONG)).isInstanceOf(Busy.class);
    assertThat(acquire(store(), B, ALICE_TOO, LONG)).isInstanceOf(Busy.class);
    assertThat(release(AB, ALICE)).isTrue();
    assertThat(acquire(store(), A, ALICE_TOO, LONG)).isEqualTo(fresh());
    assertThat(acquire(store(), B, ALICE_TOO, LONG)).isInstanceOf(Busy.class);
  }

  @Test
  default void multiKeyReadLockIsAllOrNothing() {
    acquire(store(), B, BOB, LONG);
    assertThat(acquireShared(AB, ALICE, LONG)).isInstanceOf(Busy.class);
    assertThat(isFree(A)).isTrue();
  }

  @Test
  default void upgradeToExclusiveFailsAsMisuse() {
    acquireShared(A, ALICE, LONG);
    assertMisuse(store().acquire(new AcquireRequest(A, ALICE, "", LONG, false)));
    assertMisuse(store().acquire(new AcquireRequest(AB, ALICE, "", LONG, false)));
    acquireShared(A, BOB, LONG);
    assertMisuse(store().acquire(new AcquireRequest(A, ALICE, "", LONG, false)));

    assertAbout(LONG, remaining(A, ALICE));
    assertAbout(LONG, remaining(A, BOB));
    assertThat(isFree(B)).isTrue();
  }

  @Test
  default void downgradeToSharedFailsAsMisuse() {
    acquire(store(), A, ALICE, LONG);
    assertMisuse(shared().acquire(new AcquireRequest(A, ALICE, "", LONGER, false)));
    assertMisuse(shared().acquire(new AcquireRequest(AB, ALICE, "", LONGER, false)));

    assertAbout(LONG, result(store().remaining(A, ALICE)));
    assertThat(isFree(B)).isTrue();
  }

  @Test
  default void operationsInOtherModeDoNotAffectLock() {
    acquireShared(A, ALICE, LONG);
    acquire(store(), B, ALICE, LONG);
    assertThat(result(store().extend(new ExtendRequest(A, ALICE, LONGER)))).isFalse();
    assertThat(result(store().release(new ReleaseRequest(A, ALICE, Duration.ZERO)))).isFalse();
    assertThat(result(store().remaining(A, ALICE))).isZero();
    assertThat(extend(B, ALICE, LONGER)).isFalse();
    assertThat(release(B, ALICE)).isFalse();
    assertThat(remaining(B, ALICE)).isZero();
    assertThat(extend(AB, ALICE, LONGER)).isFalse();

    assertAbout(LONG, remaining(A, ALICE));
    assertAbout(LONG, result(store().remaining(B, ALICE)));
  }

  // independent leases of readers

  @Test
  default void readerReentersWithoutShorteningTtl() {
    acquireShared(A, ALICE, LONGER);
    assertThat(acquireShared(A, ALICE, LONG)).isEqualTo(reentered());
    assertAbout(LONGER, remaining(A, ALICE));
    assertThat(release(A, ALICE)).isTrue();
    assertThat(isFree(A)).isTrue();
  }

  @Test
  default void readerCanAcquireAdditionalKeys() {
    acquireShared(A, ALICE, LONGER);
    assertThat(acquireShared(AB, ALICE, LONG)).isEqualTo(reentered());
    assertAbout(LONGER, remaining(A, ALICE));
    assertAbout(LONG, remaining(B, ALICE));
  }

  @Test
  default void secondReleaseOfReaderReturnsFalse() {
    acquireShared(A, ALICE, LONG);
    acquireShared(A, BOB, LONG);
    assertThat(release(A, ALICE)).isTrue();
    assertThat(release(A, ALICE)).isFalse();
    assertAbout(LONG, remaining(A, BOB));
  }

  @Test
  default void releaseChangesNothingUnlessEveryKeyIsShared() {
    acquireShared(A, ALICE, LONG);
    acquireShared(B, BOB, LONG);
    assertThat(release(AB, ALICE)).isFalse();
    assertThat(extend(AB, ALICE, LONGER)).isFalse();
    assertAbout(LONG, remaining(A, ALICE));
    assertThat(remaining(AB, ALICE)).isZero();
  }

  @Test
  default void extendAffectsOnlyCallingReader() {
    acquireShared(AB, ALICE, LONG);
    acquireShared(AB, BOB, LONG);
    assertThat(extend(AB, ALICE, LONGER)).isTrue();
    assertAbout(LONGER, remaining(AB, ALICE));
    assertAbout(LONG, remaining(AB, BOB));
    assertThat(extend(AB, ALICE, LONG)).isTrue();
    assertAbout(LONGER, remaining(AB, ALICE));
    assertBusy(LONGER, acquire(store(), A, ALICE_TOO, LONG));
  }

  @Test
  default void extendNeitherAddsNorRevivesReader() {
    assertThat(extend(A, ALICE, LONG)).isFalse();
    acquireShared(A, BOB, LONG);
    assertThat(extend(A, ALICE, LONG)).isFalse();
    assertThat(acquireShared(A, ALICE, SHORTEST)).isInstanceOf(Granted.class);
    await().untilAsserted(() -> assertThat(remaining(A, ALICE)).isZero());
    assertThat(extend(A, ALICE, LONG)).isFalse();
    assertThat(release(A, ALICE)).isFalse();
    assertAbout(LONG, remaining(A, BOB));
  }

  @Test
  default void expiredReaderIsGrantedAsFresh() {
    acquireShared(A, BOB, LONG);
    assertThat(acquireShared(A, ALICE, SHORTEST)).isInstanceOf(Granted.class);
    await().untilAsserted(() -> assertThat(remaining(A, ALICE)).isZero());
    assertThat(acquireShared(A, ALICE, LONG)).isEqualTo(fresh());
  }

  @Test
  default void keyTtlFollowsLastRemainingReader() {
    acquireShared(A, ALICE, LONGER);
    acquireShared(A, BOB, LONG);
    assertThat(release(A, ALICE)).isTrue();
    assertBusy(LONG, acquire(store(), A, ALICE_TOO, LONG));
  }

  @Test
  default void keysAreFreeAfterAllReadersExpire() {
    acquireShared(AB, BOB, LONG);
    assertThat(acquireShared(AB, ALICE, SHORTEST)).isInstanceOf(Granted.class);
    assertThat(result(shared().release(new ReleaseRequest(AB, BOB, SHORT)))).isTrue();
    await().untilAsserted(() -> assertThat(remaining(AB, ALICE)).isZero());
    await().untilAsserted(() -> assertThat(acquire(store(), AB, ALICE, LONG)).isEqualTo(fresh()));
    assertThat(remaining(A, BOB)).isZero();
  }

  @Test
  default void releaseWithKeepForSetsTtlOfReader() {
    acquireShared(A, ALICE, LONGER);
    assertThat(result(shared().release(new ReleaseRequest(A, ALICE, LONG)))).isTrue();
    assertAbout(LONG, remaining(A, ALICE));
    assertBusy(LONG, acquire(store(), A, BOB, LONG));
    assertThat(result(shared().release(new ReleaseRequest(A, ALICE, LONGER)))).isTrue();
    assertBusy(LONGER, acquire(store(), A, BOB, LONG));
  }

  @Test
  default void transferBetweenReadersIsGranted() {
    acquireShared(A, ALICE, LONG);
    CompletedTransfer transfer =
        completed(shared().transfer(ALICE, new AcquireRequest(A, BOB, "", LONGER, false)));
    assertThat(transfer).isEqualTo(new CompletedTransfer(true, fresh()));
    assertThat(remaining(A, ALICE)).isZero();
    assertAbout(LONGER, remaining(A, BOB));
  }

  // inspection and administration

  @Test
  default void inspectShowsReaderButNotToken() {
    result(shared().acquire(new AcquireRequest(A, ALICE, "Alice", LONG, false)));
    Holder holder = result(store().inspect(A.asList().get(0)));
    assertThat(holder.key()).isEqualTo(A.asList().get(0));
    assertThat(holder.metadata()).contains("Alice");
    assertThat(holder.isLock()).isTrue();
    assertAbout(LONG, holder.remaining().orElseThrow());
    assertThat(holder.toString()).doesNotContain(ALICE);
  }

  @Test
  default void forceReleaseRemovesAllReaders() {
    acquireShared(AB, ALICE, LONG);
    acquireShared(A, BOB, LONG);
    assertThat(result(store().forceRelease(A.asList().get(0)))).isTrue();
    assertThat(isFree(A)).isTrue();
    assertThat(extend(AB, ALICE, LONG)).isFalse();
    assertThat(extend(A, BOB, LONG)).isFalse();
    assertThat(result(store().forceRelease(A.asList().get(0)))).isFalse();

    assertThat(acquireShared(A, ALICE_TOO, LONG)).isEqualTo(fresh());
    assertThat(extend(A, BOB, LONG)).isFalse();
    assertThat(release(A, BOB)).isFalse();
    assertAbout(LONG, remaining(A, ALICE_TOO));
  }

  // general properties

  @Test
  default void exclusiveViewIsEquivalentToStore() {
    acquire(store().in(Mode.EXCLUSIVE), A, ALICE, LONG);
    acquire(shared().in(Mode.EXCLUSIVE), B, ALICE, LONG);
    assertAbout(LONG, result(store().remaining(AB, ALICE)));
  }

  @Test
  default void sharedViewDoesNothingBeforeSubscription() {
    Mono<Grant> later = shared().acquire(new AcquireRequest(A, ALICE, "", LONG, false));
    assertThat(isFree(A)).isTrue();
    assertThat(result(later)).isEqualTo(fresh());
    assertThat(result(later)).isEqualTo(reentered());
    shared().release(new ReleaseRequest(A, ALICE, Duration.ZERO));
    shared().extend(new ExtendRequest(A, ALICE, LONGER));
    assertAbout(LONG, remaining(A, ALICE));
  }

  @Test
  default void everyCallOfSharedViewFailsAfterClose() {
    LockStore shared = shared();
    acquire(shared, A, ALICE, LONG);
    store().close().block(Duration.ofSeconds(20));
    List<Mono<?>> calls =
        List.of(
            shared.acquire(new AcquireRequest(A, ALICE, "", LONG, false)),
            shared.extend(new ExtendRequest(A, ALICE, LONG)),
            shared.release(new ReleaseRequest(A, ALICE, Duration.ZERO)),
            shared.remaining(A, ALICE),
            shared.transfer(ALICE, new AcquireRequest(A, BOB, "", LONG, false)),
            store().holders(A.asList().get(0)).collectList());
    for (Mono<?> call : calls) {
      assertThatExceptionOfType(StoreFailure.class)
          .isThrownBy(() -> result(call))
          .satisfies(failure -> assertThat(failure.reason()).isEqualTo(Reason.UNAVAILABLE));
    }
  }
}
