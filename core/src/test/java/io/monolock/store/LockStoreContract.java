// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;

import io.monolock.store.Grant.Busy;
import io.monolock.store.Grant.Granted;
import io.monolock.store.StoreProblem.Reason;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;
import reactor.util.context.Context;

/**
 * The tests that every {@link LockStore} must pass. A store's test class inherits them by
 * implementing this interface and {@link #store()}.
 */
public interface LockStoreContract {

  /** The owner token of one holder. */
  String ALICE = "Alice-Alice-Alice-Alic";

  /**
   * The owner token of another holder. It differs from {@link #ALICE} only in its last character.
   */
  String ALICE_TOO = "Alice-Alice-Alice-Alix";

  /** The owner token of a third holder. */
  String BOB = "Bob_Bob_Bob_Bob_Bob_Bo";

  /** A single key. */
  LockKeys A = LockKeys.of("lock:{contract}:a");

  /** Another single key. */
  LockKeys B = LockKeys.of("lock:{contract}:b");

  /** Both keys. */
  LockKeys AB = LockKeys.of(List.of("lock:{contract}:a", "lock:{contract}:b"));

  /** A TTL that outlasts any test. */
  Duration LONG = Duration.ofSeconds(60);

  /** A TTL that is much longer than {@link #LONG}. */
  Duration LONGER = Duration.ofSeconds(600);

  /** A time that elapses during a test. On a busy machine, a single call can take longer. */
  Duration SHORT = Duration.ofMillis(60);

  /** A TTL that a store grants however long the call takes. A quorum may refuse {@link #SHORT}. */
  Duration SHORTEST = Duration.ofMillis(1);

  /**
   * Returns the store under test.
   *
   * @return the same store throughout a test, which is empty when the test starts
   */
  LockStore store();

  /** A closed store fails most calls, so each method's error path is compared. */
  @Test
  default void errorsAreNotDroppedByDownstreamOnErrorContinue() {
    store().close().block();

    PublisherMethods.assertImmuneToOnErrorContinue(
        LockStore.class,
        () -> new PublisherMethods.Subject(store(), call -> call.blockLast(LONG)),
        // These publishers need not terminate.
        "wakeUps",
        "events");
  }

  private static <T> T result(Mono<T> call) {
    return call.single().block(Duration.ofSeconds(20));
  }

  private Grant acquire(LockKeys keys, String token, Duration ttl) {
    return result(store().acquire(new AcquireRequest(keys, token, "", ttl, false)));
  }

  private long acquireFenced(LockKeys keys, String token) {
    return fencingTokenOf(result(store().acquire(new AcquireRequest(keys, token, "", LONG, true))));
  }

  private static long fencingTokenOf(Grant grant) {
    return ((Granted) grant).fencingToken().orElseThrow();
  }

  private boolean extend(LockKeys keys, String token, Duration ttl) {
    return result(store().extend(new ExtendRequest(keys, token, ttl)));
  }

  private boolean release(LockKeys keys, String token) {
    return release(keys, token, Duration.ZERO);
  }

  private boolean release(LockKeys keys, String token, Duration keepFor) {
    return result(store().release(new ReleaseRequest(keys, token, keepFor)));
  }

  private Duration remaining(LockKeys keys, String token) {
    return result(store().remaining(keys, token));
  }

  /**
   * Both results of a transfer.
   *
   * @param released whether the previous holder owned all keys
   * @param grant the result for the next holder
   */
  record CompletedTransfer(boolean released, Grant grant) {}

  /**
   * Runs a transfer to its end, as a locker does.
   *
   * @param transfer the store's call
   * @return both results
   */
  static CompletedTransfer completed(Mono<Transfer> transfer) {
    Transfer first = result(transfer);
    return new CompletedTransfer(first.released(), result(first.grant()));
  }

  private CompletedTransfer transfer(LockKeys keys, String from, String to, boolean isFenced) {
    return completed(store().transfer(from, new AcquireRequest(keys, to, "", LONG, isFenced)));
  }

  private Optional<Holder> inspect(LockKeys key) {
    return store().inspect(key.asList().get(0)).blockOptional(Duration.ofSeconds(20));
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

  private void awaitFree(LockKeys keys, String token) {
    await().untilAsserted(() -> assertThat(remaining(keys, token)).isZero());
  }

  // acquire

  @Test
  default void freeKeyIsGrantedAsFresh() {
    assertThat(acquire(A, ALICE, LONG)).isEqualTo(fresh());
    assertAbout(LONG, remaining(A, ALICE));
  }

  @Test
  default void severalFreeKeysAreGrantedTogether() {
    assertThat(acquire(AB, ALICE, LONG)).isEqualTo(fresh());
    assertAbout(LONG, remaining(A, ALICE));
    assertAbout(LONG, remaining(B, ALICE));
    assertAbout(LONG, remaining(AB, ALICE));
  }

  @Test
  default void repeatedAcquisitionReenters() {
    acquire(AB, ALICE, LONG);
    assertThat(acquire(AB, ALICE, LONG)).isEqualTo(reentered());
    assertThat(release(AB, ALICE)).isTrue();
    assertThat(inspect(A)).isEmpty();
  }

  @Test
  default void heldKeyIsBusyWithRemainingTtl() {
    acquire(A, ALICE, LONG);
    assertBusy(LONG, acquire(A, BOB, LONGER));
    assertAbout(LONG, remaining(A, ALICE));
  }

  @Test
  default void busyReportsLongestTtlOfOtherHolders() {
    acquire(A, ALICE, LONG);
    acquire(B, ALICE_TOO, LONGER);
    assertBusy(LONGER, acquire(AB, BOB, LONG));
  }

  @Test
  default void busyIgnoresTtlOfOwnKeys() {
    acquire(A, BOB, LONGER);
    acquire(B, ALICE, LONG);
    assertBusy(LONG, acquire(AB, BOB, LONG));
  }

  @Test
  default void multiKeyAcquisitionIsAllOrNothing() {
    acquire(B, ALICE, LONG);
    assertThat(acquire(AB, BOB, LONG)).isInstanceOf(Busy.class);
    assertThat(inspect(A)).isEmpty();
    assertThat(acquire(A, BOB, LONG)).isEqualTo(fresh());
  }

  @Test
  default void refusedAcquisitionLeavesOwnKeyUnchanged() {
    result(store().acquire(new AcquireRequest(A, BOB, "before", LONG, false)));
    acquire(B, ALICE, LONG);
    assertThat(result(store().acquire(new AcquireRequest(AB, BOB, "after", LONGER, true))))
        .isInstanceOf(Busy.class);
    assertAbout(LONG, remaining(A, BOB));
    assertThat(inspect(A).orElseThrow().metadata()).contains("before");
  }

  @Test
  default void overlappingKeySetsExcludeEachOther() {
    acquire(AB, ALICE, LONG);
    assertThat(acquire(A, BOB, LONG)).isInstanceOf(Busy.class);
    assertThat(acquire(B, BOB, LONG)).isInstanceOf(Busy.class);
    assertThat(release(AB, ALICE)).isTrue();
    acquire(A, BOB, LONG);
    assertThat(acquire(AB, ALICE, LONG)).isInstanceOf(Busy.class);
  }

  @Test
  default void holderCanAcquireAdditionalKeys() {
    acquire(A, ALICE, LONGER);
    assertThat(acquire(AB, ALICE, LONG)).isEqualTo(reentered());
    assertAbout(LONGER, remaining(A, ALICE));
    assertAbout(LONG, remaining(B, ALICE));
  }

  @Test
  default void reentryNeverShortensTtl() {
    acquire(A, ALICE, LONGER);
    assertThat(acquire(A, ALICE, LONG)).isEqualTo(reentered());
    assertAbout(LONGER, remaining(A, ALICE));
  }

  @Test
  default void reentryExtendsTtl() {
    acquire(A, ALICE, LONG);
    assertThat(acquire(A, ALICE, LONGER)).isEqualTo(reentered());
    assertAbout(LONGER, remaining(A, ALICE));
  }

  @Test
  default void reentryOverwritesMetadata() {
    result(store().acquire(new AcquireRequest(A, ALICE, "first", LONG, false)));
    result(store().acquire(new AcquireRequest(A, ALICE, "second", LONG, false)));
    assertThat(inspect(A).orElseThrow().metadata()).contains("second");
  }

  @Test
  default void tokensAreComparedInFull() {
    acquire(A, ALICE, LONG);
    assertThat(acquire(A, ALICE_TOO, LONG)).isInstanceOf(Busy.class);
    assertThat(extend(A, ALICE_TOO, LONG)).isFalse();
    assertThat(release(A, ALICE_TOO)).isFalse();
    assertThat(remaining(A, ALICE_TOO)).isZero();
  }

  @Test
  default void metadataIsNotTreatedAsToken() {
    result(store().acquire(new AcquireRequest(A, ALICE, BOB, LONG, false)));
    assertThat(acquire(A, BOB, LONG)).isInstanceOf(Busy.class);
    assertThat(release(A, BOB)).isFalse();
    assertThat(release(A, ALICE)).isTrue();
  }

  @Test
  default void keyIsFreeAfterTtlExpires() {
    assertThat(acquire(A, ALICE, SHORTEST)).isInstanceOf(Granted.class);
    await().untilAsserted(() -> assertThat(acquire(A, BOB, LONG)).isEqualTo(fresh()));
    assertThat(extend(A, ALICE, LONG)).isFalse();
    assertThat(release(A, ALICE)).isFalse();
    assertAbout(LONG, remaining(A, BOB));
    assertThat(release(A, BOB)).isTrue();
  }

  @Test
  default void ttlOfOneMillisecondIsSupported() {
    assertThat(acquire(A, ALICE, SHORTEST)).isEqualTo(fresh());
    awaitFree(A, ALICE);
  }

  @Test
  default void ttlOfOneYearIsSupported() {
    Duration year = Duration.ofDays(365);
    acquire(AB, ALICE, year);
    assertAbout(year, remaining(AB, ALICE));
    assertBusy(year, acquire(A, BOB, LONG));
    assertThat(extend(AB, ALICE, year)).isTrue();
    assertAbout(year, remaining(AB, ALICE));
  }

  @Test
  default void exactlyOneConcurrentAcquisitionIsGranted() {
    List<Grant> grants =
        Flux.range(10, 16)
            .flatMap(
                i ->
                    store()
                        .acquire(new AcquireRequest(AB, "Crowd-Crowd-Crowd-Cr" + i, "", LONG, true))
                        .subscribeOn(Schedulers.boundedElastic()))
            .collectList()
            .block(Duration.ofSeconds(20));
    assertThat(grants).hasSize(16);
    assertThat(grants).filteredOn(Granted.class::isInstance).hasSize(1);
  }

  // extend

  @Test
  default void extendAppliesToEveryKey() {
    acquire(AB, ALICE, LONG);
    assertThat(extend(AB, ALICE, LONGER)).isTrue();
    assertAbout(LONGER, remaining(A, ALICE));
    assertAbout(LONGER, remaining(B, ALICE));
  }

  @Test
  default void extendNeverShortens() {
    acquire(A, ALICE, LONGER);
    acquire(B, ALICE, LONG);
    assertThat(extend(AB, ALICE, LONG.dividedBy(2))).isTrue();
    assertAbout(LONGER, remaining(A, ALICE));
    assertAbout(LONG, remaining(B, ALICE));
  }

  @Test
  default void extendChangesNothingUnlessEveryKeyIsHeld() {
    acquire(A, ALICE, LONG);
    assertThat(extend(AB, ALICE, LONGER)).isFalse();
    acquire(B, BOB, LONG);
    assertThat(extend(AB, ALICE, LONGER)).isFalse();
    assertAbout(LONG, remaining(A, ALICE));
    assertAbout(LONG, remaining(B, BOB));
  }

  @Test
  default void extendDoesNotReviveFreeKey() {
    assertThat(extend(A, ALICE, LONG)).isFalse();
    assertThat(inspect(A)).isEmpty();
  }

  @Test
  default void extendKeepsMetadata() {
    result(store().acquire(new AcquireRequest(A, ALICE, "kept", LONG, false)));
    assertThat(extend(A, ALICE, LONGER)).isTrue();
    assertThat(inspect(A).orElseThrow().metadata()).contains("kept");
  }

  @Test
  default void extendAllReportsEachLockSeparately() {
    acquire(A, ALICE, LONG);
    acquire(B, BOB, LONG);
    List<ExtendRequest> extensions =
        List.of(
            new ExtendRequest(A, ALICE, LONGER, Context.empty()),
            new ExtendRequest(B, ALICE, LONGER, Context.empty()),
            new ExtendRequest(AB, BOB, LONGER, Context.empty()),
            new ExtendRequest(B, BOB, LONG.dividedBy(2), Context.empty()));

    assertThat(result(store().extendAll(extensions).collectList()))
        .containsExactlyInAnyOrder(
            new ExtendRequest.Result(0, true, null),
            new ExtendRequest.Result(1, false, null),
            new ExtendRequest.Result(2, false, null),
            new ExtendRequest.Result(3, true, null));
    assertAbout(LONGER, remaining(A, ALICE));
    assertAbout(LONG, remaining(B, BOB));
    assertThat(result(store().extendAll(List.of()).collectList())).isEmpty();
  }

  // release

  @Test
  default void releasedKeyIsFree() {
    acquire(AB, ALICE, LONG);
    assertThat(release(AB, ALICE)).isTrue();
    assertThat(inspect(A)).isEmpty();
    assertThat(acquire(AB, BOB, LONG)).isEqualTo(fresh());
  }

  @Test
  default void secondReleaseReturnsFalse() {
    acquire(A, ALICE, LONG);
    assertThat(release(A, ALICE)).isTrue();
    assertThat(release(A, ALICE)).isFalse();
  }

  @Test
  default void releaseChangesNothingUnlessEveryKeyIsHeld() {
    acquire(A, ALICE, LONG);
    assertThat(release(AB, ALICE)).isFalse();
    acquire(B, BOB, LONG);
    assertThat(release(AB, ALICE)).isFalse();
    assertThat(release(AB, ALICE, LONGER)).isFalse();
    assertAbout(LONG, remaining(A, ALICE));
    assertAbout(LONG, remaining(B, BOB));
  }

  @Test
  default void releaseWithKeepForCanShortenTtl() {
    acquire(AB, ALICE, LONGER);
    assertThat(release(AB, ALICE, LONG)).isTrue();
    assertAbout(LONG, remaining(AB, ALICE));
    assertThat(acquire(A, BOB, LONG)).isInstanceOf(Busy.class);
  }

  @Test
  default void releaseWithKeepForCanLengthenTtl() {
    acquire(AB, ALICE, LONG);
    assertThat(release(AB, ALICE, LONGER)).isTrue();
    assertAbout(LONGER, remaining(AB, ALICE));
  }

  @Test
  default void keysKeptByReleaseExpire() {
    acquire(A, ALICE, LONG);
    assertThat(release(A, ALICE, SHORT)).isTrue();
    awaitFree(A, ALICE);
    assertThat(acquire(A, BOB, LONG)).isEqualTo(fresh());
  }

  // remaining

  @Test
  default void remainingIsShortestTtlOfAllKeys() {
    acquire(A, ALICE, LONGER);
    acquire(B, ALICE, LONG);
    assertAbout(LONG, remaining(AB, ALICE));
  }

  @Test
  default void remainingIsZeroUnlessEveryKeyIsHeld() {
    assertThat(remaining(AB, ALICE)).isZero();
    acquire(A, ALICE, LONG);
    assertThat(remaining(AB, ALICE)).isZero();
    acquire(B, BOB, LONG);
    assertThat(remaining(AB, ALICE)).isZero();
  }

  // transfer

  @Test
  default void transferMovesAllKeysToNewToken() {
    result(store().acquire(new AcquireRequest(AB, ALICE, "Alice's", LONGER, false)));
    CompletedTransfer transfer =
        completed(store().transfer(ALICE, new AcquireRequest(AB, BOB, "Bob's", LONG, false)));
    assertThat(transfer).isEqualTo(new CompletedTransfer(true, fresh()));
    assertThat(remaining(A, ALICE)).isZero();
    assertAbout(LONG, remaining(AB, BOB));
    assertThat(inspect(B).orElseThrow().metadata()).contains("Bob's");
  }

  @Test
  default void repeatedTransferIsGrantedAgain() {
    acquire(AB, ALICE, LONG);
    transfer(AB, ALICE, BOB, false);
    assertThat(transfer(AB, ALICE, BOB, false))
        .isEqualTo(new CompletedTransfer(false, reentered()));
    assertAbout(LONG, remaining(AB, BOB));
  }

  @Test
  default void transferOfFreeKeysIsGranted() {
    assertThat(transfer(AB, ALICE, BOB, false)).isEqualTo(new CompletedTransfer(false, fresh()));
    assertAbout(LONG, remaining(AB, BOB));
  }

  @Test
  default void transferOfKeysHeldByOtherTokenIsBusy() {
    acquire(AB, ALICE_TOO, LONGER);
    CompletedTransfer transfer = transfer(AB, ALICE, BOB, false);
    assertThat(transfer.released()).isFalse();
    assertBusy(LONGER, transfer.grant());
    assertAbout(LONGER, remaining(AB, ALICE_TOO));
  }

  @Test
  default void transferOfPartlyHeldKeysIsBusy() {
    acquire(A, ALICE, LONG);
    CompletedTransfer transfer = transfer(AB, ALICE, BOB, true);
    assertThat(transfer.released()).isFalse();
    assertBusy(LONG, transfer.grant());
    assertAbout(LONG, remaining(A, ALICE));
    assertThat(inspect(B)).isEmpty();
  }

  // fencing tokens

  @Test
  default void unfencedGrantHasNoFencingToken() {
    assertThat(((Granted) acquire(A, ALICE, LONG)).fencingToken()).isEmpty();
  }

  @Test
  default void fencingTokenIsPositiveAndExactAsDouble() {
    assertThat(acquireFenced(A, ALICE)).isBetween(1L, 1L << 52);
  }

  @Test
  default void fencingTokenIncreasesWithEachHolder() {
    long last = 0;
    for (String token : List.of(ALICE, BOB, ALICE, ALICE, BOB)) {
      long fencingToken = acquireFenced(A, token);
      assertThat(fencingToken).isGreaterThan(last);
      last = fencingToken;
      assertThat(release(A, token)).isTrue();
    }
  }

  @Test
  default void fencingTokenIncreasesAfterExpiry() {
    // A quorum has to store the fencing token within the TTL, and a store's first call is slow.
    acquireFenced(B, ALICE_TOO);
    long first =
        fencingTokenOf(
            result(store().acquire(new AcquireRequest(A, ALICE, "", Duration.ofSeconds(3), true))));
    awaitFree(A, ALICE);
    assertThat(acquireFenced(A, BOB)).isGreaterThan(first);
    assertThat(release(A, BOB)).isTrue();
  }

  @Test
  default void fencingTokenIncreasesAcrossUnfencedHolders() {
    long first = acquireFenced(A, ALICE);
    release(A, ALICE);
    acquire(A, BOB, LONG);
    release(A, BOB);
    assertThat(acquireFenced(A, ALICE)).isGreaterThan(first);
  }

  @Test
  default void multiKeyFencingTokenExceedsThatOfEachKey() {
    long a = acquireFenced(A, ALICE);
    long b = acquireFenced(B, BOB);
    release(A, ALICE);
    release(B, BOB);
    long both = acquireFenced(AB, ALICE);
    assertThat(both).isGreaterThan(a).isGreaterThan(b);
    release(AB, ALICE);
    assertThat(acquireFenced(B, BOB)).isGreaterThan(both);
    assertThat(acquireFenced(A, BOB)).isGreaterThan(both);
  }

  @Test
  default void repeatedAcquisitionKeepsFencingToken() {
    long fencingToken = acquireFenced(AB, ALICE);
    assertThat(acquireFenced(AB, ALICE)).isEqualTo(fencingToken);
    acquire(AB, ALICE, LONG);
    assertThat(acquireFenced(AB, ALICE)).isEqualTo(fencingToken);
  }

  @Test
  default void acquiringAdditionalKeysIssuesNewFencingToken() {
    long fencingToken = acquireFenced(A, ALICE);
    long more = acquireFenced(AB, ALICE);
    assertThat(more).isGreaterThan(fencingToken);
    assertThat(acquireFenced(AB, ALICE)).isEqualTo(more);
  }

  @Test
  default void combiningSeparatelyHeldKeysIssuesNewFencingToken() {
    long a = acquireFenced(A, ALICE);
    long b = acquireFenced(B, ALICE);
    assertThat(acquireFenced(AB, ALICE)).isGreaterThan(a).isGreaterThan(b);
  }

  @Test
  default void fencedReentryOfUnfencedLockIssuesNewFencingToken() {
    long fencingToken = acquireFenced(A, ALICE);
    release(A, ALICE);
    acquire(A, BOB, LONG);
    assertThat(acquireFenced(A, BOB)).isGreaterThan(fencingToken);
  }

  @Test
  default void transferIssuesNewFencingTokenOnlyOnce() {
    long first = acquireFenced(AB, ALICE);
    long second = fencingTokenOf(transfer(AB, ALICE, BOB, true).grant());
    assertThat(second).isGreaterThan(first);
    assertThat(fencingTokenOf(transfer(AB, ALICE, BOB, true).grant())).isEqualTo(second);
    assertThat(acquireFenced(AB, BOB)).isEqualTo(second);
  }

  // inspection and administration

  @Test
  default void inspectOfFreeKeyIsEmpty() {
    assertThat(inspect(A)).isEmpty();
  }

  @Test
  default void inspectShowsMetadataAndTtlButNotToken() {
    String metadata = "node 7, \u00fcber\u2192all \ud83d\udd12";
    result(store().acquire(new AcquireRequest(A, ALICE, metadata, LONG, false)));
    Holder holder = inspect(A).orElseThrow();
    assertThat(holder.key()).isEqualTo(A.asList().get(0));
    assertThat(holder.metadata()).contains(metadata);
    assertAbout(LONG, holder.remaining().orElseThrow());
    assertThat(holder.toString()).doesNotContain(ALICE);
  }

  @Test
  default void inspectShowsEmptyMetadata() {
    acquire(A, ALICE, LONG);
    assertThat(inspect(A).orElseThrow().metadata()).contains("");
  }

  @Test
  default void forceReleaseFreesKeyRegardlessOfToken() {
    acquire(AB, ALICE, LONG);
    assertThat(result(store().forceRelease(A.asList().get(0)))).isTrue();
    assertThat(inspect(A)).isEmpty();
    assertThat(extend(AB, ALICE, LONG)).isFalse();
    assertThat(result(store().forceRelease(A.asList().get(0)))).isFalse();
    assertThat(acquire(A, BOB, LONG)).isEqualTo(fresh());
  }

  @Test
  default void fencingTokenIncreasesAfterForceRelease() {
    long fencingToken = acquireFenced(A, ALICE);
    result(store().forceRelease(A.asList().get(0)));
    assertThat(acquireFenced(A, BOB)).isGreaterThan(fencingToken);
  }

  @Test
  default void healthIfSupportedNamesTopologyAndFailsAfterClose() {
    Optional<StoreHealth> health = store().health().blockOptional(Duration.ofSeconds(20));
    health.ifPresent(
        reported -> {
          assertThat(reported.topology()).isNotBlank();
          store().close().block(Duration.ofSeconds(20));
          assertThatExceptionOfType(StoreFailure.class)
              .isThrownBy(() -> result(store().health()))
              .satisfies(failure -> assertThat(failure.isTransient()).isFalse());
        });
  }

  // general properties

  /**
   * Runs an assertion that depends on an extension having taken effect. A store that may still be
   * extending after its reply overrides this method to wait.
   *
   * @param check the assertion, which runs immediately by default
   */
  default void whenExtended(Runnable check) {
    check.run();
  }

  @Test
  default void maximumNumberOfKeysIsSupported() {
    LockKeys many =
        LockKeys.of(
            IntStream.range(0, LockKeys.MAX_KEYS).mapToObj(i -> "lock:{contract}:" + i).toList());
    assertThat(result(store().acquire(new AcquireRequest(many, ALICE, "", LONG, true))))
        .isInstanceOf(Granted.class);
    assertThat(acquire(LockKeys.of("lock:{contract}:1000"), BOB, LONG)).isInstanceOf(Busy.class);
    assertThat(extend(many, ALICE, LONGER)).isTrue();
    whenExtended(() -> assertAbout(LONGER, remaining(many, ALICE)));
    assertThat(transfer(many, ALICE, BOB, true).released()).isTrue();
    assertThat(release(many, BOB)).isTrue();
    assertThat(inspect(LockKeys.of("lock:{contract}:1000"))).isEmpty();
  }

  @Test
  default void nothingHappensBeforeSubscription() {
    Mono<Grant> later = store().acquire(new AcquireRequest(A, ALICE, "", LONG, false));
    assertThat(inspect(A)).isEmpty();
    assertThat(result(later)).isEqualTo(fresh());
    store().release(new ReleaseRequest(A, ALICE, Duration.ZERO));
    store().extend(new ExtendRequest(A, ALICE, LONGER));
    store().transfer(ALICE, new AcquireRequest(A, BOB, "", LONG, false));
    store().forceRelease(A.asList().get(0));
    store().close();
    assertAbout(LONG, remaining(A, ALICE));
  }

  @Test
  default void eachSubscriptionIsSeparateCall() {
    Mono<Grant> call = store().acquire(new AcquireRequest(A, ALICE, "", LONG, false));
    assertThat(result(call)).isEqualTo(fresh());
    assertThat(result(call)).isEqualTo(reentered());
    release(A, ALICE);
    assertThat(result(call)).isEqualTo(fresh());
  }

  @Test
  default void everyCallFailsAfterClose() {
    acquire(A, ALICE, LONG);
    store().close().block(Duration.ofSeconds(20));
    store().close().block(Duration.ofSeconds(20));
    List<Mono<?>> calls =
        List.of(
            store().acquire(new AcquireRequest(A, ALICE, "", LONG, false)),
            store().acquire(new AcquireRequest(A, ALICE, "", LONG, true)),
            store().extend(new ExtendRequest(A, ALICE, LONG)),
            store().release(new ReleaseRequest(A, ALICE, Duration.ZERO)),
            store().remaining(A, ALICE),
            store().transfer(ALICE, new AcquireRequest(A, BOB, "", LONG, false)),
            store().inspect(A.asList().get(0)),
            store().forceRelease(A.asList().get(0)));
    for (Mono<?> call : calls) {
      assertThatExceptionOfType(StoreFailure.class)
          .isThrownBy(() -> result(call))
          .satisfies(
              failure -> {
                assertThat(failure.reason()).isEqualTo(Reason.UNAVAILABLE);
                assertThat(failure.isTransient()).isFalse();
                assertThat(failure).hasMessageContaining("closed");
              });
    }
  }
}
