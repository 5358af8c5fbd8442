// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static io.monolock.engine.ScriptedStore.StoreOperation.RELEASE;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.store.InVirtualTime;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;
import reactor.util.retry.Retry;

/** A caller that cannot acquire the next part of its lock releases the parts that it holds. */
@Tag("thorough")
class PartPatienceTest extends InVirtualTime {

  private static final LockOptions OPTIONS =
      LockOptions.of(ofMinutes(60)).waitAtMost(ofMinutes(10));
  private static final List<String> BOTH = List.of("a", "b");

  private final ScriptedStore store = new ScriptedStore(new FirstLetterPartitionedStore(memory));
  private final ReactiveLocker locker = builder(store).build();

  private ReactiveLocker lockerWithLatency() {
    return builder(new FirstLetterPartitionedStore(new LatencyStore(memory, ofMillis(1), time)))
        .build();
  }

  private Mono<Long> work(Duration length) {
    return Mono.delay(length, time);
  }

  private Lock block(String key) {
    return run(otherLocker().acquire(key, OPTIONS)).value();
  }

  @ParameterizedTest
  @CsvSource({
    "1, false, false",
    "1, true, false",
    "1, false, true",
    "20, true, false",
    "20, false, true"
  })
  void nestedCallerAcquiresEarlierPart(int callers, boolean fair, boolean sameLocker) {
    LockOptions options = OPTIONS.fair(fair);
    ReactiveLocker together = lockerWithLatency();
    ReactiveLocker nesting = sameLocker ? together : lockerWithLatency();
    Mono<Integer> inner = nesting.withLock("a", options.waitAtMost(ofSeconds(2)), Mono.just(1));
    var nested = run(nesting.withLock("b", options, work(ofMillis(300)).then(inner)));
    advanceTime(ofMillis(10));

    List<SignalProbe<Integer>> both = new ArrayList<>();
    for (int i = 0; i < callers; i++) {
      both.add(run(together.withLock(BOTH, options, Mono.just(2))));
    }
    advanceTime(ofSeconds(5));

    assertThat(nested.value()).isOne();
    assertThat(both).allMatch(call -> call.value() == 2);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void earlierPartStaysFreeWhileNextPartIsBusyOrUnresponsive(boolean unresponsive) {
    if (unresponsive) {
      store.next(ACQUIRE, ScriptedStore.succeeds()).always(ACQUIRE, ScriptedStore.neverReplies());
    } else {
      block("b");
    }
    var waiter = run(locker.acquire(BOTH, OPTIONS));
    assertThat(isFree("a")).isFalse();

    advanceTime(ofMillis(1_500));

    for (int second = 0; second < 120; second++) {
      assertThat(isFree("a")).isTrue();
      advanceTime(ofSeconds(1));
    }
    assertThat(waiter.isPending()).isTrue();
  }

  @Test
  void singleAttemptOnUnresponsivePartFreesEarlierPartAndFails() {
    store.next(ACQUIRE, ScriptedStore.succeeds()).always(ACQUIRE, ScriptedStore.neverReplies());
    var attempt = run(locker.tryAcquire(BOTH, OPTIONS));

    advanceTime(locker.commandTimeout());
    assertThat(isFree("a")).isTrue();
    advanceTime(locker.commandTimeout().multipliedBy(2));

    attempt.error(LockStoreException.class);
  }

  @Test
  void singleAttemptIsNotRefusedByItsOwnSlowAttempt() {
    store.next(
        ACQUIRE, ScriptedStore.succeeds(), ScriptedStore.repliesAfter(ofMillis(1_700), time));

    var attempt = run(locker.tryAcquire(BOTH, OPTIONS));
    advanceTime(ofSeconds(3));

    assertThat(attempt.value().isValid()).isTrue();
  }

  @ParameterizedTest
  @ValueSource(ints = {1_600, 1_800, 1_999})
  void singleAttemptWaitsOneCommandTimeoutForNextPart(int replyMillis) {
    store.next(
        ACQUIRE, ScriptedStore.succeeds(), ScriptedStore.repliesAfter(ofMillis(replyMillis), time));

    var attempt = run(locker.tryAcquire(BOTH, OPTIONS));
    advanceTime(ofMillis(replyMillis));

    assertThat(attempt.value().isValid()).isTrue();
    assertThat(store.count(RELEASE)).isZero();
  }

  @ParameterizedTest
  @CsvSource({
    "2000, 0, 1800",
    "2000, 0, 2100",
    "2000, 0, 3900",
    "500, 0, 700",
    "500, 0, 1800",
    "2000, 2100, 2100",
    "500, 700, 700"
  })
  void freeKeysOnSlowStoreAreNotReportedAsBusy(
      int timeoutMillis, int firstReplyMillis, int replyMillis) {
    for (int waitMillis = 0; waitMillis <= 15_000; waitMillis += 500) {
      ScriptedStore slow =
          new ScriptedStore(new FirstLetterPartitionedStore(memory))
              .next(ACQUIRE, ScriptedStore.repliesAfter(ofMillis(firstReplyMillis), time))
              .always(ACQUIRE, ScriptedStore.repliesAfter(ofMillis(replyMillis), time))
              .always(RELEASE, ScriptedStore.repliesAfter(ofMillis(replyMillis), time));
      List<String> keys = List.of("a" + waitMillis, "b" + waitMillis);

      var call =
          run(
              builder(slow)
                  .commandTimeout(ofMillis(timeoutMillis))
                  .build()
                  .withLock(keys, OPTIONS.waitAtMost(ofMillis(waitMillis)), Mono.just("locked"))
                  .onErrorReturn(LockStoreException.class, "store error")
                  .onErrorReturn(LockNotAcquiredException.class, "busy"));
      advanceTime(ofMinutes(1));

      assertThat(call.value()).as("after %d ms", waitMillis).isIn("locked", "store error");
    }
  }

  @Test
  void waiterTakesOverItsOwnLateGrant() {
    store.next(
        ACQUIRE, ScriptedStore.succeeds(), ScriptedStore.repliesAfter(ofMillis(1_800), time));

    var waiter = run(locker.acquire(BOTH, OPTIONS.retry(Retry.max(0))));
    advanceTime(ofMillis(1_800));

    assertThat(waiter.value().isValid()).isTrue();
  }

  @ParameterizedTest
  @CsvSource({"0, ACQUIRE", "0, RELEASE", "8000, ACQUIRE", "8000, RELEASE"})
  void callRefusedByItsOwnGrantFailsWithStoreTimeout(
      int waitMillis, ScriptedStore.StoreOperation stuck) {
    Duration reply = stuck == ACQUIRE ? ofMinutes(1) : ofMillis(2_100);
    store.next(ACQUIRE, ScriptedStore.succeeds(), ScriptedStore.repliesAfter(reply, time));
    store.next(RELEASE, ScriptedStore.succeeds()).always(RELEASE, ScriptedStore.neverReplies());

    var call = run(locker.acquire(BOTH, OPTIONS.waitAtMost(ofMillis(waitMillis))));
    advanceTime(ofSeconds(10));

    assertThat(call.error(LockStoreException.class))
        .hasMessageContaining("did not respond in time");
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 8_000})
  void busyPartIsReportedAsBusyAfterLateReply(int waitMillis) {
    block("b");
    store.next(
        ACQUIRE, ScriptedStore.succeeds(), ScriptedStore.repliesAfter(ofMillis(2_100), time));

    var call = run(locker.acquire(BOTH, OPTIONS.waitAtMost(ofMillis(waitMillis))));
    advanceTime(ofSeconds(10));

    call.error(LockNotAcquiredException.class);
  }

  @Test
  void slowStoreCausesNoRestart() {
    store.always(ACQUIRE, ScriptedStore.repliesAfter(ofMillis(1_600), time));

    var waiter = run(locker.acquire(List.of("a", "b", "c"), OPTIONS));
    advanceTime(ofMillis(3 * 1_600));

    assertThat(waiter.value().isValid()).isTrue();
  }

  @Test
  void backlogClearsAfterLongHoldOfLaterPart() {
    List<ReactiveLocker> fleet = Stream.generate(this::lockerWithLatency).limit(5).toList();
    run(otherLocker().withLock("b", OPTIONS, work(ofSeconds(5))));
    List<SignalProbe<Long>> calls = new ArrayList<>();

    for (int i = 0; i < 1_000; i++) {
      calls.add(run(fleet.get(i % 5).withLock(BOTH, OPTIONS, work(ofMillis(2)))));
      advanceTime(ofMillis(20));
    }
    advanceTime(ofMillis(100));

    assertThat(calls).noneMatch(SignalProbe::isPending);
  }

  @Test
  void lockIsGrantedWithNewTokenOnceMissingPartIsFree() {
    Lock blocker = block("b");
    var waiter = run(locker.acquire(BOTH, OPTIONS));
    String firstToken = store.tokens().get(0);
    advanceTime(ofSeconds(5));

    run(blocker.release());
    store.wakeUp("b");
    advanceTime(ofMillis(100));

    assertThat(waiter.value().token()).isNotEqualTo(firstToken);
    assertThat(run(waiter.value().ttl()).value()).isPositive();
  }

  @Test
  void callerSuppliedTokenKeepsItsParts() {
    block("b");
    run(locker.acquire(BOTH, OPTIONS.token("t".repeat(22))));

    advanceTime(ofMinutes(1));

    assertThat(isFree("a")).isFalse();
    assertThat(store.count(RELEASE)).isZero();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void callerKeepsQueuePositionForMissingPart(boolean fair) {
    LockOptions options = OPTIONS.fair(fair);
    ReactiveLocker first = lockerWithLatency();
    Lock blocker = block("b");
    List<String> served = new ArrayList<>();
    run(first.withLock(BOTH, options, Mono.fromRunnable(() -> served.add("both"))));
    advanceTime(ofMillis(100));
    run(first.withLock("b", options, Mono.fromRunnable(() -> served.add("later"))));
    if (fair) {
      run(lockerWithLatency().withLock("b", options, Mono.fromRunnable(() -> served.add("later"))));
    }
    advanceTime(ofSeconds(2));
    assertThat(isFree("a")).isTrue();

    run(blocker.release());
    advanceTime(ofSeconds(1));

    assertThat(served).startsWith("both").endsWith("later");
  }

  @ParameterizedTest
  @CsvSource({"10, false", "10, true", "2000, false", "2000, true", "20000, false", "20000, true"})
  void callerIsNotStarvedWhileOthersKeepEachPartBusy(int holdMillis, boolean fair) {
    LockOptions options = OPTIONS.fair(fair);
    for (String key : List.of("a", "a", "b", "b")) {
      run(lockerWithLatency().withLock(key, options, work(ofMillis(holdMillis))).repeat().then());
      advanceTime(ofMillis(holdMillis / 3));
    }

    var both = run(lockerWithLatency().withLock(BOTH, options, Mono.just(1)));
    advanceTime(ofMillis(1_000 + 20L * holdMillis));

    assertThat(both.value()).isOne();
  }

  @ParameterizedTest
  @CsvSource({"1, 10", "1, 30", "1, 100", "5, 100"})
  void longQueueForLaterPartKeepsThroughput(int lockers, int firstKeys) {
    List<ReactiveLocker> fleet = Stream.generate(this::lockerWithLatency).limit(lockers).toList();
    AtomicInteger served = new AtomicInteger();
    for (int i = 0; i < 3 * firstKeys; i++) {
      List<String> keys = List.of("a" + i / 3, "hot");
      Mono<Long> call = fleet.get(i % lockers).withLock(keys, OPTIONS, work(ofMillis(50)));
      run(call.doOnNext(any -> served.incrementAndGet()).repeat().then());
    }

    advanceTime(ofSeconds(30));

    assertThat(served).as("callers served, of 600 without latency").hasValueGreaterThan(480);
  }

  @Test
  void earlierPartIsHeldAtMostThreeSecondsWhileQueueAdvances() {
    ReactiveLocker busy = lockerWithLatency();
    for (int i = 0; i < 100; i++) {
      run(busy.withLock("b", OPTIONS, work(ofMillis(100))));
    }
    run(busy.acquire(BOTH, OPTIONS));

    advanceTime(ofMillis(1_400));
    assertThat(isFree("a")).isFalse();
    advanceTime(ofMillis(1_700));
    assertThat(isFree("a")).isTrue();
  }

  @Test
  void busyPartIsReportedToEveryCallerAfterLateReply() {
    LockOptions permit = OPTIONS.permits(2).waitAtMost(ofSeconds(8));
    run(otherLocker().acquire("b", permit.weight(2)));
    var late = ScriptedStore.repliesAfter(ofMillis(1_800), time);
    store.next(ACQUIRE, ScriptedStore.succeeds(), late, ScriptedStore.succeeds(), late);

    var first = run(locker.acquire(List.of("a1", "b"), permit));
    var second = run(locker.acquire(List.of("a2", "b"), permit));
    advanceTime(ofSeconds(10));

    first.error(LockNotAcquiredException.class);
    second.error(LockNotAcquiredException.class);
  }
}
