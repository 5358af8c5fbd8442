// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static io.monolock.engine.ScriptedStore.fails;
import static io.monolock.engine.ScriptedStore.neverReplies;
import static io.monolock.engine.ScriptedStore.repliesAfter;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.engine.ScriptedStore.CallOutcome;
import io.monolock.internal.adapter.LockerHealth;
import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.test.CapturedLog;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;
import reactor.util.retry.Retry;

/** What a locker logs about its acquisitions, on any store. */
class AcquisitionLogTest {

  private static final LockOptions OPTIONS = LockOptions.of(ofSeconds(30));

  @AutoClose private final CapturedLog log = new CapturedLog();
  private final VirtualLocker env = new VirtualLocker();

  private List<String> warnings() {
    return lines("WARN", "Acquisitions fail");
  }

  private List<String> recoveries() {
    return lines("INFO", "Acquisitions work again");
  }

  private List<String> lines(String level, String text) {
    return log.lines(level).stream().filter(line -> line.contains(text)).toList();
  }

  private void failWith(Reason reason) {
    env.store.next(ACQUIRE, fails(reason, reason != Reason.MISUSE));
    assertThat(env.run(env.locker.tryAcquire("failing")).error)
        .isInstanceOf(LockStoreException.class);
  }

  private void succeed() {
    assertThat(env.get(env.locker.withLock("working", Mono.just(1)))).isOne();
  }

  @Test
  void incidentLogsItsStartAndItsEnd() {
    failWith(Reason.SERVER_STATE);
    failWith(Reason.SERVER_STATE);
    assertThat(warnings()).singleElement().asString().contains("SERVER_STATE", "[failing]");
    assertThat(recoveries()).isEmpty();

    succeed();
    succeed();

    assertThat(recoveries()).singleElement().asString().contains("SERVER_STATE");
  }

  private List<String> health() {
    return ((LockerHealth) env.locker).failedAcquisitions();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void healthListsFailureUntilGrantOrThirtySeconds(boolean isGranted) {
    failWith(Reason.SERVER_STATE);
    env.advanceTime(ofSeconds(29));
    assertThat(health()).singleElement().asString().contains("SERVER_STATE by test");

    if (isGranted) {
      succeed();
    } else {
      env.advanceTime(ofSeconds(1));
    }

    assertThat(health()).isEmpty();
  }

  @Test
  void slowConnectIsReportedOnlyOnceTheCallerGivesUp() {
    StoreFailure connecting =
        new StoreFailure(Reason.UNAVAILABLE, true, "not ready", null).whileConnecting();
    env.store.always(
        ACQUIRE,
        new CallOutcome() {
          @Override
          public <T> Mono<T> of(Mono<T> call) {
            return Mono.delay(ofSeconds(1), env.time).then(Mono.error(connecting));
          }
        });

    env.run(env.locker.acquire("a", OPTIONS.waitAtMost(ofSeconds(10))));
    env.advanceTime(ofSeconds(9));
    assertThat(warnings()).isEmpty();
    assertThat(health()).isEmpty();
    env.advanceTime(ofSeconds(4));

    assertThat(warnings()).hasSize(1);
    assertThat(health()).hasSize(1);
  }

  @Test
  void grantToWaiterEndsItsOwnFailure() {
    env.get(env.otherLocker().acquire("a", LockOptions.of(ofSeconds(3))));
    env.store.next(ACQUIRE, fails(Reason.SERVER_STATE, true));

    var call = env.run(env.locker.withLock("a", OPTIONS, Mono.just(1)));
    env.advanceTime(ofSeconds(5));

    assertThat(call.value()).isOne();
    assertThat(recoveries()).hasSize(1);
    assertThat(health()).isEmpty();
  }

  @Test
  void grantToWaiterDoesNotEndRejectionThatSparesWaiters() {
    env.get(env.otherLocker().acquire("a", LockOptions.of(ofSeconds(3))));
    var call = env.run(env.locker.acquire("a", OPTIONS));
    env.store.next(
        ACQUIRE,
        new CallOutcome() {
          @Override
          public <T> Mono<T> of(Mono<T> retry) {
            return Mono.error(
                new StoreFailure(Reason.SERVER_STATE, true, "OOM", null).sparingWaiters());
          }
        });

    env.advanceTime(ofSeconds(5));

    assertThat(call.value()).isNotNull();
    assertThat(recoveries()).isEmpty();
    assertThat(health()).hasSize(1);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void firstFailureHasTheNodeThatTheStoreHasLearnedMeanwhile(boolean timesOut) {
    LockStore learning =
        new DelegatingLockStore(env.store) {
          @Override
          public String nodeOf(LockKeys keys) {
            return env.store.count(ACQUIRE) == 0 ? "" : "shard-1";
          }
        };
    ReactiveLocker locker =
        ReactiveLocker.builder(learning).timer(env.time).publishOn(env.time).build();
    env.store.next(
        ACQUIRE, timesOut ? ScriptedStore.neverReplies() : fails(Reason.PERMISSION, false));

    env.run(locker.acquire("a", OPTIONS.retry(Retry.max(0))));
    env.advanceTime(ofSeconds(3));

    assertThat(((LockerHealth) locker).failedAcquisitions())
        .singleElement()
        .asString()
        .contains("on shard-1");
  }

  @Test
  void anotherReasonWarnsAgain() {
    for (int round = 0; round < 3; round++) {
      failWith(Reason.SERVER_STATE);
      failWith(Reason.NOT_REPLICATED);
    }
    succeed();

    assertThat(warnings()).hasSize(2).last().asString().contains("NOT_REPLICATED");
    assertThat(recoveries()).singleElement().asString().contains("SERVER_STATE, NOT_REPLICATED");
  }

  @Test
  void failingShardIsReportedUntilItHasBeenQuiet() {
    for (int call = 0; call < 100; call++) {
      failWith(Reason.SERVER_STATE);
      succeed();
      env.advanceTime(ofSeconds(5));
    }
    assertThat(warnings()).hasSize(2);
    assertThat(recoveries()).hasSize(1);

    env.advanceTime(ofMinutes(1));
    succeed();

    assertThat(recoveries()).hasSize(2);
  }

  @Test
  void anotherKeyDoesNotEndMisuse() {
    failWith(Reason.MISUSE);
    succeed();

    assertThat(warnings()).hasSize(1);
    assertThat(recoveries()).isEmpty();
  }

  @Test
  void refusalShowsOnlyThatTheStoreIsReachable() {
    env.get(env.otherLocker().acquire("busy", OPTIONS));
    failWith(Reason.NOT_REPLICATED);
    env.store.next(ACQUIRE, neverReplies());

    env.run(env.locker.acquire("busy", OPTIONS));
    env.advanceTime(ofSeconds(5));

    assertThat(recoveries()).singleElement().asString().endsWith("[UNKNOWN_OUTCOME]");
  }

  @Test
  void shortWaitIsSilentAndNamesItsOwnLimit() {
    env.store.next(ACQUIRE, repliesAfter(ofMillis(700), env.time));

    var call = env.run(env.locker.acquire("a", OPTIONS.waitAtMost(ofMillis(200))));
    env.advanceTime(ofSeconds(5));

    assertThat(call.error(LockStoreException.class))
        .hasMessageContaining("waitAtMost is 200 ms")
        .hasMessageNotContaining("commandTimeout");
    assertThat(warnings()).isEmpty();
  }

  @Test
  void attemptThatOutlastsItsTtlNamesTheTtl() {
    env.store.always(ACQUIRE, neverReplies());

    var call = env.run(env.locker.acquire("a", LockOptions.of(ofMillis(100))));
    env.advanceTime(ofMinutes(1));

    assertThat(call.error).hasMessageContaining("ttl is 100 ms");
    assertThat(warnings()).singleElement().asString().contains("ttl is 100 ms");
  }

  @ParameterizedTest
  @ValueSource(ints = {200, 30_000})
  void lateGrantDoesNotEndIncident(int ttlMillis) {
    env.store.always(ACQUIRE, repliesAfter(ofSeconds(5), env.time));

    env.run(env.locker.tryAcquire("a", LockOptions.of(ofMillis(ttlMillis))));
    env.advanceTime(ofSeconds(20));

    assertThat(warnings()).hasSize(1);
    assertThat(recoveries()).isEmpty();
  }

  @Test
  void waiterThatRecoversAtOnceIsSilent() {
    env.store.next(ACQUIRE, fails(Reason.UNKNOWN_OUTCOME, true));
    var afterReset = env.run(env.locker.withLock("a", OPTIONS, Mono.just(1)));
    env.advanceTime(ofSeconds(5));
    env.store.next(ACQUIRE, repliesAfter(ofMillis(300), env.time));
    var afterSlowStart =
        env.run(env.locker.withLock("b", OPTIONS.ttl(ofMillis(200)), Mono.just(1)));
    env.advanceTime(ofSeconds(5));

    assertThat(afterReset.value()).isOne();
    assertThat(afterSlowStart.value()).isOne();
    assertThat(warnings()).isEmpty();
    assertThat(recoveries()).isEmpty();
  }

  @Test
  void waitForBusyKeyDoesNotCountAsFailing() {
    env.get(env.otherLocker().acquire("a", LockOptions.of(ofSeconds(7))));
    var call = env.run(env.locker.withLock("a", OPTIONS.ttl(ofMillis(200)), Mono.just(1)));
    env.advanceTime(ofSeconds(3));

    env.store.next(ACQUIRE, repliesAfter(ofMillis(300), env.time));
    env.advanceTime(ofSeconds(10));

    assertThat(call.value()).isOne();
    assertThat(warnings()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"false, 30000", "true, 30000", "true, 500"})
  void outageWarnsBeforeTheWaitEnds(boolean hangs, int ttlMillis) {
    env.store.always(ACQUIRE, hangs ? neverReplies() : fails(Reason.UNAVAILABLE, true));

    env.run(env.locker.acquire("a", OPTIONS.ttl(ofMillis(ttlMillis))));
    env.advanceTime(ofSeconds(4));

    assertThat(warnings()).hasSize(1);
  }

  private List<String> warningsOfNestedCall(String key, LockOptions options) {
    env.run(env.locker.withLock("outer", options, env.locker.acquire(key, options)));
    env.advanceTime(ofMinutes(1));
    return lines("WARN", "nested call");
  }

  @Test
  void waitForOwnScopeWarns() {
    assertThat(warningsOfNestedCall("outer", OPTIONS))
        .singleElement()
        .asString()
        .contains("An enclosing call holds [outer]", "ReentrantLocker");
  }

  @Test
  void waitForSameKeyInAnotherStoreIsSilent() {
    VirtualLocker other = new VirtualLocker();
    env.get(env.otherLocker().acquire("a", OPTIONS));

    var call = env.run(other.locker.withLock("a", OPTIONS, env.locker.acquire("a", OPTIONS)));
    other.advanceTime(Duration.ZERO);
    env.advanceTime(ofSeconds(20));
    other.advanceTime(Duration.ZERO);

    assertThat(call.error).isInstanceOf(LockNotAcquiredException.class);
    assertThat(lines("WARN", "nested call")).isEmpty();
  }

  @Test
  void nestedCallThatMayBeCorrectIsSilent() {
    env.get(env.otherLocker().acquire("busy", OPTIONS.ttl(ofMinutes(10))));

    assertThat(warningsOfNestedCall("busy", OPTIONS)).isEmpty();
    assertThat(warningsOfNestedCall("outer", OPTIONS.waitAtMost(Duration.ZERO))).isEmpty();
    assertThat(warningsOfNestedCall("outer", OPTIONS.permits(2).weight(2))).isEmpty();
    assertThat(warnings()).isEmpty();
  }
}
