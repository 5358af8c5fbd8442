// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static io.monolock.quorum.TestMember.down;
import static io.monolock.quorum.TestMember.replyLost;
import static io.monolock.quorum.TestMember.silent;
import static io.monolock.quorum.TestMember.slow;
import static io.monolock.quorum.VirtualQuorum.TTL;
import static java.time.Duration.ofHours;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.store.StoreProblem.Reason;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * A member that lags behind a detaching release never gets a release that shortens the receiver's
 * lease.
 */
class QuorumDetachTest {

  private final VirtualQuorum quorum = new VirtualQuorum();
  private final TestMember lagging = quorum.member(3);

  private ReactiveLocker locker() {
    return ReactiveLocker.builder(quorum.store(ofHours(1), builder -> builder))
        .timer(quorum.time)
        .publishOn(quorum.time)
        .build();
  }

  private Lock acquire() {
    return quorum.runForOneSecond(locker().acquire("a", LockOptions.of(TTL))).value();
  }

  private String detach(Lock lock, Duration time) {
    String token = lock.token();
    var kept = quorum.run(lock.releaseAndKeepFor(time));
    if (kept.isPending()) {
      quorum.advanceTime(ofMillis(500)); // the member timeout
    }
    assertThat(kept.value()).isTrue();
    lagging.recover();
    return token;
  }

  private void assertReceiverKeepsAllMembers(Lock given) {
    String token = detach(given, ofSeconds(3));
    quorum.run(locker().attach(given.keys(), token, LockOptions.of(ofHours(1))));
    quorum.advanceTime(ofMinutes(1));
    assertThat(quorum.membersHolding(token)).containsExactly(1, 2, 3);
  }

  @Test
  void failedReleaseIsNotRetried() {
    Lock lock = acquire();
    lagging.is(down());

    assertReceiverKeepsAllMembers(lock);
  }

  @Test
  void releaseBehindSlowGrantIsNotSent() {
    lagging.is(slow(Duration.ZERO, ofMillis(1_700), quorum.time));

    assertReceiverKeepsAllMembers(acquire());
  }

  @Test
  void slowMemberKeepsTheKeyNoLongerThanTheOthers() {
    ReactiveLocker locker = locker();
    quorum.runForOneSecond(locker.acquire("first", LockOptions.of(TTL)));
    lagging.is(slow(Duration.ZERO, ofMillis(20), quorum.time));
    Lock lock = quorum.run(locker.acquire("a", LockOptions.of(TTL))).value();
    assertThat(lock.token()).isNotEmpty();

    assertThat(quorum.runForOneSecond(lock.releaseAndKeepFor(ofMillis(500))).value()).isTrue();

    assertThat(quorum.freeMembers()).containsExactly(1, 2, 3);
  }

  @Test
  void hungMemberLeavesMostOfTheTimeToTheReceiver() {
    lagging.is(silent());
    Lock lock = acquire();
    assertThat(lock.token()).isNotEmpty();

    var kept = quorum.run(lock.releaseAndKeepFor(ofMillis(400)));
    quorum.advanceTime(ofMillis(100));

    assertThat(kept.value()).isTrue();
  }

  @Test
  void acquisitionInDoubtIsNotCleanedUp() {
    lagging.is(replyLost());
    Lock lock = acquire();
    lagging.recover();

    assertReceiverKeepsAllMembers(lock);
  }

  @Test
  void memberThatMissedTheReleaseStillKeepsTheKey() {
    Lock lock = acquire();
    lagging.is(down());

    String token = detach(lock, ofMinutes(10));
    quorum.advanceTime(ofMinutes(9));

    assertThat(quorum.membersHolding(token)).containsExactly(1, 2, 3);
  }

  @Test
  void releaseOfJobThatHasReadItsTokenIsRetried() {
    LockOptions job = LockOptions.of(TTL).holdAtLeast(ofSeconds(2));
    Lock lock = quorum.runForOneSecond(locker().acquire("a", job)).value();
    assertThat(lock.token()).isNotEmpty();
    lagging.is(down());

    quorum.run(lock.release());
    lagging.recover();
    quorum.advanceTime(ofSeconds(2));

    assertThat(quorum.freeMembers()).containsExactly(1, 2, 3);
  }

  @Test
  void missedReleaseOfAnotherKeyIsStillSent() {
    ReactiveLocker locker = locker();
    Lock both =
        quorum.runForOneSecond(locker.acquire(List.of("a", "b"), LockOptions.of(TTL))).value();
    LockOptions sameToken = LockOptions.of(TTL).token(both.token());
    lagging.is(down());
    quorum.run(both.release());

    detach(quorum.runForOneSecond(locker.acquire("b", sameToken)).value(), ofMinutes(1));
    quorum.advanceTime(ofSeconds(3));

    assertThat(quorum.freeMembers()).containsExactly(1, 2, 3);
  }

  @Test
  void memberThatMissedTheReleaseKeepsTheKeyThatStaysDetached() {
    ReactiveLocker locker = locker();
    Lock both =
        quorum.runForOneSecond(locker.acquire(List.of("a", "b"), LockOptions.of(TTL))).value();
    String token = both.token();
    lagging.is(down());
    quorum.runForOneSecond(both.releaseAndKeepFor(ofMinutes(10)));

    quorum.runForOneSecond(locker.acquire("b", LockOptions.of(TTL).token(token)));
    lagging.recover();
    quorum.advanceTime(ofMinutes(9));

    assertThat(quorum.membersHolding(token)).containsExactly(1, 2, 3);
  }

  @Test
  void failedExtensionOfDetachedKeyDoesNotPreventReleaseOfAnother() {
    ReactiveLocker locker = locker();
    Lock both =
        quorum.runForOneSecond(locker.acquire(List.of("a", "b"), LockOptions.of(TTL))).value();
    LockOptions sameToken = LockOptions.of(TTL).token(both.token());
    lagging.is(down());
    quorum.runForOneSecond(both.releaseAndKeepFor(ofMinutes(10)));
    quorum.runForOneSecond(locker.acquire("b", sameToken));
    int before = lagging.calls().size();

    lagging.is(TestMember.fails(Reason.SERVER_STATE, false));
    quorum.advanceTime(ofSeconds(5));

    assertThat(lagging.calls().stream().skip(before)).anyMatch(call -> call.startsWith("release"));
  }

  @Test
  void releaseIsRetriedIfTheTokenWasNotRead() {
    Lock lock = acquire();
    lagging.is(down());

    quorum.run(lock.releaseAndKeepFor(ofSeconds(1)));
    lagging.recover();
    quorum.advanceTime(ofSeconds(2));

    assertThat(quorum.freeMembers()).containsExactly(1, 2, 3);
  }
}
