// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.LockerClosedException;
import io.monolock.ReactiveLocker;
import io.monolock.reactor.Leadership.Change;
import io.monolock.reactor.Leadership.Status;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem;
import io.monolock.test.CapturedLog;
import io.monolock.test.DroppedSignals;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.util.retry.Retry;

@ExtendWith(DroppedSignals.class)
class LeadershipTest {

  private static final Duration SECOND = Duration.ofSeconds(1);
  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofSeconds(9));
  private static final StoreFailure UNAVAILABLE =
      new StoreFailure(StoreProblem.Reason.UNAVAILABLE, true, "away", null);

  private final VirtualTimeFixture env = new VirtualTimeFixture();
  private final Leadership leadership = newLeadership(env.locker);
  private final List<String> workEvents = new ArrayList<>();

  private Leadership newLeadership(ReactiveLocker locker) {
    return newLeadership(locker, OPTIONS);
  }

  private Leadership newLeadership(ReactiveLocker locker, LockOptions options) {
    return Leadership.of(locker, "leader", options, env.time);
  }

  private Flux<Long> ticks() {
    return Flux.interval(SECOND, env.time)
        .doOnSubscribe(any -> workEvents.add("begun"))
        .doOnCancel(() -> workEvents.add("cancelled"));
  }

  private List<Status> recordStatuses(Leadership source) {
    List<Status> statuses = new ArrayList<>();
    source.changes().map(Change::status).subscribe(statuses::add, Throwable::printStackTrace);
    return statuses;
  }

  @Test
  void announcedShutdownEndsCandidacyWhileOtherLocksStillWork() {
    ReactiveLocker wrapped = ReentrantLocker.wrap(env.locker);
    Leadership resigning = newLeadership(wrapped);
    SignalProbe<Long> leader = env.run(resigning.whileLeader(ticks()));
    Leadership other = newLeadership(env.otherLocker());
    env.run(other.whileLeader(ticks()));

    wrapped.announceShutdown();
    env.advanceTime(Duration.ofMillis(10));

    assertThat(leader.error).isInstanceOf(LockerClosedException.class);
    assertThat(other.isLeader()).isTrue();
    assertThat(env.run(resigning.whileLeader(ticks())).error)
        .isInstanceOf(LockerClosedException.class);
    assertThat(env.run(env.locker.withLock("job", Mono.just(1))).value()).isOne();
  }

  @Test
  void workRunsOnlyOnLeader() {
    SignalProbe<Long> first = env.run(leadership.whileLeader(ticks()));
    Leadership other = newLeadership(env.otherLocker());
    SignalProbe<Long> second = env.run(other.whileLeader(ticks()));

    env.advanceTime(Duration.ofMinutes(5));

    assertThat(first.values).hasSize(300);
    assertThat(second.values).isEmpty();
    assertThat(leadership.isLeader()).isTrue();
    assertThat(other.isLeader()).isFalse();
  }

  @Test
  void anotherInstanceTakesOverWhenLeaderCancels() {
    SignalProbe<Long> first = env.run(leadership.whileLeader(ticks()));
    SignalProbe<Long> second = env.run(newLeadership(env.otherLocker()).whileLeader(ticks()));

    env.cancel(first);
    env.advanceTime(Duration.ofSeconds(5));

    assertThat(second.values).isNotEmpty();
    assertThat(workEvents).containsExactly("begun", "cancelled", "begun");
  }

  @Test
  void anotherInstanceTakesOverWhenDeadLeaderLockExpires() {
    env.run(env.otherLocker().acquire("leader", OPTIONS)); // never refreshed
    SignalProbe<Long> second = env.run(leadership.whileLeader(ticks()));

    env.advanceTime(Duration.ofSeconds(11));

    assertThat(second.values).isNotEmpty();
  }

  @Test
  void candidateWaitsBeyondWaitAtMost() {
    Lock otherHolder = env.run(env.otherLocker().acquire("leader", OPTIONS)).value();
    env.run(otherHolder.keepAlive());
    SignalProbe<Long> probe =
        env.run(newLeadership(env.locker, OPTIONS.waitAtMost(Duration.ZERO)).whileLeader(ticks()));

    env.advanceTime(Duration.ofHours(2));
    assertThat(probe.end).isNull();
    env.run(otherHolder.release());
    env.advanceTime(Duration.ofSeconds(5));

    assertThat(probe.values).isNotEmpty();
  }

  @Test
  void workCompletionCompletesResultAndEndsLeadership() {
    SignalProbe<Integer> probe = env.run(leadership.whileLeader(Flux.just(1, 2)));

    assertThat(probe.values).containsExactly(1, 2);
    assertThat(probe.end).isNotNull();
    assertThat(env.isFree("leader")).isTrue();
    assertThat(leadership.isLeader()).isFalse();
  }

  @Test
  void workErrorIsPropagatedAndReleasesLock() {
    Exception failure = new Exception("own");

    assertThat(env.run(leadership.whileLeader(Flux.error(failure))).error).isSameAs(failure);
    assertThat(env.isFree("leader")).isTrue();
  }

  @Test
  void failureToAcquireAnotherLockInWorkIsPropagated() {
    env.run(env.otherLocker().acquire("other", OPTIONS));
    Mono<String> inner =
        env.locker.withLock("other", OPTIONS.waitAtMost(SECOND), lock -> Mono.just("inner"));

    SignalProbe<String> probe = env.run(leadership.whileLeader(inner.flux()));
    env.advanceTime(SECOND);

    assertThat(probe.error(LockNotAcquiredException.class).keys()).containsExactly("other");
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 2})
  void fatalWorkErrorIsPropagated(int elements) {
    Error fatal = new NoClassDefFoundError("by test");
    Flux<Long> failing = ticks().take(elements).concatWith(Mono.error(fatal));

    SignalProbe<Long> probe = env.run(leadership.whileLeader(failing));
    env.advanceTime(SECOND.multipliedBy(elements));

    assertThat(probe.values).hasSize(elements);
    assertThat(probe.error).isSameAs(fatal);
    assertThat(env.isFree("leader")).isTrue();
  }

  @Test
  void nullWorkFailsAndReleasesLock() {
    SignalProbe<Object> probe = env.run(leadership.whileLeader(lock -> null));

    probe.error(NullPointerException.class);
    assertThat(env.isFree("leader")).isTrue();
  }

  @Test
  void lossCancelsWorkAndReacquisitionRestartsIt() {
    SignalProbe<Long> probe = env.run(leadership.whileLeader(ticks()));
    env.advanceTime(Duration.ofSeconds(1));

    env.memory.forceRelease("leader").block();
    Lock other = env.run(env.otherLocker().acquire("leader", OPTIONS)).value();
    env.advanceTime(Duration.ofSeconds(4));
    assertThat(workEvents).containsExactly("begun", "cancelled");
    assertThat(leadership.isLeader()).isFalse();
    env.run(other.release());
    env.advanceTime(Duration.ofSeconds(3));

    assertThat(workEvents).containsExactly("begun", "cancelled", "begun");
    assertThat(leadership.isLeader()).isTrue();
    assertThat(probe.end).isNull();
    assertThat(probe.values).startsWith(0L).contains(1L).filteredOn(tick -> tick == 0L).hasSize(2);
  }

  @Test
  void candidateContendsAgainAfterWorkFailsWithLeaderLockLoss() {
    Lock earlier = env.run(env.locker.acquire("leader", OPTIONS)).value();
    env.run(earlier.release());
    LockLostException loss = env.run(earlier.keepAlive()).error(LockLostException.class);

    SignalProbe<Object> probe =
        env.run(
            leadership.whileLeader(
                lock -> {
                  workEvents.add("begun");
                  lock.release().subscribe(any -> {}, Throwable::printStackTrace);
                  return Flux.error(loss);
                }));
    env.advanceTime(Duration.ofSeconds(5));

    assertThat(probe.end).isNull();
    assertThat(workEvents.size()).isGreaterThan(1);
  }

  @Test
  void lossOfAnotherLockInWorkIsPropagated() {
    Lock other = env.run(env.locker.acquire("other", OPTIONS)).value();
    env.run(other.release());

    SignalProbe<Object> probe = env.run(leadership.whileLeader(other.keepAlive().flux()));

    assertThat(probe.error(LockLostException.class).keys()).containsExactly("other");
  }

  @Test
  void candidateKeepsPositionInWaitQueue() {
    Lock otherHolder = env.run(env.otherLocker().acquire("leader", OPTIONS)).value();
    env.run(otherHolder.keepAlive());
    Leadership first = newLeadership(env.locker, OPTIONS.waitAtMost(Duration.ZERO));
    env.run(first.whileLeader(ticks()));
    SignalProbe<Lock> second =
        env.run(env.locker.acquire("leader", OPTIONS.waitAtMost(Duration.ofMinutes(10))));

    env.advanceTime(Duration.ofMinutes(1));
    env.run(otherHolder.release());
    env.advanceTime(Duration.ofSeconds(5));

    assertThat(first.isLeader()).isTrue();
    assertThat(second.values).isEmpty();
  }

  @Test
  void releasingLockResignsLeadership() {
    Flux<Long> resigning =
        ticks().concatMap(tick -> CurrentLock.get().flatMap(Lock::release).thenReturn(tick));
    SignalProbe<Long> probe = env.run(leadership.whileLeader(resigning));
    Leadership other = newLeadership(env.otherLocker());
    env.run(other.whileLeader(Flux.never()));

    env.advanceTime(Duration.ofSeconds(5));

    assertThat(other.isLeader()).isTrue();
    assertThat(leadership.isLeader()).isFalse();
    assertThat(probe.end).isNull();
    assertThat(workEvents).containsExactly("begun", "cancelled");
  }

  @Test
  void changesStartWithCurrentStatus() {
    assertThat(recordStatuses(leadership)).containsExactly(Status.IDLE);
    env.run(leadership.whileLeader(ticks()));

    assertThat(recordStatuses(leadership)).containsExactly(Status.LEADING);
  }

  @Test
  void changesEmitEachStatusInOrder() {
    List<Status> statuses = recordStatuses(leadership);
    SignalProbe<Long> probe = env.run(leadership.whileLeader(ticks()));
    env.memory.forceRelease("leader").block();
    env.advanceTime(Duration.ofSeconds(10));
    env.cancel(probe);

    assertThat(statuses)
        .containsExactly(
            Status.IDLE,
            Status.WAITING,
            Status.LEADING,
            Status.WAITING,
            Status.LEADING,
            Status.IDLE);
  }

  @Test
  void changesCarryReasonForLostLeadership() {
    List<Change> changes = new ArrayList<>();
    leadership.changes().subscribe(changes::add, Throwable::printStackTrace);
    env.run(leadership.whileLeader(ticks()));
    env.memory.forceRelease("leader").block();

    env.advanceTime(Duration.ofSeconds(3));

    assertThat(changes.get(3).status()).isEqualTo(Status.WAITING);
    assertThat(changes.get(3).reason()).get().isInstanceOf(LockLostException.class);
  }

  @Test
  void cancelledCandidateReturnsToIdleWithoutRunningWork() {
    env.run(env.otherLocker().acquire("leader", OPTIONS));
    List<Status> statuses = recordStatuses(leadership);

    env.cancel(env.run(leadership.whileLeader(ticks())));
    env.advanceTime(Duration.ofMinutes(1));

    assertThat(statuses).containsExactly(Status.IDLE, Status.WAITING, Status.IDLE);
    assertThat(workEvents).isEmpty();
    assertThat(env.isFree("leader")).isTrue();
  }

  @Test
  void transientStoreErrorIsReportedAndRetried() {
    env.store.failure = UNAVAILABLE;
    List<Change> changes = new ArrayList<>();
    leadership.changes().subscribe(changes::add, Throwable::printStackTrace);
    SignalProbe<Long> probe = env.run(leadership.whileLeader(ticks()));

    env.advanceTime(Duration.ofMinutes(10));
    assertThat(probe.end).isNull();
    assertThat(changes.stream().map(Change::status))
        .containsExactly(Status.IDLE, Status.WAITING, Status.TROUBLED);
    assertThat(changes.get(2).reason()).get().isInstanceOf(LockStoreException.class);
    env.store.failure = null;
    env.advanceTime(Duration.ofSeconds(5));

    assertThat(probe.values).isNotEmpty();
    assertThat(changes).hasSize(4);
  }

  @Test
  void storeErrorIsLoggedOncePerOutage() {
    try (CapturedLog log = new CapturedLog()) {
      env.run(leadership.whileLeader(ticks()));
      for (int outage = 0; outage < 2; outage++) {
        env.store.failure = UNAVAILABLE;
        env.advanceTime(Duration.ofMinutes(10));
        env.store.failure = null;
        env.advanceTime(Duration.ofMinutes(1));
      }

      assertThat(log.lines("WARN").stream().filter(line -> line.contains("Leadership"))).hasSize(2);
    }
  }

  @Test
  void statusReturnsToWaitingWhenStoreRepliesBusy() {
    env.store.failure = UNAVAILABLE;
    List<Status> statuses = recordStatuses(leadership);
    env.run(leadership.whileLeader(ticks()));
    env.advanceTime(Duration.ofSeconds(5));
    env.run(env.run(env.otherLocker().acquire("leader", OPTIONS)).value().keepAlive());

    env.store.failure = null;
    env.advanceTime(Duration.ofSeconds(5));

    assertThat(statuses)
        .containsExactly(Status.IDLE, Status.WAITING, Status.TROUBLED, Status.WAITING);
  }

  /** The backoff also applies if the configured retry spec gives up at once. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void storeErrorsAreRetriedWithBackoff(boolean givesUp) {
    env.store.failure = UNAVAILABLE;
    LockOptions options = givesUp ? OPTIONS.retry(Retry.max(0)) : OPTIONS;

    SignalProbe<Long> probe = env.run(newLeadership(env.locker, options).whileLeader(ticks()));
    env.advanceTime(Duration.ofMinutes(1));

    assertThat(env.store.calls("acquire")).hasSizeBetween(10, 150);
    assertThat(probe.end).isNull();
  }

  @Test
  void leadershipIsLostDuringOutageAndRegainedAfterwards() {
    SignalProbe<Long> probe = env.run(leadership.whileLeader(ticks()));
    List<Status> statuses = recordStatuses(leadership);

    env.store.failure = UNAVAILABLE;
    env.advanceTime(Duration.ofSeconds(20));
    assertThat(workEvents).containsExactly("begun", "cancelled");
    env.store.failure = null;
    env.advanceTime(Duration.ofSeconds(10));

    assertThat(statuses)
        .containsExactly(Status.LEADING, Status.WAITING, Status.TROUBLED, Status.LEADING);
    assertThat(probe.end).isNull();
  }

  @ParameterizedTest
  @EnumSource(names = {"PERMISSION", "SERVER_STATE", "UNKNOWN_OUTCOME"})
  void permanentStoreErrorThatCanBeRepairedIsRetried(StoreProblem.Reason reason) {
    env.store.failure = new StoreFailure(reason, false, "no", null);
    List<Status> statuses = recordStatuses(leadership);
    env.run(leadership.whileLeader(ticks()));
    env.advanceTime(Duration.ofMinutes(1));

    env.store.failure = null;
    env.advanceTime(Duration.ofSeconds(5));

    assertThat(statuses)
        .containsExactly(Status.IDLE, Status.WAITING, Status.TROUBLED, Status.LEADING);
  }

  @ParameterizedTest
  @EnumSource(names = {"MISUSE", "UNAVAILABLE"})
  void misuseOrClosedStoreIsPropagated(StoreProblem.Reason reason) {
    env.store.failure = new StoreFailure(reason, false, "no", null);

    SignalProbe<Long> probe = env.run(leadership.whileLeader(ticks()));

    assertThat(probe.error(LockStoreException.class).isTransient()).isFalse();
  }

  @Test
  void closingLockerCancelsWorkAndSignalsError() {
    SignalProbe<Long> probe = env.run(leadership.whileLeader(ticks()));

    env.run(env.locker.close());
    env.advanceTime(Duration.ofSeconds(10));

    probe.error(LockerClosedException.class);
    assertThat(workEvents).containsExactly("begun", "cancelled");
  }

  @Test
  void secondSubscriptionIsRejectedUntilFirstEnds() {
    SignalProbe<Long> first = env.run(leadership.whileLeader(ticks()));

    assertThat(env.run(leadership.whileLeader(ticks())).error(IllegalStateException.class))
        .hasMessageContaining("leader already has a subscriber");
    env.cancel(first);

    assertThat(env.run(leadership.whileLeader(Flux.just(1))).value()).isEqualTo(1);
  }

  @Test
  void whileLeaderCanBeRepeated() {
    Flux<Integer> once = Flux.just(1).delayElements(SECOND, env.time);
    SignalProbe<Integer> probe = env.run(leadership.whileLeader(once).repeat(2));

    env.advanceTime(Duration.ofSeconds(3));

    assertThat(probe.values).containsExactly(1, 1, 1);
    assertThat(probe.error).isNull();
  }

  @Test
  void currentLockIsAvailableInWork() {
    SignalProbe<Lock> probe = env.run(leadership.whileLeader(CurrentLock.require("leader").flux()));

    assertThat(probe.value().keys()).containsExactly("leader");
  }

  @Test
  void subscriberDemandIsHonored() {
    SignalProbe<Long> probe =
        env.run(leadership.whileLeader(Flux.range(0, 100).map(Long::valueOf)), 3);

    assertThat(probe.values).containsExactly(0L, 1L, 2L);
    probe.request(2);
    env.time.advanceTime();

    assertThat(probe.values).hasSize(5);
  }

  @Test
  void invalidArgumentsAreRejectedEagerly() {
    assertThatThrownBy(() -> Leadership.of(env.locker, "", OPTIONS))
        .isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> Leadership.of(env.locker, "a", Duration.ZERO))
        .isInstanceOf(IllegalArgumentException.class);
  }
}
