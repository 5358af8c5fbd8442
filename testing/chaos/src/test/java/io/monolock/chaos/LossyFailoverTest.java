// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.chaos.CallEvent.HandleHeld;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Checks which violations a failover of the key {@code a} excuses. */
class LossyFailoverTest {

  private static final Duration TTL = Duration.ofNanos(1_000);
  private static final LossyFailover FAILOVER =
      new LossyFailover(Set.of("a"), 100, 200, "node 4", List.of(new LossyFailover.Period(0, 200)));

  private static HandleHeld held(long fencingToken, long sent, long at, long until, String key) {
    return held(1, fencingToken, sent, at, until, key);
  }

  private static HandleHeld held(
      int permits, long fencingToken, long sent, long at, long until, String key) {
    return new HandleHeld(
        at,
        sent,
        "call",
        List.of(key),
        permits,
        false,
        fencingToken,
        until,
        HandleHeld.NEVER,
        until,
        0,
        true,
        false,
        sent + TTL.toNanos());
  }

  private static Findings check(CallEvent... events) {
    return new Checker(List.of(FAILOVER), TTL, 0).checkComplete(History.of(events), List.of(), 500);
  }

  private static Findings checkLeakedKeys(long now, String... keys) {
    return new Checker(List.of(FAILOVER), TTL, 0).checkComplete(History.of(), List.of(keys), now);
  }

  private static void assertExcused(Findings findings) {
    assertThat(findings.violations()).isEmpty();
    assertThat(findings.excused()).extracting(Findings.Excused::failover).containsExactly(FAILOVER);
  }

  private static void assertViolated(String rule, Findings findings) {
    assertThat(findings.violations()).extracting(Violation::rule).containsExactly(rule);
    assertThat(findings.excused()).isEmpty();
  }

  @Test
  void excusesLockNotReplicatedToNewPrimary() {
    assertExcused(check(held(1, 50, 60, 400, "a"), held(2, 300, 310, 320, "a")));
  }

  @Test
  void excusesLockGrantedByReplacedButActivePrimary() {
    assertExcused(check(held(1, 150, 160, 400, "a"), held(2, 170, 180, 190, "a")));
  }

  @Test
  void doesNotExcuseLostGrantOfPrimaryThatHadItsReplicas() {
    LossyFailover replicated = FAILOVER.with(List.of(new LossyFailover.Period(0, 40)));

    assertThat(replicated.explains("a", held(1, 50, 60, 400, "a"), held(2, 300, 310, 320, "a")))
        .isFalse();
  }

  @Test
  void excusesLostExtension() {
    LossyFailover replicated = FAILOVER.with(List.of());

    assertThat(
            replicated.explains(
                "a", held(1, 50, 60, 2_000, "a"), held(2, 1_100, 1_110, 1_120, "a")))
        .isTrue();
  }

  @Test
  void excusesDelayedGrantFromFormerPrimary() {
    assertExcused(check(held(2, 210, 220, 400, "a"), held(1, 190, 230, 240, "a")));
  }

  @Test
  void doesNotExcuseOverlapBeforeFailover() {
    assertViolated(Checker.EXCLUSION, check(held(1, 50, 60, 400, "a"), held(2, 80, 90, 95, "a")));
  }

  @Test
  void doesNotExcuseOverlapAfterFailover() {
    assertViolated(
        Checker.EXCLUSION, check(held(1, 210, 220, 400, "a"), held(2, 230, 240, 250, "a")));
  }

  @Test
  void doesNotExcuseOverlapOnOtherKey() {
    assertViolated(
        Checker.EXCLUSION, check(held(1, 50, 60, 400, "b"), held(2, 300, 310, 320, "b")));
  }

  @Test
  void doesNotExcuseLowerFencingTokenOfExclusiveLock() {
    Findings findings = check(held(2, 50, 60, 400, "a"), held(1, 300, 310, 320, "a"));
    assertThat(findings.violations())
        .extracting(Violation::rule)
        .containsExactly(Checker.FENCING_TOKENS);
    assertThat(findings.excused()).hasSize(1);
  }

  @Test
  void excusesLowerSharedFencingTokenOnlyAcrossFailover() {
    assertExcused(check(held(2, 50, 60, 70, "a"), held(9, 1, 300, 310, 320, "a")));
    assertViolated(
        Checker.FENCING_TOKENS, check(held(2, 210, 220, 230, "a"), held(9, 1, 300, 310, 320, "a")));
  }

  @Test
  void excusesReleaseNotReplicatedToNewPrimary() {
    assertExcused(checkLeakedKeys(1_199, "a"));
  }

  @Test
  void doesNotExcuseKeyLeftLongerThanLongestTtl() {
    assertViolated(Checker.NO_LEAKED_KEYS + ", was a", checkLeakedKeys(1_200, "a"));
  }

  @Test
  void doesNotExcuseOtherLeakedKey() {
    assertViolated(Checker.NO_LEAKED_KEYS + ", was b", checkLeakedKeys(300, "b"));
  }

  @Test
  void ongoingFailoverExcusesFindingsIndefinitely() {
    LossyFailover open =
        new LossyFailover(
            Set.of("a"),
            100,
            LossyFailover.ONGOING,
            "node 4",
            List.of(new LossyFailover.Period(0, 1_000)));
    assertThat(
            open.explains(
                "a", held(1, 1_000, 1_010, 2_000, "a"), held(2, 1_020, 1_030, 2_000, "a")))
        .isTrue();
    assertThat(open.explainsLeakedKey("a", 1_000_000, TTL)).isTrue();
  }
}
