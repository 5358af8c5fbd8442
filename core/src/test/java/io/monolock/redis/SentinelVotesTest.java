// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SentinelVotesTest {

  private static final Address OLD = new Address("old", 6379);
  private static final Address NEW = new Address("new", 6379);
  private static final long HIDDEN = SentinelVotes.UNKNOWN_EPOCH;

  private final SentinelVotes votes = new SentinelVotes(3);

  @ParameterizedTest
  @CsvSource({"4, 5", "-1, -1"})
  void firstSentinelToReportAFailoverOutweighsThoseThatLag(long before, long after) {
    IntStream.range(0, 3).forEach(sentinel -> votes.vote(sentinel, OLD, before));

    assertThat(votes.vote(2, NEW, after)).isEqualTo(NEW);
    assertThat(votes.vote(0, OLD, before)).isEqualTo(NEW);
    assertThat(votes.vote(1, OLD, before)).isEqualTo(NEW);
  }

  @ParameterizedTest
  @CsvSource({"4, 5", "-1, -1"})
  void staleSentinelAloneDoesNotMoveTheStoreBack(long before, long after) {
    votes.vote(0, OLD, before);
    votes.vote(1, NEW, after);
    assertThat(votes.vote(2, NEW, after)).isEqualTo(NEW);

    votes.withdraw(1);
    votes.withdraw(2);

    assertThat(votes.vote(0, OLD, before)).isEqualTo(NEW);
  }

  @Test
  void majorityIsFollowedAfterEpochsWereReset() {
    IntStream.range(0, 3).forEach(sentinel -> votes.vote(sentinel, OLD, 9));
    votes.withdraw(2);

    assertThat(votes.vote(0, NEW, 0)).isEqualTo(OLD);
    assertThat(votes.vote(1, NEW, 0)).isEqualTo(NEW);
  }

  @Test
  void tieKeepsThePrimaryUntilItIsUnusable() {
    votes.vote(0, OLD, HIDDEN);
    assertThat(votes.vote(1, NEW, HIDDEN)).isEqualTo(OLD);

    votes.primaryUnusable();

    assertThat(votes.vote(0, OLD, HIDDEN)).isEqualTo(NEW);
    assertThat(votes.vote(0, OLD, HIDDEN)).isEqualTo(NEW);
  }

  @Test
  void failedConnectionDoesNotUndoAFailoverWithAHigherEpoch() {
    votes.vote(0, NEW, 5);
    votes.withdraw(0);
    votes.primaryUnusable();

    assertThat(votes.vote(1, OLD, 4)).isEqualTo(NEW);
  }
}
