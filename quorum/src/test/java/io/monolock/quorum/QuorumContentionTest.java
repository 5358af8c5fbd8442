// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static io.monolock.quorum.VirtualQuorum.A;
import static io.monolock.quorum.VirtualQuorum.BOB;
import static io.monolock.quorum.VirtualQuorum.TTL;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.store.AcquireRequest;
import io.monolock.store.LockStore;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.util.retry.Retry;

/** Lockers contend for one key over links with different latencies, in virtual time. */
@Tag("thorough")
class QuorumContentionTest {

  private static final int ROUND_TRIPS = 600;

  enum FirstMember {
    HEALTHY,
    DOWN,
    SILENT,
    RESTARTED,
    STALE_KEY,
    DISTANT
  }

  @ParameterizedTest
  @CsvSource({"3, 16, 5, 1, HEALTHY", "3, 16, 5, 1, DOWN"})
  void quorumReachesAThirdOfTheThroughputOfOneServer(
      int members, int lockers, int roundTripMillis, int holdMillis, FirstMember first) {
    Load load =
        new Load(lockers, Duration.ofMillis(roundTripMillis), Duration.ofMillis(holdMillis));
    int single = load.acquisitions(1, FirstMember.HEALTHY);

    assertThat(single).isPositive();
    assertThat(load.acquisitions(members, first)).isGreaterThan(single / 3);
  }

  @ParameterizedTest
  @CsvSource({
    "3, 2, 5, 1, HEALTHY",
    "3, 48, 5, 1, HEALTHY",
    "5, 16, 5, 1, HEALTHY",
    "3, 16, 1, 1, HEALTHY",
    "3, 16, 30, 1, HEALTHY",
    "3, 16, 5, 80, HEALTHY",
    "3, 16, 5, 1, SILENT",
    "3, 16, 5, 1, RESTARTED",
    "3, 16, 5, 1, STALE_KEY",
    "3, 16, 5, 1, DISTANT"
  })
  void throughputHoldsForOtherSizesLatenciesAndFaults(
      int members, int lockers, int roundTripMillis, int holdMillis, FirstMember first) {
    quorumReachesAThirdOfTheThroughputOfOneServer(
        members, lockers, roundTripMillis, holdMillis, first);
  }

  /** Each link has a round-trip time between one and two times {@code roundTrip}. */
  private record Load(int lockers, Duration roundTrip, Duration hold) {

    int acquisitions(int servers, FirstMember first) {
      VirtualQuorum quorum = new VirtualQuorum(servers);
      switch (first) {
        case DOWN -> quorum.member(1).is(TestMember.down());
        case SILENT -> quorum.member(1).is(TestMember.silent());
        case RESTARTED -> quorum.member(1).restartEmpty();
        case STALE_KEY ->
            quorum.member(1).memory().acquire(new AcquireRequest(A, BOB, "", TTL, false)).block();
        case HEALTHY, DISTANT -> {}
      }
      AtomicInteger holders = new AtomicInteger();
      List<Integer> holdersAtEntry = new ArrayList<>();
      Mono<Long> body =
          Mono.delay(hold, quorum.time)
              .doFirst(() -> holdersAtEntry.add(holders.incrementAndGet()))
              .doOnNext(any -> holders.decrementAndGet());
      LockOptions options =
          LockOptions.of(TTL)
              .waitAtMost(Duration.ofHours(1))
              .retry(
                  Retry.backoff(Long.MAX_VALUE, Duration.ofMillis(10))
                      .maxBackoff(Duration.ofSeconds(1))
                      .jitter(0)
                      .scheduler(quorum.time));
      VirtualQuorum.Result<Void> callers =
          quorum.run(
              Flux.fromIterable(stores(quorum, first))
                  .map(
                      store ->
                          ReactiveLocker.builder(store)
                              .timer(quorum.time)
                              .publishOn(quorum.time)
                              .build())
                  .flatMap(locker -> locker.withLock("a", options, body).repeat())
                  .then());
      if (first == FirstMember.SILENT) {
        quorum.advanceTime(Duration.ofSeconds(2)); // until the first calls have timed out
        holdersAtEntry.clear();
      }
      quorum.advanceTime(roundTrip.multipliedBy(ROUND_TRIPS));

      assertThat(callers.error).isNull();
      assertThat(holdersAtEntry).containsOnly(1);
      return holdersAtEntry.size();
    }

    private List<LockStore> stores(VirtualQuorum quorum, FirstMember first) {
      Random random = new Random(1);
      Map<TestMember, Set<RemoteMember>> tracked = new HashMap<>();
      List<LockStore> stores = new ArrayList<>();
      while (stores.size() < lockers) {
        List<LockStore> links = new ArrayList<>();
        for (TestMember server : quorum.members) {
          Duration latency =
              roundTrip
                  .plusNanos(random.nextLong(roundTrip.toNanos()))
                  .multipliedBy(first == FirstMember.DISTANT && links.isEmpty() ? 15 : 1);
          links.add(
              new RemoteMember(
                  server,
                  tracked.computeIfAbsent(server, any -> new LinkedHashSet<>()),
                  latency,
                  quorum.time));
        }
        stores.add(
            links.size() == 1
                ? links.get(0)
                : QuorumLockStore.builder(links, TTL).timer(quorum.time).random(random).build());
      }
      return stores;
    }
  }
}
