// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static io.monolock.engine.ScriptedStore.StoreOperation.LEAVE;
import static io.monolock.engine.ScriptedStore.StoreOperation.RELEASE;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.LockerClosedException;
import io.monolock.engine.ScriptedStore.HeldBack;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.SignalType;

/** A single attempt is never refused because of keys that its locker is already giving up. */
class SingleAttemptAfterCancelTest {

  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofSeconds(30));
  private static final Duration SECOND = Duration.ofSeconds(1);
  private static final Duration TWO_COMMAND_TIMEOUTS = Duration.ofSeconds(4);

  private final VirtualLocker v = new VirtualLocker();
  private final HeldBack slowCall = HeldBack.call();

  static Stream<LockOptions> variants() {
    return Stream.of(
        OPTIONS,
        OPTIONS.fair(true),
        OPTIONS.shared(true),
        OPTIONS.permits(2),
        OPTIONS.fenced(true),
        OPTIONS.token("t".repeat(22)));
  }

  private Mono<String> tryWork(String key) {
    return v.locker.tryWithLock(key, OPTIONS, Mono.just("done"));
  }

  private void assertSucceedsAfter(HeldBack obstacle, SignalProbe<String> attempt) {
    assertThat(attempt.isPending()).isTrue();
    obstacle.letThrough();
    v.pass(Duration.ZERO);
    assertThat(attempt.value()).isEqualTo("done");
  }

  private void assertRefused(SignalProbe<?> attempt) {
    assertThat(attempt.end).isEqualTo(SignalType.ON_COMPLETE);
    assertThat(attempt.values).isEmpty();
  }

  @Test
  void retryAfterATimeoutGetsTheLock() {
    AtomicInteger calls = new AtomicInteger();
    Mono<String> hangsOnce =
        Mono.defer(() -> calls.incrementAndGet() == 1 ? Mono.never() : Mono.just("done"));

    var result = v.run(v.locker.tryWithLock("a", hangsOnce).timeout(SECOND, v.time).retry(1));
    v.pass(SECOND);

    assertThat(result.value()).isEqualTo("done");
  }

  @ParameterizedTest
  @MethodSource("variants")
  void attemptWaitsForACancelledScopeOnOverlappingKeys(LockOptions options) {
    v.store.next(RELEASE, slowCall);
    Flux<Long> rows =
        v.locker.withLockMany(List.of("a", "b"), options, Flux.interval(SECOND, v.time));

    var attempt = v.run(rows.next().then(tryWork("b")));
    v.pass(SECOND);

    assertSucceedsAfter(slowCall, attempt);
  }

  @Test
  void attemptWaitsForAScopeNestedInTheCancelledOne() {
    Flux<Long> rows = v.locker.withLockMany("c", Flux.interval(SECOND, v.time));
    Flux<Long> nested = v.locker.withLockMany("a", v.locker.withLockMany("b", rows));

    var attempt = v.run(nested.next().then(tryWork("c")));
    v.pass(SECOND);

    assertThat(attempt.value()).isEqualTo("done");
  }

  @Test
  void attemptWaitsForACancelledAcquisitionInFlight() {
    HeldBack grant = HeldBack.answer();
    v.store.next(ACQUIRE, grant);
    v.cancel(v.run(v.locker.acquire("a", OPTIONS)));

    assertSucceedsAfter(grant, v.run(tryWork("a")));
  }

  @Test
  void fairAttemptWaitsForTheQueueEntryOfACancelledWaiter() {
    LockOptions fair = OPTIONS.fair(true);
    Lock other = v.get(v.another().acquire("a", fair));
    var waiter = v.run(v.locker.acquire("a", fair));
    v.pass(SECOND);
    v.store.next(LEAVE, slowCall);
    v.cancel(waiter);
    v.get(other.release());

    assertSucceedsAfter(slowCall, v.run(v.locker.tryWithLock("a", fair, Mono.just("done"))));
  }

  @Test
  void attemptWaitsForAReleaseThatIsBeingRetried() {
    v.store.next(RELEASE, ScriptedStore.fails(StoreProblem.Reason.UNAVAILABLE, true), slowCall);
    v.run(v.get(v.locker.acquire("a", OPTIONS)).release());

    var attempt = v.run(tryWork("a"));
    v.pass(SECOND);

    assertSucceedsAfter(slowCall, attempt);
  }

  @Test
  void refusalStandsIfTheReleaseOutlastsTheTimeLimit() {
    v.store.always(RELEASE, ScriptedStore.swallowed());
    v.run(v.get(v.locker.acquire("a", OPTIONS)).release());

    var attempt = v.run(v.locker.acquire("a", OPTIONS.waitAtMost(Duration.ZERO)));
    v.pass(TWO_COMMAND_TIMEOUTS.minusMillis(1));
    assertThat(attempt.isPending()).isTrue();
    v.pass(Duration.ofMillis(1));

    assertThat(attempt.error).isInstanceOf(LockNotAcquiredException.class);
  }

  @Test
  void attemptIsRepeatedOnlyOnceAndIgnoresLaterReleases() {
    LockOptions shared = OPTIONS.shared(true);
    Lock first = v.get(v.locker.acquire("a", shared));
    Lock second = v.get(v.locker.acquire("a", shared));
    v.store.next(RELEASE, slowCall, ScriptedStore.swallowed());
    v.run(first.release());
    var attempt = v.run(tryWork("a"));
    v.run(second.release());

    slowCall.letThrough();
    v.pass(Duration.ZERO);

    assertRefused(attempt);
    assertThat(v.observed.events).contains("notAcquired [a] attempts=2");
  }

  @Test
  void bodyThatFinishesAfterItsCancellationRefusesAtOnce() {
    v.cancel(v.run(v.locker.withLock("a", OPTIONS.finishOnCancel(true), Mono.never())));

    assertRefused(v.run(tryWork("a")));
  }

  @Test
  void releaseOfAnotherKeyDoesNotDelayARefusal() {
    v.get(v.another().acquire("a", OPTIONS));
    v.store.next(RELEASE, slowCall);
    v.run(v.get(v.locker.acquire("b", OPTIONS)).release());

    assertRefused(v.run(tryWork("a")));
  }

  @Test
  void waitingAttemptEndsOnCancellationAndOnClose() {
    v.store.next(RELEASE, slowCall);
    v.run(v.get(v.locker.acquire("a", OPTIONS)).release());
    v.cancel(v.run(tryWork("a")));
    var attempt = v.run(tryWork("a"));

    v.run(v.locker.close());
    slowCall.letThrough();
    v.pass(Duration.ZERO);

    assertThat(attempt.error).isInstanceOf(LockerClosedException.class);
    assertThat(v.store.count(ACQUIRE)).isEqualTo(3);
  }

  @Test
  void repeatedAttemptThatFindsLocalWaitersReportsTheEarlierRefusal() {
    Lock held = v.get(v.locker.acquire("a", OPTIONS));
    v.store.next(RELEASE, slowCall);
    v.run(held.release());
    var attempt = v.run(v.locker.acquire("a", OPTIONS.waitAtMost(Duration.ZERO)));
    v.store.next(ACQUIRE, HeldBack.call());
    v.run(v.locker.acquire("a", OPTIONS));
    v.run(v.locker.acquire("a", OPTIONS));

    slowCall.letThrough();
    v.pass(Duration.ZERO);

    assertThat(attempt.error)
        .isInstanceOfSatisfying(
            LockNotAcquiredException.class, busy -> assertThat(busy.retryAfter()).isPresent())
        .hasMessageNotContaining("never expires");
  }
}
