// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static io.monolock.quorum.TestMember.down;
import static io.monolock.quorum.TestMember.silent;
import static io.monolock.quorum.TestMember.slow;
import static io.monolock.quorum.VirtualQuorum.A;
import static io.monolock.quorum.VirtualQuorum.ALICE;
import static io.monolock.quorum.VirtualQuorum.B;
import static io.monolock.quorum.VirtualQuorum.BOB;
import static io.monolock.quorum.VirtualQuorum.TTL;
import static io.monolock.quorum.VirtualQuorum.busy;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.quorum.VirtualQuorum.Result;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Simultaneous single attempts for a free key have a winner. */
class SplitVoteTest {

  private static final int PROCESSES = 4;

  /**
   * Each link has a round trip of up to 2 ms, and those to the first member that is up add at most
   * the given time.
   */
  @ParameterizedTest
  @CsvSource({
    "3, 0, 10, false, false",
    "3, 0, 10, true, false",
    "3, 0, 40, true, true",
    "3, 0, 150, false, false",
    "5, 0, 10, false, false",
    "5, 1, 10, false, false"
  })
  void oneProcessWinsBesideDistantFirstMember(
      int size, int down, int millis, boolean ttlsDiffer, boolean isFirstCall) {
    for (int seed = 0; seed < 200; seed++) {
      Random random = new Random(seed);
      VirtualQuorum quorum = new VirtualQuorum(size);
      quorum.members.subList(0, down).forEach(member -> member.is(down()));
      List<QuorumLockStore> stores =
          Stream.generate(() -> process(quorum, quorum.members.get(down), ofMillis(millis), random))
              .limit(PROCESSES)
              .toList();
      if (!isFirstCall) {
        stores.forEach(store -> connect(quorum, store));
      }

      List<Result<Grant>> results = new ArrayList<>();
      for (int i = 0; i < PROCESSES; i++) {
        Duration ttl = TTL.minusSeconds(ttlsDiffer ? i : 0);
        results.add(
            quorum.run(
                stores
                    .get(i)
                    .acquire(new AcquireRequest(A, String.valueOf(i).repeat(22), "", ttl, false))));
      }
      quorum.advanceTime(ofSeconds(2));

      assertThat(results).as("seed %d", seed).filteredOn(VirtualQuorum::isGranted).hasSize(1);
    }
  }

  private static QuorumLockStore process(
      VirtualQuorum quorum, TestMember distant, Duration distance, Random random) {
    List<RemoteMember> links = new ArrayList<>();
    for (TestMember member : quorum.members) {
      Duration extra =
          member == distant
              ? distance.multipliedBy(random.nextInt(101)).dividedBy(100)
              : Duration.ZERO;
      Duration roundTrip = extra.plusNanos(random.nextInt(2_000_000));
      links.add(new RemoteMember(member, new HashSet<>(), roundTrip, quorum.time));
    }
    return QuorumLockStore.builder(links, TTL).timer(quorum.time).build();
  }

  @ParameterizedTest
  @CsvSource({"0, 500", "1000, 5"})
  void hungFirstMemberDelaysRefusalsOnlyUntilItTimesOut(int keyAgeMillis, int delayMillis) {
    VirtualQuorum quorum = new VirtualQuorum();
    QuorumLockStore store = quorum.store();
    quorum.acquire(store, ALICE);
    quorum.advanceTime(ofMillis(keyAgeMillis));
    quorum.member(1).is(silent());

    Result<Grant> first = quorum.acquire(store, BOB);
    quorum.advanceTime(ofMillis(delayMillis - 1));
    assertThat(first.isPending()).isTrue();
    quorum.advanceTime(ofMillis(1));
    assertThat(busy(first)).isPresent();

    quorum.advanceTime(ofMillis(500 - delayMillis));
    assertThat(busy(quorum.acquire(store, "c".repeat(22)))).isPresent();
  }

  @Test
  void attemptThatAwaitsFirstMemberBlocksNoContender() {
    VirtualQuorum quorum = withDistantFirstMember();
    QuorumLockStore store = connect(quorum, quorum.store());
    quorum.member(1).memory().acquire(new AcquireRequest(A, ALICE, "", TTL, false)).block();
    quorum.member(2).memory().acquire(new AcquireRequest(A, ALICE, "", TTL, false)).block();

    Result<Grant> result = quorum.acquire(store, BOB);

    assertThat(result.isPending()).isTrue();
    assertThat(quorum.freeMembers()).containsExactly(3);
    quorum.advanceTime(ofMillis(100));
    assertThat(busy(result)).isPresent();
  }

  /** Otherwise the wait would end without a response, which looks like an outage. */
  @Test
  void shortWaitIsRefusedWithoutFirstMember() {
    VirtualQuorum quorum = withDistantFirstMember();
    QuorumLockStore store = connect(quorum, quorum.store());
    quorum.runForOneSecond(store.acquire(new AcquireRequest(A, ALICE, "", TTL, false)));
    quorum.run(store.extend(new ExtendRequest(A, ALICE, TTL)));
    ReactiveLocker locker =
        ReactiveLocker.builder(store).timer(quorum.time).publishOn(quorum.time).build();

    Result<Lock> result =
        quorum.runForOneSecond(locker.acquire("a", LockOptions.of(TTL).waitAtMost(ofMillis(50))));

    assertThat(result.error).isInstanceOf(LockNotAcquiredException.class);
  }

  private static VirtualQuorum withDistantFirstMember() {
    VirtualQuorum quorum = new VirtualQuorum();
    quorum.member(1).is(slow(ofMillis(50), ofMillis(50), quorum.time));
    return quorum;
  }

  /** Lets the store measure the round trips. */
  private static QuorumLockStore connect(VirtualQuorum quorum, QuorumLockStore store) {
    quorum.runForOneSecond(store.acquire(new AcquireRequest(B, ALICE, "", TTL, false)));
    return store;
  }
}
