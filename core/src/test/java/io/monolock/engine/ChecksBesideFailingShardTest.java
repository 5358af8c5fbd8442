// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.store.ExtendRequest;
import io.monolock.store.InVirtualTime;
import io.monolock.store.LockKeys;
import io.monolock.store.StoreEvent;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;

/** The shard of a leader's key fails over while the shard of many other locks is down. */
class ChecksBesideFailingShardTest extends InVirtualTime {

  /** No refresh is due during a test. */
  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofHours(1));

  /** After the command timeout, for which the locker waits. */
  private static final int SILENT = 60_000;

  private final Shards shards = new Shards();
  private final ReactiveLocker locker = builder(shards).commandTimeout(ofSeconds(2)).build();

  private final class Shards extends DelegatingLockStore {
    final Sinks.Many<StoreEvent> changes = Sinks.many().multicast().directBestEffort();
    int failureMillis;
    boolean isLeaderShardDown;
    boolean areOthersSlow;
    boolean doFailuresNameShard;
    boolean doMessagesVary;
    boolean doFailuresHaveNode;
    int leaderFailureMillis = 1;
    int failedChecks;

    Shards() {
      super(memory);
    }

    @Override
    public Flux<StoreEvent> events() {
      return changes.asFlux();
    }

    @Override
    public String nodeOf(LockKeys keys) {
      return !doFailuresHaveNode ? "" : keys.asSet().contains("leader") ? "a" : "b";
    }

    @Override
    public Mono<Boolean> extend(ExtendRequest request) {
      if (request.keys().asSet().contains("leader")) {
        return isLeaderShardDown ? failAfter(leaderFailureMillis, "a") : store.extend(request);
      }
      if (areOthersSlow) {
        return store.extend(request).delayElement(ofMillis(failureMillis), time);
      }
      failedChecks++;
      return failAfter(failureMillis, doMessagesVary ? request.keys().toString() : "b");
    }

    private Mono<Boolean> failAfter(int millis, String shard) {
      String message = doFailuresNameShard ? shard + " is down" : "down";
      StoreFailure failure =
          doFailuresHaveNode
              ? new StoreFailure(
                      StoreProblem.Reason.UNAVAILABLE, true, "call " + failedChecks, null)
                  .inDoubt()
                  .halfDone()
              : new StoreFailure(StoreProblem.Reason.UNAVAILABLE, true, message, null);
      return Mono.delay(ofMillis(millis), time).then(Mono.error(failure));
    }
  }

  /** The leader is the youngest lock, and so is the last among equals. */
  private Lock leaderBeside(int others, int failureMillis) {
    for (int i = 0; i < others; i++) {
      run(locker.acquire("order:" + i, OPTIONS)).value();
    }
    shards.failureMillis = failureMillis;
    return run(locker.acquire("leader", OPTIONS)).value();
  }

  private void signalChange() {
    shards.changes.tryEmitNext(new StoreEvent.PrimaryChanged("change"));
    time.advanceTime();
  }

  /** The store signals a lost connection, but not the server's return. */
  private void finishRestart() {
    memory.forceRelease("leader").block();
    shards.isLeaderShardDown = false;
  }

  private void failOver() {
    finishRestart();
    signalChange();
  }

  @ParameterizedTest
  @CsvSource({"600, 100", "5000, 100", "600, " + SILENT, "5000, " + SILENT})
  void leaderDoesNotWaitBehindLocksWhoseChecksHaveFailed(int others, int failureMillis) {
    Lock leader = leaderBeside(others, failureMillis);
    signalChange();
    advanceTime(ofSeconds(15));
    signalChange();
    advanceTime(ofSeconds(1));

    failOver();

    assertThat(leader.isValid()).isFalse();
  }

  @ParameterizedTest
  @CsvSource({
    "600, 100, 0",
    "5000, 100, 100",
    "600, " + SILENT + ", 0",
    "5000, " + SILENT + ", 2000"
  })
  void leaderWhoseOwnCheckFailedIsTriedAgain(int others, int failureMillis, int limitMillis) {
    Lock leader = leaderBeside(others, failureMillis);
    signalChange();
    advanceTime(ofSeconds(15));
    shards.isLeaderShardDown = true;
    signalChange();
    advanceTime(ofMillis(300));

    failOver();
    advanceTime(ofMillis(limitMillis));

    assertThat(leader.isValid()).isFalse();
  }

  @Test
  void leaderThatFailedFirstDoesNotWaitBehindSilentShard() {
    shards.isLeaderShardDown = true;
    Lock leader = leaderBeside(5_000, SILENT);
    signalChange();
    advanceTime(ofSeconds(20));

    failOver();

    assertThat(leader.isValid()).isFalse();
  }

  @ParameterizedTest
  @CsvSource({"600, 100", "5000, 100", "600, " + SILENT, "5000, " + SILENT})
  void restartIsNoticedBesideShardThatFailedEarlier(int others, int failureMillis) {
    Lock leader = leaderBeside(others, failureMillis);
    signalChange();
    advanceTime(ofSeconds(15));
    shards.isLeaderShardDown = true;
    signalChange();
    advanceTime(ofSeconds(15));

    finishRestart();
    advanceTime(ofMillis(2_100));

    assertThat(leader.isValid()).isFalse();
  }

  @ParameterizedTest
  @CsvSource({"600, 100", "5000, 100", "600, " + SILENT, "5000, " + SILENT})
  void restartIsNoticedBesideShardThatFailedLater(int others, int failureMillis) {
    shards.areOthersSlow = true;
    shards.isLeaderShardDown = true;
    Lock leader = leaderBeside(others, 1);
    signalChange();
    advanceTime(ofSeconds(15));
    shards.areOthersSlow = false;
    shards.failureMillis = failureMillis;
    signalChange();
    advanceTime(ofSeconds(15));

    finishRestart();
    advanceTime(ofMillis(2_100));

    assertThat(leader.isValid()).isFalse();
  }

  /** A shard's failures may later stop naming it, as when the whole cluster reports being down. */
  @ParameterizedTest
  @CsvSource({"600, 100", "5000, 100", "600, 400", "600, " + SILENT})
  void restartIsNoticedBesideShardThatFailedAtTheSameTime(int others, int failureMillis) {
    shards.doFailuresNameShard = true;
    shards.isLeaderShardDown = true;
    Lock leader = leaderBeside(others, failureMillis);
    signalChange();
    advanceTime(ofSeconds(5));
    shards.doFailuresNameShard = false;
    advanceTime(ofSeconds(20));

    finishRestart();
    advanceTime(ofMillis(2_100));

    assertThat(leader.isValid()).isFalse();
  }

  @Test
  void nodeTellsShardsApartWhateverTheMessageAndReason() {
    shards.doFailuresHaveNode = true;

    restartIsNoticedBesideShardThatFailedAtTheSameTime(3_000, 100);
  }

  @Test
  void messagesThatVaryDoNotHideShardThatFailedLater() {
    shards.doFailuresNameShard = true;
    shards.doMessagesVary = true;

    restartIsNoticedBesideShardThatFailedEarlier(3_000, 100);
  }

  /** The other shard's first checks are still being sent when the leader's shard fails. */
  @Test
  void silentShardsThatFailedAtDifferentTimesAreCheckedSeparately() {
    shards.leaderFailureMillis = SILENT;
    Lock leader = run(locker.acquire("leader", OPTIONS)).value();
    for (int i = 0; i < 5_000; i++) {
      run(locker.acquire("order:" + i, OPTIONS)).value();
    }
    shards.failureMillis = SILENT;
    signalChange();
    advanceTime(ofSeconds(3));
    shards.isLeaderShardDown = true;
    signalChange();
    advanceTime(ofSeconds(30));

    finishRestart();
    advanceTime(ofMillis(4_100));

    assertThat(leader.isValid()).isFalse();
  }

  /** A cluster's calls fail at once after the first ones have timed out. */
  @Test
  void restartIsNoticedAfterBothShardsWereSilent() {
    shards.doFailuresNameShard = true;
    shards.isLeaderShardDown = true;
    shards.leaderFailureMillis = SILENT;
    Lock leader = leaderBeside(1_000, SILENT);
    signalChange();
    advanceTime(ofSeconds(3));
    shards.leaderFailureMillis = 1;
    shards.failureMillis = 1;
    advanceTime(ofSeconds(10));

    finishRestart();
    advanceTime(ofMillis(2_100));

    assertThat(leader.isValid()).isFalse();
  }

  /** A pass over the other locks takes longer than the time between two changes. */
  @Test
  void flappingLinkDoesNotStarveLeaderWhoseCheckFailed() {
    shards.areOthersSlow = true;
    shards.isLeaderShardDown = true;
    Lock leader = leaderBeside(8_000, 400);
    signalChange();
    advanceTime(ofSeconds(10));

    for (int i = 0; i < 4; i++) {
      shards.changes.tryEmitNext(new StoreEvent.PrimaryChanged("change"));
      advanceTime(ofSeconds(2));
    }
    for (int i = 0; i < 4; i++) {
      failOver();
      advanceTime(ofSeconds(2));
    }

    assertThat(leader.isValid()).isFalse();
  }

  /** The guarantees state this delay. */
  @ParameterizedTest
  @CsvSource({"1000, 250", "2000, 2250", "5000, 8250"})
  void locksOnShardThatFallsSilentAtTheSameTimeDelayTheLeader(int others, int limitMillis) {
    Lock leader = leaderBeside(others, SILENT);

    failOver();
    advanceTime(ofMillis(limitMillis));

    assertThat(leader.isValid()).isFalse();
  }

  @Test
  void checksInFlightAreBounded() {
    Lock unused = leaderBeside(5_000, SILENT);

    for (int i = 0; i < 10; i++) {
      signalChange();
      advanceTime(ofMillis(190));
    }

    assertThat(shards.failedChecks).isEqualTo(1_024);
  }

  @Test
  void outageCostsOneCheckPerLockAndThenSmallBursts() {
    Lock unused = leaderBeside(3_000, 1);

    signalChange();
    advanceTime(ofSeconds(20));

    assertThat(shards.failedChecks).isBetween(3_000, 3_500);
  }
}
