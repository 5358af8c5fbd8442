// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static io.monolock.engine.ScriptedStore.StoreOperation.EXTEND;
import static io.monolock.engine.ScriptedStore.StoreOperation.RELEASE;
import static io.monolock.engine.ScriptedStore.StoreOperation.TRANSFER;
import static io.monolock.engine.ScriptedStore.executedButFails;
import static io.monolock.engine.ScriptedStore.fails;
import static io.monolock.engine.ScriptedStore.succeeds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.monolock.Lock;
import io.monolock.LockException;
import io.monolock.LockLostException;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.store.Grant;
import io.monolock.store.InVirtualTime;
import io.monolock.store.LockStore;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.util.retry.Retry;

/** Locks on a store that partitions keys by their first letter. */
class PartitionedLockTest extends InVirtualTime {

  private static final Duration TTL = Duration.ofSeconds(3);
  private static final LockOptions OPTIONS = LockOptions.of(TTL).waitAtMost(Duration.ofMinutes(1));
  private static final List<String> KEYS = List.of("c", "b", "a");

  private final ScriptedStore store = new ScriptedStore(new FirstLetterPartitionedStore(memory));
  private final RecordingObserver observed = new RecordingObserver();
  private final ReactiveLocker locker = builder(store).observer(observed).build();

  private Lock block(String key) {
    return run(otherLocker().acquire(key, OPTIONS.ttl(Duration.ofHours(1)))).value();
  }

  private void unblock(Lock blocker) {
    run(blocker.release());
    blocker.keys().forEach(store::wakeUp);
    advanceTime(Duration.ofMillis(20));
  }

  /** The caller restarts when it acquires "c", which the test must have blocked. */
  private SignalProbe<Integer> waitForCAndLoseB(LockOptions options) {
    var caller = run(locker.withLock(List.of("b", "c"), options, Mono.just(1)));
    run(memory.forceRelease("b"));
    advanceTime(Duration.ofSeconds(2));
    return caller;
  }

  private List<String> heldKeys() {
    return Stream.of("a", "b", "c").filter(key -> !isFree(key)).toList();
  }

  private Duration ttl(String key) {
    return run(memory.inspect(key)).value().remaining().orElseThrow();
  }

  @Test
  void oneHandleWithOneTokenCoversAllParts() {
    Lock lock = run(locker.acquire(KEYS, OPTIONS)).value();

    assertThat(lock.keys()).containsExactly("a", "b", "c");
    assertThat(store.tokens()).containsExactly(lock.token(), lock.token(), lock.token());
    assertThat(locker.activity()).singleElement().matches(one -> one.keys().size() == 3);
    run(lock.extend(List.of("a", "c"), Duration.ofHours(1)));
    assertThat(ttl("c")).isEqualTo(Duration.ofHours(1));
    assertThat(run(lock.ttl()).value()).isEqualTo(TTL);
    assertThat(run(lock.release()).value()).isTrue();
    assertThat(heldKeys()).isEmpty();
    assertThat(observed.events)
        .containsExactly("acquired [a, b, c] attempts=3", "released [a, b, c] wasOurs=true");
  }

  @Test
  void keysOfOnePartTakeOneCall() {
    run(locker.withLock(List.of("a1", "a2"), OPTIONS.fenced(true), Mono.empty()));

    assertThat(store.calls()).containsExactly(ACQUIRE, RELEASE);
  }

  @Test
  void fencingIsRejectedWithReason() {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> locker.acquire(KEYS, OPTIONS.fenced(true)))
        .withMessageContaining("no single counter")
        .withMessageContaining("[a, b, c] in 3 slots");
  }

  @Test
  void otherProcessAttachesWithToken() {
    String token = run(locker.acquire(KEYS, OPTIONS)).value().token();
    ReactiveLocker other = builder(new FirstLetterPartitionedStore(memory)).build();

    assertThat(run(other.attach(List.of("a", "d"), token, OPTIONS)).values).isEmpty();
    assertThat(run(run(other.attach(KEYS, token, OPTIONS)).value().release()).value()).isTrue();
    assertThat(heldKeys()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"timeout", "single attempt", "cancellation", "close"})
  void acquisitionThatEndsEarlyReleasesAllParts(String end) {
    block("c");
    LockOptions options =
        OPTIONS
            .holdAtLeast(Duration.ofHours(1))
            .waitAtMost(end.equals("single attempt") ? Duration.ZERO : TTL);
    var waiter = run(locker.acquire(KEYS, options));

    switch (end) {
      case "cancellation" -> cancel(waiter);
      case "close" -> run(locker.close());
      default -> advanceTime(options.waitAtMost());
    }

    assertThat(waiter.isPending()).isFalse();
    assertThat(heldKeys()).containsExactly("c");
    assertThat(observed.reasons)
        .singleElement()
        .matches(e -> ((LockException) e).keys().size() == 3);
    assertThat(locker.activity()).isEmpty();
  }

  @Test
  void partWithLostReplyIsReleased() {
    store.next(ACQUIRE, succeeds(), executedButFails(StoreProblem.Reason.UNKNOWN_OUTCOME, false));

    run(locker.acquire(KEYS, OPTIONS)).error(LockStoreException.class);

    assertThat(heldKeys()).isEmpty();
  }

  @Test
  void failureKeepsKeysAlreadyHeldByCallerSuppliedToken() {
    LockOptions withToken = OPTIONS.token("t".repeat(22));
    Lock outer = run(locker.acquire("a", withToken)).value();
    block("c");

    assertThat(run(locker.tryAcquire(KEYS, withToken)).values).isEmpty();

    assertThat(heldKeys()).containsExactly("a", "c");
    assertThat(outer.isValid()).isTrue();
  }

  @Test
  void waitingConsumesNeitherTtlNorHoldLimits() {
    Lock blocker = block("c");
    var waiter =
        run(
            locker.acquire(
                KEYS,
                OPTIONS
                    .token("t".repeat(22))
                    .autoRefresh(false)
                    .maxHold(TTL)
                    .holdAtLeast(TTL.multipliedBy(2))));
    advanceTime(Duration.ofMillis(20_500));
    assertThat(heldKeys()).hasSize(3);

    unblock(blocker);

    assertThat(store.tokens()).containsOnly(waiter.value().token());
    assertThat(ttl("a")).isEqualTo(ttl("c"));
    assertThat(waiter.value().remaining()).isGreaterThan(TTL.minusMillis(100));
    assertThat(observed.events).hasSize(2).startsWith("waiting [a, b, c]");
    run(waiter.value().release());
    assertThat(ttl("a")).isGreaterThan(TTL);
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 2_000})
  void partLostWhileWaitingIsReacquiredWithNewToken(int millisUntilGrant) {
    Lock blocker = block("c");
    var waiter = run(locker.acquire(KEYS, OPTIONS));
    String firstToken = store.tokens().get(0);
    run(memory.forceRelease("a"));
    advanceTime(Duration.ofMillis(millisUntilGrant));

    unblock(blocker);

    assertThat(waiter.value().token()).isNotEqualTo(firstToken);
    assertThat(run(waiter.value().ttl()).value()).isPositive();
  }

  @Test
  void timeoutAfterWaitingForBusyPartFailsAsNotAcquired() {
    Lock blocker = block("a");
    var waiter = run(locker.acquire(KEYS, OPTIONS.waitAtMost(Duration.ofMillis(60))));
    advanceTime(Duration.ofMillis(40));
    store.next(ACQUIRE, succeeds(), ScriptedStore.HeldBack.reply());

    unblock(blocker);

    waiter.error(LockNotAcquiredException.class);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void losingOnePartCancelsWorkAndReleasesOtherParts(boolean scoped) {
    List<List<String>> heldAtCancellation = new ArrayList<>();
    Mono<String> work = Mono.<String>never().doOnCancel(() -> heldAtCancellation.add(heldKeys()));
    var call =
        run(
            scoped
                ? locker.withLock(KEYS, OPTIONS, work)
                : locker.acquire(KEYS, OPTIONS).flatMap(lock -> lock.whileHeld(work)));
    advanceTime(TTL.multipliedBy(3));

    run(memory.forceRelease("b"));
    advanceTime(TTL.dividedBy(2));

    assertThat(call.error(LockLostException.class).keys()).hasSize(3);
    assertThat(heldAtCancellation).containsExactly(List.of("a", "c"));
    assertThat(heldKeys()).isEmpty();
    assertThat(observed.count("lost [a, b, c] TAKEN")).isOne();
  }

  @Test
  void failingPartDoesNotHideLossOfOtherPart() {
    Lock lock = run(locker.acquire(KEYS, OPTIONS)).value();
    run(memory.forceRelease("c"));
    store.next(EXTEND, fails(StoreProblem.Reason.UNAVAILABLE, true));

    run(lock.extend(TTL)).error(LockLostException.class);
  }

  @Test
  void releaseIsRetriedForFailedPart() {
    Lock lock = run(locker.acquire(KEYS, OPTIONS)).value();
    store.next(RELEASE, succeeds(), fails(StoreProblem.Reason.UNAVAILABLE, true));

    var release = run(lock.release());
    assertThat(heldKeys()).containsExactly("b");
    advanceTime(Duration.ofMillis(100));

    assertThat(release.value()).isTrue();
    assertThat(heldKeys()).isEmpty();
  }

  @Test
  void localWaitersOfAllPartsAreServedImmediately() {
    Lock lock = run(locker.acquire(List.of("a1", "a2", "b"), OPTIONS)).value();
    var both = run(locker.acquire(List.of("a1", "a2"), OPTIONS));
    var single = run(locker.acquire("b", OPTIONS));

    run(lock.release());

    assertThat(both.value().isValid()).isTrue();
    assertThat(single.value().isValid()).isTrue();
  }

  @Test
  void releaseRemovesQueuesOfAllParts() {
    store.next(ACQUIRE, ScriptedStore.repliesAfter(Duration.ofMillis(1), time));
    var split = run(locker.acquire(KEYS, OPTIONS));
    var behind = run(locker.acquire("a", OPTIONS));
    advanceTime(Duration.ofMillis(1));
    cancel(behind);

    run(split.value().release());

    assertThat(((StoreLocker) locker).queues().size()).isZero();
  }

  @Test
  void tokenOfFailedAcquisitionIsNotReused() {
    store.next(ACQUIRE, ScriptedStore.repliesAfter(Duration.ofMillis(1), time));
    var split = run(locker.acquire(KEYS, OPTIONS));
    var sameKeys = run(locker.acquire(KEYS, OPTIONS));
    store.next(ACQUIRE, fails(StoreProblem.Reason.PERMISSION, false));

    advanceTime(Duration.ofMillis(5));

    split.error(LockStoreException.class);
    assertThat(sameKeys.value().token()).isNotEqualTo(store.tokens().get(0));
  }

  @Test
  void releaseIsNotRepeatedForReleasedParts() {
    LockOptions withToken = OPTIONS.token("t".repeat(22));
    Lock lock = run(locker.acquire(List.of("a", "b"), withToken)).value();
    store.next(RELEASE, succeeds()).always(RELEASE, fails(StoreProblem.Reason.UNAVAILABLE, true));
    run(lock.release());

    Lock again = run(locker.acquire("a", withToken)).value();
    store.heal(RELEASE);
    advanceTime(Duration.ofSeconds(1));

    assertThat(heldKeys()).containsExactly("a");
    assertThat(again.isValid()).isTrue();
  }

  @Test
  void lossDetectedByReleaseIsReportedOnce() {
    Lock lock = run(locker.acquire(KEYS, OPTIONS)).value();
    run(memory.forceRelease("a"));
    run(memory.forceRelease("b"));

    assertThat(run(lock.release()).value()).isFalse();

    assertThat(store.count(RELEASE)).isEqualTo(3);
    assertThat(observed.events)
        .hasSize(3)
        .endsWith("released [a, b, c] wasOurs=false", "lost [a, b, c] TAKEN");
  }

  @Test
  void unresponsivePartDoesNotHideLossOfOtherPart() {
    Lock lock = run(locker.acquire(KEYS, OPTIONS)).value();
    run(memory.forceRelease("c"));
    store.next(EXTEND, ScriptedStore.neverReplies());

    run(lock.extend(TTL)).error(LockLostException.class);
  }

  @Test
  void unresponsivePartCausesStoreErrorEvenAfterShortWait() {
    Lock blocker = block("a");
    var waiter = run(locker.acquire(KEYS, OPTIONS.waitAtMost(Duration.ofSeconds(1))));
    store.next(ACQUIRE, succeeds(), ScriptedStore.neverReplies());

    unblock(blocker);
    advanceTime(Duration.ofSeconds(1));

    waiter.error(LockStoreException.class);
  }

  @Test
  void restartingCallerKeepsNoLaterPart() {
    Lock blocker = block("c");
    var waiter = run(locker.acquire(KEYS, OPTIONS.token("t".repeat(22))));
    run(memory.forceRelease("a"));
    block("a");

    unblock(blocker);

    assertThat(waiter.isPending()).isTrue();
    assertThat(heldKeys()).containsExactly("a");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void unreachablePartFreesOtherPartsUnlessTokenWasRead(boolean tokenWasRead) {
    Lock lock = run(locker.acquire(KEYS, OPTIONS)).value();
    if (tokenWasRead) {
      assertThat(lock.token()).hasSize(22);
    }
    store.always(EXTEND, executedButFails(StoreProblem.Reason.UNKNOWN_OUTCOME, true));

    var alive = run(lock.keepAlive());
    advanceTime(TTL);

    alive.error(LockLostException.class);
    assertThat(heldKeys()).hasSize(tokenWasRead ? 3 : 0);
  }

  @Test
  void loopWithChangingFirstKeyYieldsCommonKeyToOtherProcess() {
    LockStore near =
        new FirstLetterPartitionedStore(new LatencyStore(memory, Duration.ofNanos(100_000), time));
    ReactiveLocker looping = builder(near).build();
    ReactiveLocker distant = builder(new LatencyStore(memory, Duration.ofMillis(2), time)).build();
    run(
        Flux.range(0, 100_000)
            .concatMap(
                i ->
                    looping.withLock(
                        List.of("a" + i, "b"), OPTIONS, Mono.delay(Duration.ofMillis(50), time))));
    advanceTime(Duration.ofMillis(200));

    var turns =
        run(
            distant
                .withLock("b", OPTIONS, Mono.just(1))
                .delayElement(Duration.ofSeconds(1), time)
                .repeat(4));
    advanceTime(Duration.ofSeconds(7));

    assertThat(turns.values).hasSize(5);
  }

  @Test
  void waitersForLaterPartAreServedInFifoOrder() {
    Lock blocker = run(locker.acquire("b", OPTIONS)).value();
    List<Integer> served = new ArrayList<>();
    for (int i = 0; i < 30; i++) {
      List<String> keys = i % 3 == 0 ? List.of("b") : List.of("a" + i, "b");
      run(locker.withLock(keys, OPTIONS, Mono.just(i).doOnNext(served::add)));
    }

    unblock(blocker);
    advanceTime(Duration.ofSeconds(1));

    assertThat(served).hasSize(30).isSorted();
  }

  @Test
  void onlyFirstWaiterForLaterPartSendsAttempts() {
    block("b");
    for (int i = 0; i < 100; i++) {
      run(locker.acquire(List.of("a" + i, "b"), OPTIONS));
    }

    advanceTime(Duration.ofSeconds(5));

    assertThat(store.count(ACQUIRE)).isBetween(101L, 150L);
  }

  @Test
  void singleAttemptDoesNotOvertakeWaiterForLaterPart() {
    block("b");
    run(locker.acquire("b", OPTIONS));
    run(memory.forceRelease("b"));

    assertThat(run(locker.tryAcquire(List.of("a", "b"), OPTIONS)).values).isEmpty();
  }

  @Test
  void tokenGrantedToCancelledWaiterIsNotReused() {
    store.next(ACQUIRE, succeeds(), ScriptedStore.repliesAfter(Duration.ofMillis(5), time));
    var leaving = run(locker.acquire(List.of("a", "b"), OPTIONS));
    var next = run(locker.acquire("b", OPTIONS));

    cancel(leaving);
    advanceTime(Duration.ofMillis(20));

    assertThat(next.value().token()).isNotEqualTo(store.tokens().get(0));
    assertThat(heldKeys()).containsExactly("b");
  }

  @Test
  void grantForLaterPartServesItsOwnWaiter() {
    store.next(ACQUIRE, ScriptedStore.repliesAfter(Duration.ofMillis(50), time));
    var head = run(locker.acquire("b", OPTIONS.permits(3)));

    var split = run(locker.acquire(List.of("a", "b"), OPTIONS.permits(3)));

    assertThat(split.value().isValid()).isTrue();
    advanceTime(Duration.ofMillis(50));
    assertThat(head.value().token()).isNotEqualTo(split.value().token());
  }

  @Test
  void restartingCallerDoesNotStrandAttemptForLaterPart() {
    Lock blocker = block("c");
    var restarting = waitForCAndLoseB(OPTIONS);
    var slow = ScriptedStore.repliesAfter(Duration.ofMillis(50), time);
    store.next(ACQUIRE, slow, succeeds(), slow);
    LockOptions permit = OPTIONS.permits(3).ttl(Duration.ofHours(1));
    run(locker.withLock("b", permit, Mono.just(1)));
    var split = run(locker.withLock(List.of("a", "b"), permit, Mono.just(1)));

    unblock(blocker);
    advanceTime(Duration.ofSeconds(2));

    assertThat(restarting.value()).isOne();
    assertThat(split.value()).isOne();
  }

  @Test
  void attemptInDoubtIsCleanedUpAfterEarlierPartWasLost() {
    Lock blocker = block("b");
    var ahead = run(locker.acquire("b", OPTIONS));
    var split = run(locker.acquire(List.of("a", "b"), OPTIONS));
    run(memory.forceRelease("a"));
    advanceTime(Duration.ofSeconds(2));
    run(blocker.release());
    store.always(ACQUIRE, ScriptedStore.replyLost());
    cancel(ahead);
    store.wakeUp("b");
    advanceTime(Duration.ofMillis(20));
    assertThat(heldKeys()).containsExactly("b");

    cancel(split);
    advanceTime(Duration.ofMillis(20));

    assertThat(heldKeys()).isEmpty();
  }

  @Test
  void displacedLaterPartWithLostReplyBlocksNoCaller() {
    Lock blocker = block("c");
    var restarting = waitForCAndLoseB(OPTIONS);
    store.next(ACQUIRE, succeeds(), ScriptedStore.replyLost());
    LockOptions slowRetry =
        OPTIONS.ttl(Duration.ofHours(1)).retry(Retry.fixedDelay(9, Duration.ofMillis(500)));
    var split = run(locker.withLock(List.of("a", "b"), slowRetry, Mono.just(1)));
    assertThat(heldKeys()).containsExactly("a", "b", "c");

    unblock(blocker);
    advanceTime(Duration.ofSeconds(2));

    assertThat(restarting.value()).isOne();
    assertThat(split.value()).isOne();
    assertThat(heldKeys()).isEmpty();
  }

  @Test
  void displacedLaterPartKeepsEarlierPartsAfterRefusal() {
    LockOptions shared = OPTIONS.shared(true);
    var quick = ScriptedStore.repliesAfter(Duration.ofMillis(5), time);
    var slow = ScriptedStore.repliesAfter(Duration.ofMillis(50), time);
    var refused = ScriptedStore.replies(new Grant.Busy(Optional.of(TTL)));
    store.next(ACQUIRE, quick, succeeds(), slow, refused);
    run(locker.acquire("b", shared));
    run(locker.acquire("b", shared));
    var split = run(locker.acquire(List.of("a", "b"), shared));

    advanceTime(Duration.ofSeconds(1));

    assertThat(split.value().isValid()).isTrue();
    assertThat(store.count(RELEASE)).isZero();
  }

  @Test
  void permitsAreNotTransferredToExclusiveLaterPart() {
    LockOptions permit = OPTIONS.permits(3);
    LockOptions lasting = permit.ttl(Duration.ofHours(1));
    Lock blocker = block("c");
    var restarting = waitForCAndLoseB(permit);
    Lock first = run(locker.acquire("b", lasting)).value();
    Lock second = run(locker.acquire("b", lasting)).value();
    var slow = ScriptedStore.repliesAfter(Duration.ofMillis(200), time);
    store.next(ACQUIRE, succeeds(), slow, succeeds(), slow).next(TRANSFER, slow);
    var split = run(locker.withLock(List.of("a", "b"), OPTIONS, Mono.just(1)));
    unblock(blocker);

    var releases = run(Flux.merge(first.release(), second.release()));
    advanceTime(Duration.ofSeconds(3));

    assertThat(releases.values).containsExactly(true, true);
    assertThat(restarting.value()).isOne();
    assertThat(split.value()).isOne();
  }

  @Test
  void permitCallerDoesNotOvertakeFairWaiterOnLaterPart() {
    LockOptions permit = OPTIONS.permits(3);
    Lock holder = run(otherLocker().acquire("b", permit)).value();
    var fair = run(otherLocker().acquire("b", OPTIONS.fair(true)));
    advanceTime(Duration.ofMillis(50));
    ReactiveLocker late = builder(new FirstLetterPartitionedStore(memory)).build();

    var split = run(late.acquire(List.of("a", "b"), permit));
    advanceTime(Duration.ofMillis(500));
    assertThat(split.isPending()).isTrue();
    unblock(holder);
    assertThat(split.isPending()).isTrue();
    unblock(fair.value());

    assertThat(split.value().isValid()).isTrue();
  }

  /** The TTL outlasts the test, so a key that is kept by mistake makes a caller time out. */
  @ParameterizedTest
  @MethodSource("seeds")
  void randomCallersFinishWithOneTokenAndLeakNothing(int seed) {
    Random random = new Random(seed);
    List<ReactiveLocker> lockers =
        Stream.of(1, 3)
            .map(millis -> new LatencyStore(memory, Duration.ofMillis(millis), time))
            .map(distant -> builder(new FirstLetterPartitionedStore(distant)).build())
            .toList();
    LockOptions base = OPTIONS.ttl(Duration.ofHours(1));
    List<LockOptions> modes =
        List.of(
                base,
                base.fair(true),
                base.shared(true),
                base.permits(3),
                base.permits(3).weight(2))
            .subList(seed % 5, seed % 5 + 1 + random.nextInt(5 - seed % 5));
    boolean losesKeys = seed % 3 == 0;
    List<SignalProbe<Duration>> uncancelled = new ArrayList<>();
    for (int i = 0; i < 40; i++) {
      List<String> keys = new ArrayList<>(List.of("a", "a" + i, "b", "c"));
      Collections.shuffle(keys, random);
      Mono<Duration> call =
          lockers
              .get(random.nextInt(2))
              .withLock(
                  keys.subList(0, 1 + random.nextInt(3)),
                  modes.get(random.nextInt(modes.size())),
                  lock -> Mono.delay(Duration.ofMillis(5), time).then(lock.ttl()));
      if (random.nextInt(3) == 0) {
        run(call.take(Duration.ofMillis(random.nextInt(60)), time));
      } else {
        uncancelled.add(run(call));
      }
      advanceTime(Duration.ofMillis(random.nextInt(6)));
      if (losesKeys) {
        // Restarting callers overtake the attempts of younger callers.
        run(
            Mono.delay(Duration.ofMillis(random.nextInt(600)), time)
                .then(memory.forceRelease("b")));
      }
      if (seed % 2 == 0 && random.nextInt(8) == 0) {
        lockers.forEach(each -> run(each.tryWithLock(KEYS, base, Mono.empty())));
      }
    }

    advanceTime(Duration.ofSeconds(20));

    for (SignalProbe<Duration> call : uncancelled) {
      if (losesKeys && call.error instanceof LockLostException loss) {
        assertThat(loss.reason()).isEqualTo(LockLostException.Reason.TAKEN);
        assertThat(loss.keys()).contains("b");
      } else {
        assertThat(call.value()).matches(ttl -> ttl.toMinutes() > 50 || losesKeys);
      }
    }
    assertThat(run(Flux.fromIterable(KEYS).concatMap(memory::list)).values).isEmpty();
    assertThat(lockers).allMatch(each -> ((StoreLocker) each).queues().size() == 0);
  }

  static IntStream seeds() {
    return IntStream.range(0, Integer.getInteger("monolock.parts.seeds", 40));
  }
}
