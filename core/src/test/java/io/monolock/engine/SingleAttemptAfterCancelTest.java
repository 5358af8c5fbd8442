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
import io.monolock.ReactiveLocker;
import io.monolock.engine.ScriptedStore.HeldBack;
import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.SignalType;

/** A single attempt is never refused because of keys that its locker is already releasing. */
class SingleAttemptAfterCancelTest {

  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofSeconds(30));
  private static final Duration SECOND = Duration.ofSeconds(1);
  private static final Duration TWO_COMMAND_TIMEOUTS = Duration.ofSeconds(4);

  private final VirtualLocker env = new VirtualLocker();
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
    return env.locker.tryWithLock(key, OPTIONS, Mono.just("done"));
  }

  private void assertSucceedsAfter(HeldBack obstacle, SignalProbe<String> attempt) {
    assertThat(attempt.isPending()).isTrue();
    obstacle.letThrough();
    env.advanceTime(Duration.ZERO);
    assertThat(attempt.value()).isEqualTo("done");
  }

  private void assertRefused(SignalProbe<?> attempt) {
    assertThat(attempt.end).isEqualTo(SignalType.ON_COMPLETE);
    assertThat(attempt.values).isEmpty();
  }

  @Test
  void retryAfterTimeoutAcquiresLock() {
    AtomicInteger calls = new AtomicInteger();
    Mono<String> hangsOnce =
        Mono.defer(() -> calls.incrementAndGet() == 1 ? Mono.never() : Mono.just("done"));

    var result = env.run(env.locker.tryWithLock("a", hangsOnce).timeout(SECOND, env.time).retry(1));
    env.advanceTime(SECOND);

    assertThat(result.value()).isEqualTo("done");
  }

  @ParameterizedTest
  @MethodSource("variants")
  void attemptWaitsForCancelledScopeOnOverlappingKeys(LockOptions options) {
    env.store.next(RELEASE, slowCall);
    Flux<Long> rows =
        env.locker.withLockMany(List.of("a", "b"), options, Flux.interval(SECOND, env.time));

    var attempt = env.run(rows.next().then(tryWork("b")));
    env.advanceTime(SECOND);

    assertSucceedsAfter(slowCall, attempt);
  }

  @ParameterizedTest
  @CsvSource({"false, false", "true, false", "false, true"})
  void attemptWithTokenOfEnclosingScopeWaitsForReleaseOfAnotherKey(
      boolean isPartitioned, boolean isScopeOfOtherLocker) {
    LockStore store =
        new DelegatingLockStore(env.store) {
          @Override
          public List<LockKeys> partition(LockKeys keys) {
            return isPartitioned
                ? keys.asList().stream().map(LockKeys::of).toList()
                : List.of(keys);
          }
        };
    ReactiveLocker.Builder builder =
        ReactiveLocker.builder(store).timer(env.time).publishOn(env.time);
    ReactiveLocker locker = builder.build();
    ReactiveLocker outer = isScopeOfOtherLocker ? builder.build() : locker;
    LockOptions sameToken = OPTIONS.token("t".repeat(22));
    Lock other = env.get(locker.acquire("b", OPTIONS));
    env.store.next(RELEASE, slowCall);
    env.run(other.release());
    Mono<String> both = locker.tryAcquire(List.of("a", "b"), sameToken).map(lock -> "done");

    assertSucceedsAfter(slowCall, env.run(outer.withLock("a", sameToken, both)));
  }

  @Test
  void attemptWithAnotherTokenInsideItsOwnLockIsRefusedAtOnce() {
    Lock other = env.get(env.locker.acquire("b", OPTIONS));
    env.store.next(RELEASE, slowCall);
    env.run(other.release());
    Mono<Lock> both = env.locker.tryAcquire(List.of("a", "b"), OPTIONS.token("t".repeat(22)));

    assertRefused(env.run(env.locker.withLock("a", OPTIONS, both)));
  }

  @Test
  void readerInsideReadLockWaitsForReleaseOfAnotherKey() {
    LockOptions shared = OPTIONS.shared(true);
    Lock writer = env.get(env.locker.acquire("b", OPTIONS));
    env.store.next(RELEASE, slowCall);
    env.run(writer.release());
    Mono<String> both = env.locker.tryWithLock(List.of("a", "b"), shared, Mono.just("done"));

    assertSucceedsAfter(slowCall, env.run(env.locker.withLock("a", shared, both)));
  }

  @Test
  void attemptWaitsForScopeNestedInCancelledScope() {
    Flux<Long> rows = env.locker.withLockMany("c", Flux.interval(SECOND, env.time));
    Flux<Long> nested = env.locker.withLockMany("a", env.locker.withLockMany("b", rows));

    var attempt = env.run(nested.next().then(tryWork("c")));
    env.advanceTime(SECOND);

    assertThat(attempt.value()).isEqualTo("done");
  }

  @Test
  void attemptWaitsForCancelledAcquisitionInFlight() {
    HeldBack grant = HeldBack.reply();
    env.store.next(ACQUIRE, grant);
    env.cancel(env.run(env.locker.acquire("a", OPTIONS)));

    assertSucceedsAfter(grant, env.run(tryWork("a")));
  }

  @Test
  void fairAttemptWaitsForQueueEntryOfCancelledWaiter() {
    LockOptions fair = OPTIONS.fair(true);
    Lock other = env.get(env.otherLocker().acquire("a", fair));
    var waiter = env.run(env.locker.acquire("a", fair));
    env.advanceTime(SECOND);
    env.store.next(LEAVE, slowCall);
    env.cancel(waiter);
    env.get(other.release());

    assertSucceedsAfter(slowCall, env.run(env.locker.tryWithLock("a", fair, Mono.just("done"))));
  }

  @Test
  void attemptWaitsForReleaseThatIsBeingRetried() {
    env.store.next(RELEASE, ScriptedStore.fails(StoreProblem.Reason.UNAVAILABLE, true), slowCall);
    env.run(env.get(env.locker.acquire("a", OPTIONS)).release());

    var attempt = env.run(tryWork("a"));
    env.advanceTime(SECOND);

    assertSucceedsAfter(slowCall, attempt);
  }

  @Test
  void attemptIsRefusedIfReleaseOutlastsTimeLimit() {
    env.store.always(RELEASE, ScriptedStore.neverReplies());
    env.run(env.get(env.locker.acquire("a", OPTIONS)).release());

    var attempt = env.run(env.locker.acquire("a", OPTIONS.waitAtMost(Duration.ZERO)));
    env.advanceTime(TWO_COMMAND_TIMEOUTS.minusMillis(1));
    assertThat(attempt.isPending()).isTrue();
    env.advanceTime(Duration.ofMillis(1));

    assertThat(attempt.error).isInstanceOf(LockNotAcquiredException.class);
  }

  @Test
  void attemptIsRepeatedOnlyOnceAndIgnoresLaterReleases() {
    LockOptions shared = OPTIONS.shared(true);
    Lock first = env.get(env.locker.acquire("a", shared));
    Lock second = env.get(env.locker.acquire("a", shared));
    env.store.next(RELEASE, slowCall, ScriptedStore.neverReplies());
    env.run(first.release());
    var attempt = env.run(tryWork("a"));
    env.run(second.release());

    slowCall.letThrough();
    env.advanceTime(Duration.ZERO);

    assertRefused(attempt);
    assertThat(env.observed.events).contains("notAcquired [a] attempts=2");
  }

  @Test
  void attemptIsRefusedImmediatelyDuringFinishOnCancelBody() {
    env.cancel(env.run(env.locker.withLock("a", OPTIONS.finishOnCancel(true), Mono.never())));

    assertRefused(env.run(tryWork("a")));
  }

  @Test
  void releaseOfOtherKeyDoesNotDelayRefusal() {
    env.get(env.otherLocker().acquire("a", OPTIONS));
    env.store.next(RELEASE, slowCall);
    env.run(env.get(env.locker.acquire("b", OPTIONS)).release());

    assertRefused(env.run(tryWork("a")));
  }

  @Test
  void waitingAttemptEndsOnCancellationAndOnClose() {
    env.store.next(RELEASE, slowCall);
    env.run(env.get(env.locker.acquire("a", OPTIONS)).release());
    env.cancel(env.run(tryWork("a")));
    var attempt = env.run(tryWork("a"));

    env.run(env.locker.close());
    slowCall.letThrough();
    env.advanceTime(Duration.ZERO);

    assertThat(attempt.error).isInstanceOf(LockerClosedException.class);
    assertThat(env.store.count(ACQUIRE)).isEqualTo(3);
  }

  @Test
  void repeatedAttemptBehindLocalWaitersReportsEarlierRefusal() {
    Lock held = env.get(env.locker.acquire("a", OPTIONS));
    env.store.next(RELEASE, slowCall);
    env.run(held.release());
    var attempt = env.run(env.locker.acquire("a", OPTIONS.waitAtMost(Duration.ZERO)));
    env.store.next(ACQUIRE, HeldBack.call());
    env.run(env.locker.acquire("a", OPTIONS));
    env.run(env.locker.acquire("a", OPTIONS));

    slowCall.letThrough();
    env.advanceTime(Duration.ZERO);

    assertThat(attempt.error)
        .isInstanceOfSatisfying(
            LockNotAcquiredException.class, busy -> assertThat(busy.retryAfter()).isPresent())
        .hasMessageNotContaining("never expires");
  }
}
