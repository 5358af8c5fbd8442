// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.neverReplies;
import static io.monolock.engine.ScriptedStore.repliesAfter;
import static io.monolock.engine.ScriptedStore.replyLost;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.LockLostException;
import io.monolock.LockLostException.Reason;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.engine.ScriptedStore.StoreOperation;
import io.monolock.store.InVirtualTime.SignalProbe;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.reactivestreams.Publisher;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** A scope whose release finds a key gone does not report success. */
class LossAtReleaseTest {

  private static final Duration TTL = Duration.ofSeconds(9);

  enum Scope {
    WITH_LOCK,
    FINISH_ON_CANCEL,
    SHARED,
    FAIR,
    TRY_WITH_LOCK,
    WITH_LOCK_MANY,
    WITH_LOCK_FUTURE,
    RELEASE_AFTER,
    RELEASE_AFTER_UNSTOPPABLE_WORK,
    SEVERAL_KEYS,
    SEVERAL_PARTITIONS
  }

  private final VirtualLocker env = new VirtualLocker();

  /** Deletes the key, and ends before a refresh could notice. */
  private final Mono<String> losesKey = env.memory.forceRelease("a").thenReturn("done");

  private <T> SignalProbe<T> run(Scope scope, Mono<T> body) {
    ReactiveLocker locker = env.locker;
    LockOptions options = LockOptions.of(TTL);
    Publisher<T> call =
        switch (scope) {
          case WITH_LOCK -> locker.withLock("a", body);
          case FINISH_ON_CANCEL -> locker.withLock("a", options.finishOnCancel(true), body);
          case SHARED -> locker.withLock("a", options.shared(true), body);
          case FAIR -> locker.withLock("a", options.fair(true), body);
          case TRY_WITH_LOCK -> locker.tryWithLock("a", body);
          case WITH_LOCK_MANY -> locker.withLockMany("a", lock -> body);
          case WITH_LOCK_FUTURE -> locker.withLockFuture("a", body::toFuture);
          case RELEASE_AFTER -> locker.acquire("a").flatMap(lock -> lock.releaseAfter(body));
          case RELEASE_AFTER_UNSTOPPABLE_WORK ->
              locker.acquire("a").flatMap(lock -> lock.releaseAfter(body, Mono.empty()));
          case SEVERAL_KEYS -> locker.withLock(List.of("a", "b"), body);
          case SEVERAL_PARTITIONS ->
              ReactiveLocker.builder(new FirstLetterPartitionedStore(env.store))
                  .timer(env.time)
                  .publishOn(env.time)
                  .build()
                  .withLock(List.of("a", "b"), body);
        };
    return env.run(call);
  }

  private static void assertTaken(Throwable error) {
    assertThat(error)
        .isInstanceOfSatisfying(
            LockLostException.class,
            loss -> {
              assertThat(loss.reason()).isEqualTo(Reason.TAKEN);
              assertThat(loss.keys()).contains("a");
            });
  }

  @ParameterizedTest
  @EnumSource
  void scopeFails(Scope scope) {
    SignalProbe<String> probe = run(scope, losesKey);

    assertTaken(probe.error);
    assertThat(probe.values).hasSize(scope == Scope.WITH_LOCK_MANY ? 1 : 0);
    assertThat(env.isFree("b")).isTrue();
  }

  @ParameterizedTest
  @EnumSource
  void lossIsSuppressedByErrorOfBody(Scope scope) {
    Exception own = new Exception("own");

    SignalProbe<Object> probe = run(scope, losesKey.then(Mono.error(own)));

    assertThat(probe.error).isSameAs(own);
    assertThat(own.getSuppressed()).singleElement().satisfies(LossAtReleaseTest::assertTaken);
  }

  @Test
  void emptyBodyFails() {
    assertTaken(run(Scope.WITH_LOCK, losesKey.then()).error);
  }

  @Test
  void scopeWithWaitingSuccessorFails() {
    Duration work = Duration.ofSeconds(1);
    var first = run(Scope.WITH_LOCK, Mono.delay(work, env.time).then(losesKey));
    var second = run(Scope.WITH_LOCK, Mono.just("second"));

    env.advanceTime(work.multipliedBy(2));

    assertTaken(first.error);
    assertThat(second.value()).isEqualTo("second");
  }

  @Test
  void scopeFailsWhenItsWorkStopsAfterItsBody() {
    Duration work = Duration.ofSeconds(1);
    Mono<Void> stopped = Mono.delay(work, env.time).then(losesKey).then();
    var probe =
        env.run(
            env.locker.acquire("a").flatMap(lock -> lock.releaseAfter(Mono.just("done"), stopped)));

    env.advanceTime(work);

    assertTaken(probe.error);
  }

  @Test
  void lossOfInnerScopeReachesCallerOfOuterScope() {
    var probe = env.run(env.locker.withLock("outer", env.locker.withLock("a", losesKey)));

    assertTaken(probe.error);
    assertThat(env.isFree("outer")).isTrue();
  }

  @Test
  void valueIsDiscarded() {
    List<String> discarded = new ArrayList<>();

    env.run(
        Flux.from(env.locker.withLock("a", losesKey)).doOnDiscard(String.class, discarded::add));

    assertThat(discarded).containsExactly("done");
  }

  @Test
  void messageHasNoHintIfStoreKeepsLocksApart() {
    assertThat(run(Scope.WITH_LOCK, losesKey).error).hasMessageNotContaining("prefix");
  }

  @ParameterizedTest
  @EnumSource
  void releaseRepeatedAfterLostReplyKeepsResult(Scope scope) {
    env.store.next(StoreOperation.RELEASE, replyLost());
    SignalProbe<String> probe = run(scope, Mono.just("done"));

    env.advanceTime(Duration.ofMillis(500));

    assertThat(env.store.count(StoreOperation.RELEASE)).isGreaterThan(1);
    assertThat(probe.value()).isEqualTo("done");
  }

  @ParameterizedTest
  @EnumSource
  void unansweredReleaseKeepsResult(Scope scope) {
    env.store.always(StoreOperation.RELEASE, neverReplies());
    SignalProbe<String> probe = run(scope, losesKey);

    env.advanceTime(Duration.ofSeconds(1));

    assertThat(probe.value()).isEqualTo("done");
  }

  @Test
  void replyAfterDeadlineKeepsResult() {
    Duration ttl = Duration.ofMillis(300);
    env.store.next(StoreOperation.RELEASE, repliesAfter(ttl, env.time));
    var probe = env.run(env.locker.withLock("a", ttl, losesKey));

    env.advanceTime(ttl);

    assertThat(probe.value()).isEqualTo("done");
  }

  @Test
  void slowReplyBeforeDeadlineFailsScope() {
    Duration delay = Duration.ofMillis(300);
    env.store.next(StoreOperation.RELEASE, repliesAfter(delay, env.time));
    var probe = run(Scope.WITH_LOCK, losesKey);

    env.advanceTime(delay);

    assertTaken(probe.error);
  }

  @Test
  void releaseByBodyKeepsResult() {
    var intact = env.run(env.locker.withLock("a", lock -> lock.release()));
    var lost = env.run(env.locker.withLock("a", lock -> losesKey.then(lock.release())));

    assertThat(intact.value()).isTrue();
    assertThat(lost.value()).isFalse();
  }
}
