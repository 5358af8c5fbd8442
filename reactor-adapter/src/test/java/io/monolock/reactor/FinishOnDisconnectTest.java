// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor;

import static io.monolock.reactor.LockOperators.finishOnDisconnect;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.LockerClosedException;
import io.monolock.ReactiveLocker;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.test.CapturedLog;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.SignalType;

class FinishOnDisconnectTest {

  private static final Duration TTL = Duration.ofSeconds(9);
  private static final Duration MOMENT = Duration.ofMillis(100);
  private static final LockOptions OPTIONS = LockOptions.of(TTL);

  private final VirtualTimeFixture env = new VirtualTimeFixture();
  private final ReactiveLocker locker = env.locker;
  private final CapturedLog log = new CapturedLog();

  /** The handler's work, which is cancelled with its subscription. */
  private final CompletableFuture<String> work = new CompletableFuture<>();

  private final Mono<String> working = Mono.fromFuture(work);

  @AfterEach
  void restoreLog() {
    log.close();
  }

  private <T> Mono<T> locked(Mono<T> body) {
    return locker.withLock("order", OPTIONS, body);
  }

  private Mono<Void> lockedStream() {
    return locker.withLockMany("feed", OPTIONS, lock -> Flux.from(working)).then();
  }

  private <T> SignalProbe<T> request(Mono<T> handler) {
    return env.run(handler.transform(finishOnDisconnect()));
  }

  private void requestAndDisconnect(Mono<?> handler) {
    env.cancel(request(handler));
  }

  private void finishWork() {
    assertThat(work.complete("done")).as("the work was still running").isTrue();
    env.advanceTime(Duration.ZERO);
  }

  private void assertCancelledAfter(Duration time) {
    env.advanceTime(time.minus(MOMENT));
    assertThat(work).isNotDone();
    env.advanceTime(MOMENT.multipliedBy(2));
    assertCancelledAndReleased();
  }

  private void assertCancelledAndReleased() {
    assertThat(work).isCancelled();
    assertThat(List.of("order", "feed")).allMatch(env::isFree);
  }

  private List<String> warnings() {
    return log.lines("WARN").stream().filter(line -> line.contains("[order]")).toList();
  }

  @Test
  void connectedClientReceivesResultWithoutTimeLimit() {
    var response = request(locked(working));

    env.advanceTime(TTL.multipliedBy(3));
    finishWork();

    assertThat(response.value()).isEqualTo("done");
  }

  @Test
  void lockedWorkFinishesAndItsValueIsDiscarded() {
    List<String> discarded = new ArrayList<>();
    env.cancel(
        env.run(
            locked(working)
                .transform(finishOnDisconnect())
                .doOnDiscard(String.class, discarded::add)));
    env.advanceTime(TTL.minus(MOMENT));
    assertThat(env.isFree("order")).isFalse();

    finishWork();
    env.advanceTime(TTL);

    assertThat(env.isFree("order")).isTrue();
    assertThat(discarded).containsExactly("done");
    assertThat(warnings()).isEmpty();
  }

  @Test
  void workAfterReleaseFinishes() {
    requestAndDisconnect(locked(Mono.just("charged")).then(working));

    assertThat(env.isFree("order")).isTrue();
    finishWork();
  }

  @Test
  void disconnectedRequestTakesFurtherLocks() {
    Mono<String> next = locker.withLock("stock", OPTIONS, working);
    requestAndDisconnect(locked(Mono.delay(MOMENT, env.time)).then(next));

    env.advanceTime(MOMENT);

    assertThat(env.isFree("stock")).isFalse();
    finishWork();
    assertThat(env.isFree("stock")).isTrue();
  }

  @Test
  void manuallyManagedLockProtectsRequest() {
    requestAndDisconnect(
        Mono.usingWhen(
            locker.acquire("order", OPTIONS), lock -> lock.whileHeld(working), Lock::release));

    finishWork();
    assertThat(env.isFree("order")).isTrue();
  }

  @Test
  void requestWithoutLockIsCancelledAtOnce() {
    requestAndDisconnect(working);

    assertThat(work).isCancelled();
  }

  @Test
  void waiterIsCancelledAtOnce() {
    Lock holder = env.run(env.otherLocker().acquire("order", OPTIONS)).value();
    requestAndDisconnect(locked(working));
    assertThat(locker.activity()).isEmpty();

    env.run(holder.release());
    env.advanceTime(TTL);

    assertThat(work.getNumberOfDependents()).isZero();
    assertThat(work).isNotDone();
  }

  @Test
  void eachSubscriptionIsItsOwnRequest() {
    Mono<String> handler = locked(working).transform(finishOnDisconnect());
    env.run(handler);

    env.cancel(env.run(handler));

    assertThat(locker.activity()).hasSize(1);
  }

  @Test
  void lockedStreamIsCancelledAtOnce() {
    requestAndDisconnect(lockedStream());

    assertCancelledAndReleased();
  }

  @Test
  void lockedStreamAfterSingleResultIsCancelledAtOnce() {
    requestAndDisconnect(locked(Mono.just("charged")).then(lockedStream()));

    assertCancelledAndReleased();
    assertThat(warnings()).isEmpty();
  }

  @Test
  void streamUnderManuallyManagedLockIsCancelledAtOnce() {
    requestAndDisconnect(
        Flux.usingWhen(
                locker.acquire("feed", OPTIONS), lock -> lock.whileHeldMany(working), Lock::release)
            .then());

    assertCancelledAndReleased();
  }

  @Test
  void disconnectTakesEffectWhenOnlyStreamIsLeft() {
    requestAndDisconnect(
        Mono.when(locked(Mono.delay(Duration.ofSeconds(1), env.time)), lockedStream()));

    assertCancelledAfter(Duration.ofSeconds(1));
  }

  @Test
  void lockedStreamInsideSingleResultFinishes() {
    requestAndDisconnect(locked(lockedStream()));

    finishWork();
    assertThat(List.of("order", "feed")).allMatch(env::isFree);
  }

  @Test
  void timeoutInHandlerCancelsAndReleasesAtOnce() {
    var response = request(locked(working).timeout(Duration.ofSeconds(1), env.time));

    assertCancelledAfter(Duration.ofSeconds(1));
    assertThat(response.error).isInstanceOf(TimeoutException.class);
  }

  @Test
  void timeoutInHandlerStillAppliesAfterDisconnect() {
    requestAndDisconnect(locked(working).timeout(Duration.ofSeconds(1), env.time));

    assertCancelledAfter(Duration.ofSeconds(1));
  }

  @Test
  void handlerIsCancelledWithWarningOneTtlAfterDisconnect() {
    var response = request(locked(working));
    env.advanceTime(TTL.multipliedBy(2));

    env.cancel(response);

    assertCancelledAfter(TTL);
    assertThat(warnings()).singleElement().asString().contains("request", "9000 ms");
  }

  @Test
  void longestTtlIsTheLimit() {
    Duration longest = TTL.multipliedBy(2);

    requestAndDisconnect(locker.withLock("customer", longest, locked(working)));

    assertCancelledAfter(longest);
  }

  @Test
  void bodyWithFinishOnCancelOutlastsLimit() {
    requestAndDisconnect(locker.withLock("order", OPTIONS.finishOnCancel(true), working));

    env.advanceTime(TTL.multipliedBy(10));

    assertThat(env.isFree("order")).isFalse();
    finishWork();
    assertThat(env.isFree("order")).isTrue();
  }

  @Test
  void limitsOfRequestAndFutureDoNotAddUp() {
    requestAndDisconnect(locker.withLockFuture("order", OPTIONS, () -> work));

    assertCancelledAfter(TTL);
    assertThat(warnings()).hasSize(1);
  }

  @Test
  void futureThatStartsAfterDisconnectGetsFullTtl() {
    Duration before = Duration.ofSeconds(5);

    requestAndDisconnect(
        locked(Mono.delay(before, env.time))
            .then(locker.withLockFuture("order", OPTIONS, () -> work)));

    assertCancelledAfter(before.plus(TTL));
  }

  @Test
  void failureAfterDisconnectIsLogged() {
    requestAndDisconnect(locked(working));

    work.completeExceptionally(new IllegalStateException("declined"));
    env.advanceTime(Duration.ZERO);

    assertThat(env.isFree("order")).isTrue();
    assertThat(warnings()).singleElement().asString().contains("failed after it was cancelled");
  }

  @Test
  void failureThatClientReceivesIsNotLogged() {
    Exception declined = new IllegalStateException("declined");

    assertThat(request(locked(Mono.error(declined))).error).isSameAs(declined);
    assertThat(warnings()).isEmpty();
  }

  @Test
  void drainWaitsForWorkAfterRelease() {
    requestAndDisconnect(locked(Mono.just("charged")).then(working));

    assertWaitsForWork(locker.drain());
  }

  @Test
  void drainWaitsForConnectedRequest() {
    var response = request(locked(working));

    assertWaitsForWork(locker.drain());
    assertThat(response.value()).isEqualTo("done");
  }

  @Test
  void closeWaitsForLockedWork() {
    requestAndDisconnect(locked(working));

    assertWaitsForWork(locker.close());
  }

  @Test
  void closeWaitsForNestedLockedWork() {
    requestAndDisconnect(locker.withLock("customer", OPTIONS, locked(working)));

    assertWaitsForWork(locker.close());
  }

  private void assertWaitsForWork(Mono<Void> shutdown) {
    var probe = env.run(shutdown);
    env.advanceTime(Duration.ofSeconds(4));
    assertThat(probe.isPending()).isTrue();
    finishWork();
    env.advanceTime(MOMENT);
    assertThat(probe.end).isEqualTo(SignalType.ON_COMPLETE);
  }

  @Test
  void closeCancelsLockedWorkAtCloseTimeout() {
    var response = request(locked(working));

    env.run(locker.close());
    env.advanceTime(Duration.ofSeconds(5).plus(MOMENT));

    assertThat(work).isCancelled();
    assertThat(response.error).isInstanceOf(LockerClosedException.class);
  }

  @Test
  void shutdownDoesNotWaitForStreamOrFinishedRequest() {
    request(locked(Mono.just("charged")));
    request(locked(Mono.just("charged")).then(lockedStream()));

    var shutdown = env.run(locker.drain().then(locker.close()));
    env.advanceTime(MOMENT);

    assertThat(shutdown.end).isEqualTo(SignalType.ON_COMPLETE);
    assertThat(work).isCancelled();
  }

  @Test
  void drainNamesKeysOfRequestThatOutlastsItsTimeout() {
    request(locked(Mono.just("charged")).then(working));

    var drain = env.run(ReentrantLocker.wrap(locker).drain(Duration.ofSeconds(20)));
    env.advanceTime(Duration.ofSeconds(20).plus(MOMENT));

    assertThat(drain.end).isEqualTo(SignalType.ON_COMPLETE);
    assertThat(warnings()).singleElement().asString().contains("still running after 20000 ms");
  }
}
