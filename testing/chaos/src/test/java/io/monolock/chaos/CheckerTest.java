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

/** Histories made by hand, for each rule one that keeps it and one that breaks it. */
class CheckerTest {

  private static final String LOST = "io.monolock.LockLostException EXPIRED";
  private static final Duration TTL = Duration.ofNanos(100);
  private static final long LIMIT = Checker.NOTIFIED_WITHIN.toNanos();

  private static HandleHeld held(String call, long fence, long from, long until, String... keys) {
    return new HandleHeld(
        from,
        from,
        call,
        List.of(keys),
        1,
        false,
        fence,
        until,
        HandleHeld.NEVER,
        until,
        0,
        true,
        false);
  }

  private static HandleHeld lost(long invalidSince, long notified, long late, boolean listens) {
    return new HandleHeld(
        0, 0, "x", List.of("a"), 1, false, 1, 5, invalidSince, notified, late, listens, false);
  }

  private static List<String> brokenRules(CallEvent... events) {
    return rules(finished(History.of(events), List.of()));
  }

  private static List<String> rules(List<Violation> violations) {
    return violations.stream().map(Violation::rule).toList();
  }

  private static List<Violation> finished(History history, List<String> keysLeft) {
    return new Checker(List.of(), TTL, Long.MAX_VALUE).finished(history, keysLeft, 0).violations();
  }

  private static List<Violation> soFar(History history) {
    return new Checker(List.of(), TTL, Long.MAX_VALUE).soFar(history).violations();
  }

  @Test
  void holdersOneAfterTheOtherAreRight() {
    assertThat(brokenRules(held("x", 1, 0, 10, "a"), held("y", 2, 10, 20, "a"))).isEmpty();
  }

  @Test
  void holdersOfDifferentKeysAreRight() {
    assertThat(brokenRules(held("x", 1, 0, 10, "a"), held("y", 1, 5, 20, "b"))).isEmpty();
  }

  @Test
  void twoHoldersAtOnceAreAViolation() {
    HandleHeld first = held("x", 1, 0, 10, "a");
    HandleHeld second = held("y", 2, 9, 20, "a");
    assertThat(soFar(History.of(second, first)))
        .containsExactly(new Violation(Checker.EXCLUSION, List.of(first, second)));
  }

  @Test
  void aHolderOfTwoKeysExcludesThoseOfEach() {
    assertThat(brokenRules(held("x", 1, 0, 10, "a", "b"), held("y", 2, 5, 6, "b")))
        .containsExactly(Checker.EXCLUSION);
  }

  @Test
  void aLongHolderIsComparedWithAllThatComeLater() {
    assertThat(
            brokenRules(
                held("x", 1, 0, 100, "a"), held("y", 2, 10, 20, "a"), held("z", 3, 30, 40, "a")))
        .containsExactly(Checker.EXCLUSION, Checker.EXCLUSION);
  }

  @Test
  void aHandleThatNeverWasValidExcludesNoOther() {
    HandleHeld never =
        new HandleHeld(
            5, 5, "x", List.of("a"), 1, false, 9, HandleHeld.NEVER, 5, 6, 0, true, false);
    assertThat(brokenRules(never, held("y", 2, 0, 10, "a"))).isEmpty();
  }

  @Test
  void aFencingTokenThatDoesNotIncreaseIsAViolation() {
    assertThat(brokenRules(held("x", 2, 0, 10, "a"), held("y", 2, 10, 20, "a")))
        .containsExactly(Checker.TOKENS);
    assertThat(brokenRules(held("x", 2, 0, 10, "a", "b"), held("y", 1, 10, 20, "b")))
        .containsExactly(Checker.TOKENS);
  }

  private static HandleHeld sharing(int permits, String call, long fence, long from, long until) {
    return new HandleHeld(
        from,
        from,
        call,
        List.of("a"),
        permits,
        permits > 1,
        fence,
        until,
        HandleHeld.NEVER,
        until,
        0,
        true,
        false);
  }

  private static final long WAY = TurnCheck.UNDER_WAY;

  /** One waits, and another one that came later gets one of the permits before it. */
  private static CallEvent[] overtaking(String latecomer, long came) {
    return new CallEvent[] {
      new CallBegan(0, "1-1", "any"),
      new CallWaits(1, "1-1"),
      new CallBegan(came, latecomer, "any"),
      sharing(3, latecomer, 0, 3 * WAY, 4 * WAY),
      sharing(3, "1-1", 0, 5 * WAY, 6 * WAY),
      new CallEnded(6 * WAY, "1-1", CallEnded.VALUE),
      new CallEnded(6 * WAY, latecomer, CallEnded.VALUE)
    };
  }

  @Test
  void aCallerThatIsServedAfterOneThatCameLaterIsAViolation() {
    assertThat(brokenRules(overtaking("2-1", 2 * WAY))).containsExactly(Checker.TURN);
  }

  @Test
  void oneThatCameWithinTheWayOfACommandMayBeServedBefore() {
    assertThat(brokenRules(overtaking("2-1", WAY))).isEmpty();
  }

  @Test
  void latecomerMayInheritOnlyTheTurnOfAnOlderCallerThatHasJustGivenUpOnItsKeys() {
    String keys = sharing(3, "2-1", 0, 0, 0).keys().toString();

    assertThat(rulesIfOneGivesUp("2-0", 0, keys, 3 * WAY - 1)).isEmpty();
    assertThat(rulesIfOneGivesUp("3-0", 0, keys, 3 * WAY - 1)).containsExactly(Checker.TURN);
    assertThat(rulesIfOneGivesUp("2-0", 0, "[other]", 3 * WAY - 1)).containsExactly(Checker.TURN);
    assertThat(rulesIfOneGivesUp("2-0", 0, keys, WAY)).containsExactly(Checker.TURN);
    assertThat(rulesIfOneGivesUp("2-0", 2 * WAY - 1, keys, 3 * WAY - 1))
        .containsExactly(Checker.TURN);
  }

  private static List<String> rulesIfOneGivesUp(String call, long began, String keys, long ended) {
    History history = History.of(overtaking("2-1", 2 * WAY));
    history.add(new CallBegan(began, call, "SCOPE of " + keys));
    history.add(new CallEnded(ended, call, "cancelled"));
    return soFar(history).stream().map(Violation::rule).toList();
  }

  @Test
  void theOrderOfArrivalCountsOnlyAsLongAsNothingFails() {
    History history = History.of(overtaking("2-1", 2 * WAY));
    assertThat(new Checker(List.of(), TTL, 5 * WAY).soFar(history).violations()).isEmpty();
  }

  @Test
  void aCallerMayBeOvertakenWhileACommandOfItsClientIsSlow() {
    History history = History.of(overtaking("2-1", 2 * WAY));
    history.add(new CommandWasSlow(3 * WAY, "2-command", WAY));
    assertThat(soFar(history)).hasSize(1);
    history.add(new CommandWasSlow(3 * WAY, "1-command", WAY));
    assertThat(soFar(history)).isEmpty();
  }

  @Test
  void aCallerCountsOnceThoseBeforeItInItsClientAreServed() {
    History history = History.of(overtaking("2-1", 2 * WAY));
    history.add(new CallBegan(-1, "1-0", "any"));
    history.add(sharing(3, "1-0", 0, 2 * WAY + 1, 3 * WAY));
    assertThat(soFar(history)).isEmpty();
  }

  @Test
  void earlierCallerAcrossSlotsDelaysOnlyLaterCallersOfItsClientForItsKeys() {
    assertThat(rulesIfOneWaits("1-0", "[a, {b}1]", 7 * WAY)).isEmpty();
    assertThat(rulesIfOneWaits("1-0", "[a, {b}1]", WAY)).containsExactly(Checker.TURN);
    assertThat(rulesIfOneWaits("2-0", "[a, {b}1]", 7 * WAY)).containsExactly(Checker.TURN);
    assertThat(rulesIfOneWaits("1-0", "[c, {b}1]", 7 * WAY)).containsExactly(Checker.TURN);
    assertThat(rulesIfOneWaits("1-0", "[a, c]", 7 * WAY)).containsExactly(Checker.TURN);
  }

  @Test
  void latecomerMayInheritTheTurnOfACallerAcrossSlots() {
    assertThat(rulesIfOneGivesUp("2-0", 0, "[{b}1, a]", 3 * WAY - 1)).isEmpty();
    assertThat(rulesIfOneGivesUp("2-0", 0, "[c, a]", 3 * WAY - 1)).containsExactly(Checker.TURN);
  }

  private static List<String> rulesIfOneWaits(String call, String keys, long servedAt) {
    History history = History.of(overtaking("2-1", 2 * WAY));
    history.add(new CallBegan(-1, call, "SCOPE of " + keys));
    history.add(held(call, 0, servedAt, servedAt + 1, "{b}1"));
    return rules(soFar(history));
  }

  private static HandleHeld reader(String call, long fence, long from, long until) {
    return sharing(Integer.MAX_VALUE, call, fence, from, until);
  }

  @Test
  void thoseThatShareHoldAKeyTogether() {
    assertThat(brokenRules(reader("x", 1, 0, 10), reader("y", 1, 5, 20))).isEmpty();
    assertThat(brokenRules(reader("x", 1, 0, 10), sharing(2, "y", 0, 5, 20))).isEmpty();
  }

  @Test
  void anExclusiveHolderBesideOneThatSharesIsAViolation() {
    assertThat(brokenRules(reader("x", 1, 0, 10), held("y", 2, 5, 20, "a")))
        .containsExactly(Checker.EXCLUSION);
    assertThat(brokenRules(held("x", 1, 0, 10, "a"), reader("y", 2, 5, 20)))
        .containsExactly(Checker.EXCLUSION);
  }

  @Test
  void onePermitTooManyIsAViolation() {
    HandleHeld first = sharing(2, "x", 0, 0, 30);
    HandleHeld second = sharing(2, "y", 0, 5, 20);
    assertThat(brokenRules(first, second, sharing(2, "z", 0, 20, 30))).isEmpty();
    assertThat(brokenRules(first, second, sharing(2, "z", 0, 19, 30)))
        .containsExactly(Checker.LIMIT);
    assertThat(brokenRules(first, second, sharing(3, "z", 0, 19, 30))).isEmpty();
    assertThat(brokenRules(first, second, reader("z", 0, 19, 30))).isEmpty();
  }

  @Test
  void allThatShareAtOneTimeHaveOneFencingToken() {
    assertThat(brokenRules(reader("x", 1, 0, 10), reader("y", 2, 5, 20)))
        .containsExactly(Checker.TOKENS);
    assertThat(brokenRules(reader("x", 1, 0, 10), reader("y", 2, 10, 20))).isEmpty();
    assertThat(brokenRules(reader("x", 2, 0, 10), held("y", 2, 10, 20, "a")))
        .containsExactly(Checker.TOKENS);
  }

  @Test
  void aGrantWhoseAnswerCameLateMayBeTheOlderOne() {
    HandleHeld late =
        new HandleHeld(
            12, 1, "x", List.of("a"), 1, false, 1, 13, HandleHeld.NEVER, 13, 0, true, false);
    assertThat(brokenRules(held("y", 2, 5, 11, "a"), late)).isEmpty();
  }

  @Test
  void aFencingTokenIsComparedWithTheHighestOfAllBefore() {
    assertThat(
            brokenRules(
                held("x", 5, 0, 10, "a"), held("y", 2, 10, 20, "a"), held("z", 3, 20, 30, "a")))
        .containsExactly(Checker.TOKENS, Checker.TOKENS);
  }

  @Test
  void aLossThatIsNotifiedInTimeIsRight() {
    assertThat(brokenRules(lost(10, 10 + LIMIT, 0, true))).isEmpty();
  }

  @Test
  void aLossThatIsNotifiedLateIsAViolation() {
    assertThat(brokenRules(lost(10, 11 + LIMIT, 0, true))).containsExactly(Checker.NOTIFIED);
  }

  @Test
  void theTimeInWhichNoThreadRanDoesNotCount() {
    long frozen = Duration.ofSeconds(1).toNanos();
    assertThat(brokenRules(lost(10, 10 + LIMIT + frozen, frozen, true))).isEmpty();
  }

  @Test
  void aHolderThatPollsItsHandleNeedsNoNotification() {
    assertThat(brokenRules(lost(10, 11 + LIMIT, 0, false))).isEmpty();
  }

  @Test
  void aHandleThatBecomesValidAgainIsAViolation() {
    assertThat(
            brokenRules(
                new HandleHeld(0, 0, "x", List.of("a"), 1, false, 1, 5, 3, 6, 0, true, true)))
        .containsExactly(Checker.STAYS_INVALID);
  }

  @Test
  void oneOutcomeIsRight() {
    assertThat(brokenRules(new CallBegan(0, "x", "any"), new CallEnded(1, "x", LOST))).isEmpty();
    assertThat(
            brokenRules(new CallBegan(0, "x", "any"), new CallEnded(1, "x", CallEnded.CANCELLED)))
        .isEmpty();
  }

  @Test
  void aSignalThatWasUnderWayWhenItsCallerCancelledIsRight() {
    assertThat(
            brokenRules(
                new CallBegan(0, "x", "any"),
                new CallEnded(1, "x", CallEnded.CANCELLED),
                new CallEnded(2, "x", CallEnded.VALUE)))
        .isEmpty();
  }

  @Test
  void twoOutcomesAreAViolation() {
    assertThat(
            brokenRules(
                new CallBegan(0, "x", "any"),
                new CallEnded(1, "x", CallEnded.VALUE),
                new CallEnded(2, "x", LOST)))
        .containsExactly(Checker.ONE_OUTCOME);
  }

  @Test
  void noOutcomeIsAViolationOnlyWhenAllShouldHaveEnded() {
    History history = History.of(new CallBegan(0, "x", "any"));
    assertThat(soFar(history)).isEmpty();
    assertThat(finished(history, List.of()))
        .extracting(Violation::rule)
        .containsExactly(Checker.ONE_OUTCOME);
  }

  @Test
  void aKeyThatIsLeftIsAViolation() {
    assertThat(finished(History.of(), List.of("a")))
        .extracting(Violation::rule)
        .containsExactly(Checker.NOTHING_LEFT + ", was a");
  }

  @Test
  void anErrorOfAnotherLibraryIsAViolation() {
    assertThat(
            brokenRules(
                new CallBegan(0, "x", "any"),
                new CallEnded(1, "x", "java.util.concurrent.CancellationException")))
        .containsExactly(Checker.OWN_ERRORS);
    assertThat(
            brokenRules(
                new CallBegan(0, "x", "any"),
                new CallEnded(1, "x", "io.monolock.store.StoreFailure")))
        .containsExactly(Checker.OWN_ERRORS);
  }

  @Test
  void lockAcrossSlotsMayHaveHadAKeySinceItsCallBegan() {
    assertThat(brokenByPermitAfterTwoReaders("{a}1", "{b}1")).isEmpty();
    assertThat(brokenByPermitAfterTwoReaders("{a}1", "{a}2")).containsExactly(Checker.LIMIT);
  }

  private static List<String> brokenByPermitAfterTwoReaders(String key, String otherKey) {
    long never = HandleHeld.NEVER;
    int unlimited = Integer.MAX_VALUE;
    return rules(
        soFar(
            History.of(
                new CallEvent.CallBegan(0, "z", "a permit"),
                new HandleHeld(
                    2, 2, "x", List.of(key), unlimited, true, 0, 20, never, 20, 0, true, false),
                new HandleHeld(
                    3, 3, "y", List.of(key), unlimited, true, 0, 20, never, 20, 0, true, false),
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
                    false))));
  }
}
