// SPDX-License-Identifier: Apache-2.0
package io.monolock.micrometer;

import static io.monolock.micrometer.FaultyStore.fails;
import static io.monolock.micrometer.FaultyStore.repliesAfter;
import static java.util.Objects.requireNonNull;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MockClock;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.Timer;
import io.micrometer.core.instrument.simple.SimpleConfig;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.store.StoreProblem;
import io.monolock.test.CapturedLog;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import reactor.core.Disposable;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;
import reactor.util.context.Context;
import reactor.util.retry.Retry;

/** The meters reflect every outcome of an acquisition and a hold. */
class MicrometerLockObserverTest {

  private static final Duration TTL = Duration.ofSeconds(9);
  private static final LockOptions OPTIONS = LockOptions.of(TTL);

  private final MeteredLocker metered = new MeteredLocker();

  private Lock acquireLock(ReactiveLocker locker, String key) {
    return requireNonNull(metered.get(locker.acquire(key, TTL)));
  }

  private void assertNothingIsOpen() {
    assertThat(metered.value("monolock.waiting")).isZero();
    assertThat(metered.value("monolock.held")).isZero();
    assertThat(metered.observer.size()).isZero();
  }

  @Test
  void eachModeHasItsOwnMeters() {
    for (String mode : List.of("shared", "permit", "exclusive")) {
      LockOptions options =
          switch (mode) {
            case "shared" -> OPTIONS.shared(true);
            case "permit" -> OPTIONS.permits(2);
            default -> OPTIONS;
          };
      Lock lock = requireNonNull(metered.get(metered.locker.acquire(mode, options)));
      assertThat(metered.value("monolock.held", "mode", mode)).isEqualTo(1);
      metered.run(lock.release());
      assertThat(metered.value("monolock.acquisitions", "mode", mode)).isEqualTo(1);
    }
    assertNothingIsOpen();
  }

  @Test
  void holdIsMeasuredFromGrantToRelease() {
    Lock lock = acquireLock(metered.locker, "a");
    assertThat(metered.value("monolock.held")).isEqualTo(1);
    metered.time.advanceTimeBy(Duration.ofSeconds(4));
    metered.run(lock.release());

    Timer hold = metered.registry.get("monolock.hold").tags("outcome", "released").timer();
    assertThat(hold.count()).isEqualTo(1);
    assertThat(hold.totalTime(SECONDS)).isEqualTo(4);
    assertThat(metered.value("monolock.acquisitions", "outcome", "granted")).isEqualTo(1);
    assertThat(metered.registry.get("monolock.wait").tags("granted", "true").timer().count())
        .isEqualTo(1);
    assertNothingIsOpen();
  }

  @Test
  void waiterIsCountedAsContendedAndTimed() {
    Lock other = acquireLock(metered.otherLocker(), "a");
    metered.run(metered.locker.withLock("a", TTL, Mono.empty()));
    assertThat(metered.value("monolock.waiting")).isEqualTo(1);
    assertThat(metered.value("monolock.contended")).isEqualTo(1);
    metered.time.advanceTimeBy(Duration.ofSeconds(3));

    metered.run(other.release());
    metered.time.advanceTimeBy(Duration.ofSeconds(2));

    Timer wait = metered.registry.get("monolock.wait").tags("granted", "true").timer();
    assertThat(wait.totalTime(SECONDS)).isBetween(3.0, 5.0);
    assertNothingIsOpen();
  }

  @Test
  void unsuccessfulSingleAttemptIsCountedAsRefused() {
    acquireLock(metered.otherLocker(), "a");

    metered.run(metered.locker.tryAcquire("a", TTL));
    metered.run(metered.locker.acquire("a", OPTIONS.waitAtMost(Duration.ZERO)));

    assertThat(metered.value("monolock.acquisitions", "outcome", "refused")).isEqualTo(2);
    assertThat(metered.value("monolock.contended")).isZero();
    assertNothingIsOpen();
  }

  @Test
  void expiredWaitIsCountedAsTimedOut() {
    Lock other = acquireLock(metered.otherLocker(), "a");
    metered.run(other.extend(Duration.ofMinutes(1)));

    metered.run(metered.locker.acquire("a", OPTIONS.waitAtMost(Duration.ofSeconds(5))));
    metered.time.advanceTimeBy(Duration.ofSeconds(5));

    assertThat(metered.value("monolock.acquisitions", "outcome", "timed_out")).isEqualTo(1);
    Timer wait = metered.registry.get("monolock.wait").tags("granted", "false").timer();
    assertThat(wait.totalTime(SECONDS)).isEqualTo(5);
    assertNothingIsOpen();
  }

  @Test
  void cancelledWaiterIsCountedAsCancelled() {
    acquireLock(metered.otherLocker(), "a");
    Disposable waiter = metered.run(metered.locker.acquire("a", TTL));

    waiter.dispose();
    metered.time.advanceTime();

    assertThat(metered.value("monolock.acquisitions", "outcome", "cancelled")).isEqualTo(1);
    assertNothingIsOpen();
  }

  @Test
  void storeErrorIsCountedByReason() {
    metered.store.onAcquire = fails(StoreProblem.Reason.PERMISSION, false);

    metered.run(metered.locker.acquire("a", TTL));

    assertThat(metered.value("monolock.acquisitions", "outcome", "store_trouble")).isEqualTo(1);
    assertThat(metered.value("monolock.store.trouble", "reason", "permission")).isEqualTo(1);
    assertThat(metered.value("monolock.store.trouble")).isEqualTo(1);
    assertNothingIsOpen();
  }

  @Test
  void waiterOfClosingLockerIsCountedAsClosed() {
    Lock other = acquireLock(metered.otherLocker(), "a");
    metered.run(other.extend(Duration.ofMinutes(1)));
    metered.run(metered.locker.acquire("a", TTL));

    metered.run(metered.locker.close());

    assertThat(metered.value("monolock.acquisitions", "outcome", "closed")).isEqualTo(1);
    assertNothingIsOpen();
  }

  @Test
  void retrySpecErrorIsCountedAsFailed() {
    acquireLock(metered.otherLocker(), "a");
    Retry spec =
        Retry.from(signals -> signals.concatMap(any -> Mono.error(new IllegalStateException())));

    metered.run(metered.locker.acquire("a", OPTIONS.retry(spec)));
    metered.time.advanceTimeBy(Duration.ofSeconds(1));

    assertThat(metered.errors).singleElement().isInstanceOf(IllegalStateException.class);
    assertThat(metered.value("monolock.acquisitions", "outcome", "failed")).isEqualTo(1);
    assertNothingIsOpen();
  }

  @Test
  void lossIsCountedByReasonAndEndsHold() {
    MockClock clock = new MockClock();
    MeteredLocker metered =
        new MeteredLocker(new SimpleMeterRegistry(SimpleConfig.DEFAULT, clock), b -> b);
    metered.run(metered.locker.withLock("a", TTL, Mono.never()));
    clock.add(Duration.ofSeconds(2));
    metered.run(metered.locker.forceRelease("a"));

    metered.time.advanceTimeBy(TTL.dividedBy(3));

    assertThat(metered.value("monolock.lost", "reason", "taken")).isEqualTo(1);
    assertThat(metered.value("monolock.lost")).isEqualTo(1);
    Timer hold = metered.registry.get("monolock.hold").tags("outcome", "lost").timer();
    assertThat(hold.totalTime(SECONDS)).isEqualTo(2, within(0.001));
    assertThat(metered.registry.get("monolock.hold").tags("outcome", "not_ours").timer().count())
        .isZero();
    assertThat(metered.value("monolock.held")).isZero();
    assertThat(metered.observer.size()).isZero();
  }

  @Test
  void releaseByHandleWithSameTokenIsCountedAsLoss() {
    LockOptions options = OPTIONS.token("abcdefghijklmnopqrstuv");
    Lock one = requireNonNull(metered.get(metered.locker.acquire("a", options)));
    Lock other = requireNonNull(metered.get(metered.locker.acquire("a", options)));

    metered.run(one.release());

    assertThat(other.isValid()).isFalse();
    assertThat(metered.value("monolock.lost", "reason", "released")).isEqualTo(1);
    assertNothingIsOpen();
  }

  @Test
  void unreleasedHandleIsCountedAsExpired() {
    acquireLock(metered.locker, "a");

    metered.time.advanceTimeBy(TTL);

    assertThat(metered.value("monolock.lost", "reason", "expired")).isEqualTo(1);
    assertNothingIsOpen();
  }

  @Test
  void releaseOfMissingKeyIsCountedAsNotOurs() {
    Lock lock = acquireLock(metered.locker, "a");
    metered.run(metered.locker.forceRelease("a"));

    metered.run(lock.release());

    assertThat(metered.registry.get("monolock.hold").tags("outcome", "not_ours").timer().count())
        .isEqualTo(1);
    assertNothingIsOpen();
  }

  @Test
  void lossDetectedAtReleaseIsCountedOnceInItsMode() {
    Lock lock = requireNonNull(metered.get(metered.locker.acquire("a", OPTIONS.shared(true))));
    metered.run(metered.locker.forceRelease("a"));

    metered.run(lock.release());
    metered.run(lock.release());

    assertThat(metered.value("monolock.lost", "reason", "taken", "mode", "shared")).isEqualTo(1);
    assertThat(metered.value("monolock.lost")).isEqualTo(1);
    assertNothingIsOpen();
  }

  @Test
  void failedRefreshIsCountedByReason() {
    metered.store.onExtend = fails(StoreProblem.Reason.SERVER_STATE, true);
    Disposable body = metered.run(metered.locker.withLock("a", TTL, Mono.never()));

    metered.time.advanceTimeBy(TTL.dividedBy(3));
    body.dispose();
    metered.time.advanceTime();

    assertThat(metered.value("monolock.refresh.failures", "reason", "server_state")).isPositive();
    assertNothingIsOpen();
  }

  @Test
  void grantAfterCancellationIsCountedAsAbandoned() {
    Sinks.Empty<Void> gate = Sinks.empty();
    metered.store.onAcquire = repliesAfter(gate.asMono());
    Disposable caller = metered.run(metered.locker.acquire("a", TTL));

    caller.dispose();
    gate.tryEmitEmpty();
    metered.time.advanceTime();

    assertThat(metered.value("monolock.abandoned")).isEqualTo(1);
    assertThat(metered.value("monolock.acquisitions", "outcome", "cancelled")).isEqualTo(1);
    assertNothingIsOpen();
  }

  @Test
  void abandonedPermitIsCountedInPermitMode() {
    Set<String> keys = Set.of("a");
    Throwable cancelled = LockNotAcquiredException.cancelled(keys, 1, Duration.ZERO);

    metered.observer.asked(1, keys, OPTIONS.permits(2), Context.empty());
    metered.observer.notAcquired(1, keys, Duration.ZERO, 1, cancelled);
    metered.observer.abandoned(1, keys);

    assertThat(metered.value("monolock.abandoned", "mode", "permit")).isEqualTo(1);
    assertThat(metered.value("monolock.abandoned", "mode", "exclusive")).isZero();
    assertNothingIsOpen();
  }

  @Test
  void attachedLockIsCountedOnlyWhenLost() {
    Lock lock = acquireLock(metered.otherLocker(), "a");
    Lock attached = metered.get(metered.locker.attach(Set.of("a"), lock.token(), OPTIONS));
    assertThat(attached).isNotNull();
    assertThat(metered.value("monolock.held")).isZero();

    metered.time.advanceTimeBy(TTL);

    assertThat(metered.value("monolock.lost", "reason", "expired")).isEqualTo(1);
    assertNothingIsOpen();
  }

  @Test
  void observersSharingRegistryAddUp() {
    MicrometerLockObserver second;
    try (CapturedLog log = new CapturedLog()) {
      second = MicrometerLockObserver.create(metered.registry);
      assertThat(log.lines("WARN")).isEmpty();
    }
    ReactiveLocker locker =
        ReactiveLocker.builder(InMemoryLockStore.create(metered.time))
            .timer(metered.time)
            .publishOn(metered.time)
            .observer(second)
            .build();

    Lock one = acquireLock(metered.locker, "a");
    Lock other = acquireLock(locker, "a");
    assertThat(metered.value("monolock.held")).isEqualTo(2);
    assertThat(metered.value("monolock.acquisitions")).isEqualTo(2);

    metered.run(one.release());
    assertThat(metered.value("monolock.held")).isEqualTo(1);
    metered.run(other.release());
    assertThat(metered.value("monolock.held")).isZero();
  }

  @Test
  void tagsDistinguishLockersInOneRegistry() {
    SimpleMeterRegistry registry = new SimpleMeterRegistry();
    MeteredLocker one = new MeteredLocker(registry, b -> b.tags(Tags.of("locker", "one")));
    new MeteredLocker(registry, b -> b.tags(Tags.of("locker", "two")));

    one.run(one.locker.acquire("a", TTL));

    assertThat(one.value("monolock.held", "locker", "one")).isEqualTo(1);
    assertThat(one.value("monolock.held", "locker", "two")).isZero();
  }

  @Test
  void untaggedLockerHasOwnGaugesBesideTaggedLocker() {
    SimpleMeterRegistry registry = new SimpleMeterRegistry();
    new MeteredLocker(registry, b -> b.tags(Tags.of("locker", "one")));
    MeteredLocker plain = new MeteredLocker(registry, b -> b);

    plain.run(plain.locker.acquire("a", TTL));

    assertThat(registry.find("monolock.held").gauges())
        .filteredOn(gauge -> gauge.getId().getTag("locker") == null)
        .singleElement()
        .returns(1.0, Gauge::value);
  }

  @Test
  void closingLockerDuringOutageResetsGauges() {
    acquireLock(metered.locker, "a");
    metered.store.onRelease = FaultyStore.neverReplies();

    metered.run(metered.locker.close());
    metered.time.advanceTimeBy(Duration.ofSeconds(10));

    assertNothingIsOpen();
  }

  @Test
  void outOfOrderEventsLeaveGaugesAtZero() {
    Set<String> keys = Set.of("a");
    MicrometerLockObserver observer = metered.observer;

    observer.waiting(1, keys);
    observer.asked(2, keys, OPTIONS, Context.empty());
    observer.acquired(2, keys, Duration.ZERO, 1);
    observer.waiting(2, keys);
    observer.released(2, keys, Duration.ZERO, true);
    observer.lost(2, keys, LockLostException.Reason.EXPIRED);
    observer.released(2, keys, Duration.ZERO, true);

    assertThat(
            metered.registry.get("monolock.hold").timers().stream().mapToLong(Timer::count).sum())
        .isEqualTo(1);
    assertNothingIsOpen();
  }
}
