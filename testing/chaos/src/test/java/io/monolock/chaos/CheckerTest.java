// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.chaos.CallEvent.CallBegan;
import io.monolock.chaos.CallEvent.CallEnded;
import io.monolock.chaos.CallEvent.CallWaits;
import io.monolock.chaos.CallEvent.CommandWasSlow;
import io.monolock.chaos.CallEvent.HandleHeld;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Checks each rule against a synthetic history that satisfies it and one that violates it. */
class CheckerTest {

  private static final String LOST = "io.monolock.LockLostException EXPIRED";
  private static final Duration TTL = Duration.ofNanos(100);
  private static final long NOTIFICATION_LIMIT = Checker.NOTIFIED_WITHIN.toNanos();

  private static HandleHeld held(
      String call, long fencingToken, long from, long until, String... keys) {
    return new HandleHeld(
        from,
        from,
        call,
        List.of(keys),
        1,
        false,
        fencingToken,
        until,
        HandleHeld.NEVER,
        until,
        0,
        true,
        false,
        Long.MAX_VALUE);
  }

  private static HandleHeld lost(
      long invalidSince, long notified, long late, boolean expectsNotification) {
    return new HandleHeld(
        0,
        0,
        "x",
        List.of("a"),
        1,
        false,
        1,
        5,
        invalidSince,
        notified,
        late,
        expectsNotification,
        false,
        Long.MAX_VALUE);
  }

  private static List<String> violatedRules(CallEvent... events) {
    return rules(checkComplete(History.of(events), List.of()));
  }

  private static List<String> rules(List<Violation> violations) {
    return violations.stream().map(Violation::rule).toList();
  }

  private static List<Violation> checkComplete(History history, List<String> keysLeft) {
    return new Checker(List.of(), TTL, Long.MAX_VALUE)
        .checkComplete(history, keysLeft, 0)
        .violations();
  }

  private static List<Violation> checkPartial(History history) {
    return new Checker(List.of(), TTL, Long.MAX_VALUE).checkPartial(history).violations();
  }

  @Test
  void consecutiveHoldersAreAllowed() {
    assertThat(violatedRules(held("x", 1, 0, 10, "a"), held("y", 2, 10, 20, "a"))).isEmpty();
  }

  @Test
  void concurrentHoldersOfDifferentKeysAreAllowed() {
    assertThat(violatedRules(held("x", 1, 0, 10, "a"), held("y", 1, 5, 20, "b"))).isEmpty();
  }

  @Test
  void overlappingHoldersViolateExclusion() {
    HandleHeld first = held("x", 1, 0, 10, "a");
    HandleHeld second = held("y", 2, 9, 20, "a");
    assertThat(checkPartial(History.of(second, first)))
        .containsExactly(new Violation(Checker.EXCLUSION, List.of(first, second)));
  }

  @Test
  void multiKeyHolderExcludesHoldersOfEachKey() {
    assertThat(violatedRules(held("x", 1, 0, 10, "a", "b"), held("y", 2, 5, 6, "b")))
        .containsExactly(Checker.EXCLUSION);
  }

  @Test
  void longHolderIsComparedWithAllLaterHolders() {
    assertThat(
            violatedRules(
                held("x", 1, 0, 100, "a"), held("y", 2, 10, 20, "a"), held("z", 3, 30, 40, "a")))
        .containsExactly(Checker.EXCLUSION, Checker.EXCLUSION);
  }

  @Test
  void handleThatWasNeverValidIsIgnored() {
    HandleHeld never =
        new HandleHeld(
            5,
            5,
            "x",
            List.of("a"),
            1,
            false,
            9,
            HandleHeld.NEVER,
            5,
            6,
            0,
            true,
            false,
            Long.MAX_VALUE);
    assertThat(violatedRules(never, held("y", 2, 0, 10, "a"))).isEmpty();
  }

  @Test
  void nonIncreasingFencingTokenIsViolation() {
    assertThat(violatedRules(held("x", 2, 0, 10, "a"), held("y", 2, 10, 20, "a")))
        .containsExactly(Checker.FENCING_TOKENS);
    assertThat(violatedRules(held("x", 2, 0, 10, "a", "b"), held("y", 1, 10, 20, "b")))
        .containsExactly(Checker.FENCING_TOKENS);
  }

  private static HandleHeld sharedHolder(
      int permits, String call, long fencingToken, long from, long until) {
    return new HandleHeld(
        from,
        from,
        call,
        List.of("a"),
        permits,
        permits > 1,
        fencingToken,
        until,
        HandleHeld.NEVER,
        until,
        0,
        true,
        false,
        Long.MAX_VALUE);
  }

  private static final long ROUND_TRIP = FifoCheck.ROUND_TRIP_NANOS;

  /** Returns a history in which a later caller gets a permit before a waiting caller. */
  private static CallEvent[] overtaking(String latecomer, long arrivedAt) {
    return new CallEvent[] {
      new CallBegan(0, "1-1", "any"),
      new CallWaits(1, "1-1"),
      new CallBegan(arrivedAt, latecomer, "any"),
      sharedHolder(3, latecomer, 0, 3 * ROUND_TRIP, 4 * ROUND_TRIP),
      sharedHolder(3, "1-1", 0, 5 * ROUND_TRIP, 6 * ROUND_TRIP),
      new CallEnded(6 * ROUND_TRIP, "1-1", CallEnded.VALUE),
      new CallEnded(6 * ROUND_TRIP, latecomer, CallEnded.VALUE)
    };
  }

  @Test
  void overtakingWaiterViolatesFifoOrder() {
    assertThat(violatedRules(overtaking("2-1", 2 * ROUND_TRIP))).containsExactly(Checker.FIFO);
  }

  @Test
  void callerArrivingWithinRoundTripMayOvertake() {
    assertThat(violatedRules(overtaking("2-1", ROUND_TRIP))).isEmpty();
  }

  @Test
  void latecomerInheritsPositionOnlyFromLocalCallerThatJustGaveUpOnSameKeys() {
    String keys = sharedHolder(3, "2-1", 0, 0, 0).keys().toString();

    assertThat(rulesIfCallerGivesUp("2-0", 0, keys, 3 * ROUND_TRIP - 1)).isEmpty();
    assertThat(rulesIfCallerGivesUp("3-0", 0, keys, 3 * ROUND_TRIP - 1))
        .containsExactly(Checker.FIFO);
    assertThat(rulesIfCallerGivesUp("2-0", 0, "[other]", 3 * ROUND_TRIP - 1))
        .containsExactly(Checker.FIFO);
    assertThat(rulesIfCallerGivesUp("2-0", 0, keys, ROUND_TRIP)).containsExactly(Checker.FIFO);
    assertThat(rulesIfCallerGivesUp("2-0", 2 * ROUND_TRIP - 1, keys, 3 * ROUND_TRIP - 1))
        .containsExactly(Checker.FIFO);
  }

  @Test
  void slowCommandOfItsOwnClientLetsALatecomerInheritForLonger() {
    History history = History.of(overtaking("2-1", 2 * ROUND_TRIP));
    history.add(new CallBegan(0, "2-0", "SCOPE of [a]"));
    history.add(new CallEnded(ROUND_TRIP, "2-0", "LockNotAcquiredException"));
    history.add(new CommandWasSlow(3 * ROUND_TRIP, "3-command", ROUND_TRIP));
    assertThat(rules(checkPartial(history))).containsExactly(Checker.FIFO);

    history.add(new CommandWasSlow(3 * ROUND_TRIP, "2-command", ROUND_TRIP));

    assertThat(checkPartial(history)).isEmpty();
  }

  @Test
  void latecomerInheritsPositionFromCallerThatNamedKeysInAnotherOrder() {
    long sent = 3 * ROUND_TRIP;
    HandleHeld latecomer =
        new HandleHeld(
            sent,
            sent,
            "2-1",
            List.of("a", "d"),
            3,
            true,
            0,
            sent + 1,
            HandleHeld.NEVER,
            sent + 1,
            0,
            true,
            false,
            Long.MAX_VALUE);
    History history =
        History.of(
            new CallBegan(0, "2-0", "SCOPE of [d, a]"),
            new CallBegan(0, "1-1", "SCOPE of [a]"),
            new CallWaits(1, "1-1"),
            new CallBegan(2 * ROUND_TRIP, "2-1", "SCOPE of [d, a]"),
            latecomer,
            sharedHolder(3, "1-1", 0, 5 * ROUND_TRIP, 6 * ROUND_TRIP));
    assertThat(rules(checkPartial(history))).containsExactly(Checker.FIFO);

    history.add(new CallEnded(sent - 1, "2-0", "cancelled"));

    assertThat(checkPartial(history)).isEmpty();
  }

  private static List<String> rulesIfCallerGivesUp(
      String call, long began, String keys, long ended) {
    History history = History.of(overtaking("2-1", 2 * ROUND_TRIP));
    history.add(new CallBegan(began, call, "SCOPE of " + keys));
    history.add(new CallEnded(ended, call, "cancelled"));
    return checkPartial(history).stream().map(Violation::rule).toList();
  }

  @Test
  void fifoOrderIsNotCheckedAfterFirstFault() {
    History history = History.of(overtaking("2-1", 2 * ROUND_TRIP));
    assertThat(new Checker(List.of(), TTL, 5 * ROUND_TRIP).checkPartial(history).violations())
        .isEmpty();
  }

  @Test
  void callerMayBeOvertakenWhileItsClientHasSlowCommand() {
    History history = History.of(overtaking("2-1", 2 * ROUND_TRIP));
    history.add(new CommandWasSlow(3 * ROUND_TRIP, "2-command", ROUND_TRIP));
    assertThat(checkPartial(history)).hasSize(1);
    history.add(new CommandWasSlow(3 * ROUND_TRIP, "1-command", ROUND_TRIP));
    assertThat(checkPartial(history)).isEmpty();
  }

  @Test
  void callerCountsAsQueuedOnlyAfterEarlierLocalCallersAreServed() {
    History history = History.of(overtaking("2-1", 2 * ROUND_TRIP));
    history.add(new CallBegan(-1, "1-0", "any"));
    history.add(sharedHolder(3, "1-0", 0, 2 * ROUND_TRIP + 1, 3 * ROUND_TRIP));
    assertThat(checkPartial(history)).isEmpty();
  }

  @Test
  void earlierCallerAcrossSlotsDelaysOnlyLaterCallersOfItsClientForItsKeys() {
    assertThat(rulesIfCallerWaits("1-0", "[a, {b}1]", 7 * ROUND_TRIP)).isEmpty();
    assertThat(rulesIfCallerWaits("1-0", "[a, {b}1]", ROUND_TRIP)).containsExactly(Checker.FIFO);
    assertThat(rulesIfCallerWaits("2-0", "[a, {b}1]", 7 * ROUND_TRIP))
        .containsExactly(Checker.FIFO);
    assertThat(rulesIfCallerWaits("1-0", "[c, {b}1]", 7 * ROUND_TRIP))
        .containsExactly(Checker.FIFO);
    assertThat(rulesIfCallerWaits("1-0", "[a, c]", 7 * ROUND_TRIP)).containsExactly(Checker.FIFO);
  }

  @Test
  void latecomerMayInheritPositionOfCallerAcrossSlots() {
    assertThat(rulesIfCallerGivesUp("2-0", 0, "[{b}1, a]", 3 * ROUND_TRIP - 1)).isEmpty();
    assertThat(rulesIfCallerGivesUp("2-0", 0, "[c, a]", 3 * ROUND_TRIP - 1))
        .containsExactly(Checker.FIFO);
  }

  private static List<String> rulesIfCallerWaits(String call, String keys, long servedAt) {
    History history = History.of(overtaking("2-1", 2 * ROUND_TRIP));
    history.add(new CallBegan(-1, call, "SCOPE of " + keys));
    history.add(held(call, 0, servedAt, servedAt + 1, "{b}1"));
    return rules(checkPartial(history));
  }

  private static HandleHeld reader(String call, long fencingToken, long from, long until) {
    return sharedHolder(Integer.MAX_VALUE, call, fencingToken, from, until);
  }

  @Test
  void readerMayOverlapWithReaderOrPermitHolder() {
    assertThat(violatedRules(reader("x", 1, 0, 10), reader("y", 1, 5, 20))).isEmpty();
    assertThat(violatedRules(reader("x", 1, 0, 10), sharedHolder(2, "y", 0, 5, 20))).isEmpty();
  }

  @Test
  void writerOverlappingReaderViolatesExclusion() {
    assertThat(violatedRules(reader("x", 1, 0, 10), held("y", 2, 5, 20, "a")))
        .containsExactly(Checker.EXCLUSION);
    assertThat(violatedRules(held("x", 1, 0, 10, "a"), reader("y", 2, 5, 20)))
        .containsExactly(Checker.EXCLUSION);
  }

  @Test
  void exceedingPermitsIsViolation() {
    HandleHeld first = sharedHolder(2, "x", 0, 0, 30);
    HandleHeld second = sharedHolder(2, "y", 0, 5, 20);
    assertThat(violatedRules(first, second, sharedHolder(2, "z", 0, 20, 30))).isEmpty();
    assertThat(violatedRules(first, second, sharedHolder(2, "z", 0, 19, 30)))
        .containsExactly(Checker.PERMIT_LIMIT);
    assertThat(violatedRules(first, second, sharedHolder(3, "z", 0, 19, 30))).isEmpty();
    assertThat(violatedRules(first, second, reader("z", 0, 19, 30))).isEmpty();
  }

  @Test
  void fencingTokenIsSharedByConcurrentReadersButNotByNextWriter() {
    assertThat(violatedRules(reader("x", 1, 0, 10), reader("y", 2, 5, 20)))
        .containsExactly(Checker.FENCING_TOKENS);
    assertThat(violatedRules(reader("x", 1, 0, 10), reader("y", 2, 10, 20))).isEmpty();
    assertThat(violatedRules(reader("x", 2, 0, 10), held("y", 2, 10, 20, "a")))
        .containsExactly(Checker.FENCING_TOKENS);
  }

  @Test
  void grantWithDelayedReplyMayHaveLowerFencingToken() {
    HandleHeld late =
        new HandleHeld(
            12,
            1,
            "x",
            List.of("a"),
            1,
            false,
            1,
            13,
            HandleHeld.NEVER,
            13,
            0,
            true,
            false,
            Long.MAX_VALUE);
    assertThat(violatedRules(held("y", 2, 5, 11, "a"), late)).isEmpty();
  }

  @Test
  void fencingTokenIsComparedWithHighestEarlierToken() {
    assertThat(
            violatedRules(
                held("x", 5, 0, 10, "a"), held("y", 2, 10, 20, "a"), held("z", 3, 20, 30, "a")))
        .containsExactly(Checker.FENCING_TOKENS, Checker.FENCING_TOKENS);
  }

  @Test
  void timelyLossNotificationIsAllowed() {
    assertThat(violatedRules(lost(10, 10 + NOTIFICATION_LIMIT, 0, true))).isEmpty();
  }

  @Test
  void lateLossNotificationIsViolation() {
    assertThat(violatedRules(lost(10, 11 + NOTIFICATION_LIMIT, 0, true)))
        .containsExactly(Checker.LOSS_NOTIFICATION);
  }

  @Test
  void schedulingDelayDoesNotCountAgainstLossNotification() {
    long frozen = Duration.ofSeconds(1).toNanos();
    assertThat(violatedRules(lost(10, 10 + NOTIFICATION_LIMIT + frozen, frozen, true))).isEmpty();
  }

  @Test
  void pollingHolderNeedsNoLossNotification() {
    assertThat(violatedRules(lost(10, 11 + NOTIFICATION_LIMIT, 0, false))).isEmpty();
  }

  @Test
  void handleBecomingValidAgainIsViolation() {
    assertThat(
            violatedRules(
                new HandleHeld(
                    0, 0, "x", List.of("a"), 1, false, 1, 5, 3, 6, 0, true, true, Long.MAX_VALUE)))
        .containsExactly(Checker.STAYS_INVALID);
  }

  @Test
  void singleOutcomeIsAllowed() {
    assertThat(violatedRules(new CallBegan(0, "x", "any"), new CallEnded(1, "x", LOST))).isEmpty();
    assertThat(
            violatedRules(new CallBegan(0, "x", "any"), new CallEnded(1, "x", CallEnded.CANCELLED)))
        .isEmpty();
  }

  @Test
  void signalInFlightDuringCancellationIsAllowed() {
    assertThat(
            violatedRules(
                new CallBegan(0, "x", "any"),
                new CallEnded(1, "x", CallEnded.CANCELLED),
                new CallEnded(2, "x", CallEnded.VALUE)))
        .isEmpty();
  }

  @Test
  void secondOutcomeIsViolation() {
    assertThat(
            violatedRules(
                new CallBegan(0, "x", "any"),
                new CallEnded(1, "x", CallEnded.VALUE),
                new CallEnded(2, "x", LOST)))
        .containsExactly(Checker.ONE_OUTCOME);
  }

  @Test
  void missingOutcomeIsViolationOnlyInCompleteHistory() {
    History history = History.of(new CallBegan(0, "x", "any"));
    assertThat(checkPartial(history)).isEmpty();
    assertThat(checkComplete(history, List.of()))
        .extracting(Violation::rule)
        .containsExactly(Checker.ONE_OUTCOME);
  }

  @Test
  void leakedKeyIsViolation() {
    assertThat(checkComplete(History.of(), List.of("a")))
        .extracting(Violation::rule)
        .containsExactly(Checker.NO_LEAKED_KEYS + ", was a");
  }

  @Test
  void errorOtherThanLockExceptionIsViolation() {
    assertThat(
            violatedRules(
                new CallBegan(0, "x", "any"),
                new CallEnded(1, "x", "java.util.concurrent.CancellationException")))
        .containsExactly(Checker.ONLY_LOCK_ERRORS);
    assertThat(
            violatedRules(
                new CallBegan(0, "x", "any"),
                new CallEnded(1, "x", "io.monolock.store.StoreFailure")))
        .containsExactly(Checker.ONLY_LOCK_ERRORS);
  }

  @Test
  void lockAcrossSlotsMayHaveHeldKeySinceCallBegan() {
    assertThat(rulesForPermitAfterTwoReaders("{a}1", "{b}1")).isEmpty();
    assertThat(rulesForPermitAfterTwoReaders("{a}1", "{a}2")).containsExactly(Checker.PERMIT_LIMIT);
  }

  private static List<String> rulesForPermitAfterTwoReaders(String key, String otherKey) {
    long never = HandleHeld.NEVER;
    int unlimited = Integer.MAX_VALUE;
    return rules(
        checkPartial(
            History.of(
                new CallEvent.CallBegan(0, "z", "a permit"),
                new HandleHeld(
                    2,
                    2,
                    "x",
                    List.of(key),
                    unlimited,
                    true,
                    0,
                    20,
                    never,
                    20,
                    0,
                    true,
                    false,
                    Long.MAX_VALUE),
                new HandleHeld(
                    3,
                    3,
                    "y",
                    List.of(key),
                    unlimited,
                    true,
                    0,
                    20,
                    never,
                    20,
                    0,
                    true,
                    false,
                    Long.MAX_VALUE),
                new HandleHeld(
                    9,
                    8,
                    "z",
                    List.of(key, otherKey),
                    2,
                    true,
                    0,
                    20,
                    never,
                    20,
                    0,
                    true,
                    false,
                    Long.MAX_VALUE))));
  }
}
