// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static io.monolock.quorum.VirtualQuorum.ALICE;
import static io.monolock.quorum.VirtualQuorum.BOB;
import static io.monolock.quorum.VirtualQuorum.TTL;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Holder;
import io.monolock.store.LockInfo;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.StoreEvent;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import reactor.core.publisher.Flux;
import reactor.test.StepVerifier;

/** Listings, warnings and failover signals of a quorum. */
class QuorumInspectionTest {

  private final VirtualQuorum quorum = new VirtualQuorum();
  private final QuorumLockStore store = quorum.store();

  private void hold(String key, String metadata, int... members) {
    for (int member : members) {
      quorum
          .member(member)
          .memory()
          .acquire(new AcquireRequest(LockKeys.of(key), ALICE, metadata, TTL, false))
          .block();
    }
  }

  private QuorumLockStore withFirstMember(LockStore first) {
    return QuorumLockStore.builder(List.of(first, quorum.member(2), quorum.member(3)), TTL)
        .timer(quorum.time)
        .build();
  }

  private VirtualQuorum.Result<List<LockInfo>> jobs(LockStore from) {
    return quorum.run(from.list("job:").collectList());
  }

  @Test
  void listsEachKeyOfAnyMajorityOnce() {
    hold("job:all", "", 1, 2, 3);
    hold("job:13", "", 1, 3);
    hold("job:23", "", 2, 3);
    hold("job:minority", "", 1);
    hold("other", "", 1, 2, 3);

    assertThat(jobs(store).value())
        .extracting(LockInfo::key)
        .containsExactlyInAnyOrder("job:all", "job:13", "job:23");
  }

  @ParameterizedTest
  @CsvSource({"pod-a, pod-b", "pod-b, pod-a"})
  void staleHolderOnAMinorityIsNotReported(String stale, String current) {
    hold("job:1", stale, 1);
    hold("job:1", current, 2, 3);

    assertThat(jobs(store).value())
        .flatExtracting(LockInfo::holders)
        .containsExactly(new Holder("job:1", Optional.of(current), Optional.of(TTL)));
  }

  @Test
  void recordOfAJobIsReadFromTheMemberWithTheLatestVersion() {
    String key = "report##record#monolock-job";
    hold(key, "version=2", 2, 3);
    quorum.time.advanceTimeBy(Duration.ofSeconds(1));
    hold(key, "version=1", 1);
    quorum.member(2).is(TestMember.down());

    assertThat(quorum.run(store.inspect(key)).value().metadata()).contains("version=2");
  }

  @Test
  void listsAllReaders() {
    LockStore shared = store.in(new Mode(Mode.UNLIMITED, false));
    quorum.run(
        shared.acquire(new AcquireRequest(LockKeys.of("job:1"), ALICE, "pod-a", TTL, false)));
    quorum.run(shared.acquire(new AcquireRequest(LockKeys.of("job:1"), BOB, "pod-b", TTL, false)));

    LockInfo lock = jobs(store).value().get(0);
    assertThat(lock.mode()).isEqualTo(LockInfo.HoldMode.SHARED);
    assertThat(lock.holders())
        .extracting(holder -> holder.metadata().orElseThrow())
        .containsExactlyInAnyOrder("pod-a", "pod-b");
  }

  @Test
  void listingDoesNotWaitForAnUnresponsiveMinority() {
    hold("job:1", "", 2, 3);
    quorum.member(1).is(TestMember.silent());

    assertThat(jobs(store).value()).extracting(LockInfo::key).containsExactly("job:1");
  }

  @Test
  void keyThatDependsOnAnUnavailableMemberIsListed() {
    hold("job:1", "", 1, 2);
    quorum.member(1).is(TestMember.down());

    assertThat(jobs(store).value()).extracting(LockInfo::key).containsExactly("job:1");
  }

  @Test
  void failedScanIsReplacedUnlessNoMajorityRemains() {
    hold("job:1", "", 1, 3);
    LockStore partlyDenied =
        withFirstMember(
            new DelegatingLockStore(quorum.member(1)) {
              @Override
              public Flux<LockInfo> list(String prefix) {
                return Flux.error(
                    new StoreFailure(StoreProblem.Reason.PERMISSION, false, "NOPERM", null));
              }
            });
    assertThat(jobs(partlyDenied).value()).extracting(LockInfo::key).containsExactly("job:1");

    quorum.member(3).is(TestMember.down());
    assertThat(jobs(partlyDenied).failure().isTransient()).isTrue();
  }

  @Test
  void listingReadsOnlyALittleAheadOfDemand() {
    IntStream.range(0, 200).forEach(number -> hold("job:" + number, "", 1, 2, 3));

    StepVerifier.create(store.list("job:"), 1)
        .expectNextCount(1)
        .then(() -> assertThat(quorum.member(1).count("inspect")).isLessThan(20))
        .thenRequest(Long.MAX_VALUE)
        .expectNextCount(199)
        .verifyComplete();
  }

  @Test
  void warningsAndPrimaryChangesOfOneMemberAreReported() {
    LockStore reporting =
        withFirstMember(
            new DelegatingLockStore(quorum.member(1)) {
              @Override
              public Flux<String> warnings() {
                return Flux.just("evicts keys").delayElements(Duration.ofMillis(100), quorum.time);
              }

              @Override
              public Flux<StoreEvent> events() {
                return Flux.just(new StoreEvent.PrimaryChanged("replica:6379"));
              }
            });

    assertThat(quorum.runForOneSecond(reporting.warnings().collectList()).value())
        .containsExactly("Quorum member 1: evicts keys");
    assertThat(quorum.run(reporting.events().next()).value())
        .isEqualTo(new StoreEvent.PrimaryChanged("replica:6379"));
  }

  @Test
  void silentMemberHidesNeitherPromptNorSlowWarnings() {
    Flux<String> slow = Flux.just("slow").delayElements(Duration.ofMillis(1_200), quorum.time);
    List<LockStore> members =
        List.of(warning(1, Flux.never()), warning(2, Flux.just("prompt")), warning(3, slow));
    LockStore patient =
        QuorumLockStore.builder(members, TTL)
            .memberTimeout(Duration.ofSeconds(2))
            .timer(quorum.time)
            .build();

    var seen = quorum.run(patient.warnings().take(2).collectList());
    quorum.advanceTime(Duration.ofMillis(1_200));

    assertThat(seen.value()).containsExactly("Quorum member 2: prompt", "Quorum member 3: slow");
  }

  private LockStore warning(int member, Flux<String> warnings) {
    return new DelegatingLockStore(quorum.member(member)) {
      @Override
      public Flux<String> warnings() {
        return warnings;
      }
    };
  }

  @Test
  void shutdownIsReportedWhenNoMajorityIsLeft() {
    LockStore oneShutDown = withFirstMember(shutDown(1));
    LockStore twoShutDown =
        QuorumLockStore.create(List.of(shutDown(1), shutDown(2), quorum.member(3)), TTL);

    assertThat(quorum.run(oneShutDown.events().next()).values).isEmpty();
    assertThat(quorum.run(twoShutDown.events().next()).value())
        .isEqualTo(new StoreEvent.ShutDown());
  }

  /** Each of a member's connections reports the shutdown. */
  private LockStore shutDown(int member) {
    return new DelegatingLockStore(quorum.member(member)) {
      @Override
      public Flux<StoreEvent> events() {
        return Flux.just(new StoreEvent.ShutDown(), new StoreEvent.ShutDown());
      }
    };
  }

  @Test
  void warningsEndAtTheMemberTimeoutAndFailWithoutMajority() {
    LockStore silent = warning(1, Flux.never());
    List<LockStore> members =
        List.of(silent, warning(2, Flux.never()), warning(3, Flux.just("evicts keys")));
    LockStore minority = QuorumLockStore.builder(members, TTL).timer(quorum.time).build();
    List<String> seen = new ArrayList<>();

    var completed = quorum.run(withFirstMember(silent).warnings().count());
    var failed = quorum.run(minority.warnings().doOnNext(seen::add).count());
    quorum.advanceTime(Duration.ofSeconds(2));

    assertThat(completed.value()).isZero();
    assertThat(failed.failure()).hasMessageContaining("1 of 3");
    assertThat(seen).containsExactly("Quorum member 3: evicts keys");
  }
}
