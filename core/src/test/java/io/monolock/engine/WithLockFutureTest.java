// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.LockLostException;
import io.monolock.LockOptions;
import io.monolock.test.CapturedLog;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;
import reactor.core.publisher.SignalType;

/** A cancelled {@code withLockFuture} keeps its lock until the future completes. */
class WithLockFutureTest {

  private static final Duration TTL = Duration.ofSeconds(9);
  private static final Duration MOMENT = Duration.ofMillis(100);
  private static final LockOptions OPTIONS = LockOptions.of(TTL);

  private final VirtualLocker env = new VirtualLocker();
  private final CompletableFuture<String> future = new CompletableFuture<>();
  private final CapturedLog log = new CapturedLog();

  @AfterEach
  void restoreLog() {
    log.close();
  }

  private Mono<String> lockedFuture(LockOptions options) {
    return env.locker.withLockFuture("payment", options, () -> future);
  }

  private List<String> warnings() {
    return log.lines("WARN").stream().filter(line -> line.contains("[payment]")).toList();
  }

  private void assertHeldUntilFutureCompletes(String... keys) {
    assertThat(keys).noneMatch(env::isFree);
    assertThat(future.complete("paid")).isTrue();
    env.advanceTime(Duration.ZERO);
    assertThat(keys).allMatch(env::isFree);
  }

  @Test
  void lockIsHeldUntilFutureCompletes() {
    env.cancel(env.run(lockedFuture(OPTIONS)));
    env.advanceTime(TTL.minus(MOMENT));

    assertHeldUntilFutureCompletes("payment");
    assertThat(env.isIdle()).isTrue();
    assertThat(warnings()).isEmpty();
  }

  @Test
  void everyOverloadKeepsItsLock() {
    List.of(
            env.locker.withLockFuture("a", () -> future),
            env.locker.withLockFuture("b", TTL, () -> future),
            env.locker.withLockFuture("c", OPTIONS, () -> future),
            env.locker.withLockFuture(List.of("d"), () -> future),
            env.locker.withLockFuture(List.of("e"), TTL, () -> future),
            env.locker.withLockFuture(List.of("f"), OPTIONS, () -> future))
        .forEach(call -> env.cancel(env.run(call)));

    assertHeldUntilFutureCompletes("a", "b", "c", "d", "e", "f");
  }

  @Test
  void futureIsCancelledWithWarningOneTtlAfterCancellation() {
    var caller = env.run(lockedFuture(OPTIONS));
    env.advanceTime(TTL.multipliedBy(2));

    env.cancel(caller);
    env.advanceTime(TTL.minus(MOMENT));
    assertThat(future).isNotDone();
    env.advanceTime(MOMENT.multipliedBy(2));

    assertThat(future).isCancelled();
    assertThat(env.isFree("payment")).isTrue();
    assertThat(warnings()).singleElement().asString().contains("9000 ms", "finishOnCancel");
  }

  @Test
  void finishOnCancelRemovesLimit() {
    env.cancel(env.run(lockedFuture(OPTIONS.finishOnCancel(true))));
    env.advanceTime(TTL.multipliedBy(10));

    assertHeldUntilFutureCompletes("payment");
  }

  @Test
  void disabledFinishOnCancelReleasesAtOnce() {
    env.cancel(env.run(lockedFuture(OPTIONS.finishOnCancel(false))));

    assertThat(future).isCancelled();
    assertThat(env.isFree("payment")).isTrue();
    assertThat(warnings()).isEmpty();
  }

  @Test
  void cancelledWaiterDoesNotStartFuture() {
    var holder = env.get(env.locker.acquire("payment", TTL));
    env.cancel(env.run(lockedFuture(OPTIONS)));

    env.get(holder.release());

    assertThat(future.getNumberOfDependents()).isZero();
    assertThat(env.isFree("payment")).isTrue();
  }

  @Test
  void failureAfterCancellationIsLogged() {
    env.cancel(env.run(lockedFuture(OPTIONS)));

    future.completeExceptionally(new IllegalStateException("declined"));
    env.advanceTime(Duration.ZERO);

    assertThat(env.isFree("payment")).isTrue();
    assertThat(warnings()).singleElement().asString().contains("failed after it was cancelled");
  }

  @Test
  void lossCancelsFuture() {
    var caller = env.run(lockedFuture(OPTIONS));

    env.get(env.memory.forceRelease("payment"));
    env.advanceTime(TTL.dividedBy(2));

    assertThat(future).isCancelled();
    assertThat(caller.error).isInstanceOf(LockLostException.class);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void cancelledEnclosingScopesKeepTheirLocks(boolean finishOnCancel) {
    Mono<String> payment = lockedFuture(finishOnCancel ? OPTIONS.finishOnCancel(true) : OPTIONS);
    Duration shortTtl = TTL.dividedBy(9);

    env.cancel(
        env.run(
            env.locker.withLock(
                "customer", shortTtl, env.otherLocker().withLock("order", shortTtl, payment))));
    env.advanceTime(TTL.minus(MOMENT));

    assertHeldUntilFutureCompletes("customer", "order", "payment");
  }

  @Test
  void enclosingLockWaitsForFutureButItsResultDoesNot() {
    Mono<String> payment = lockedFuture(OPTIONS).timeout(MOMENT, env.time);
    var failed = env.run(env.locker.withLock("order", TTL, payment));
    var recovered =
        env.run(
            env.locker.withLock(
                "cart",
                TTL,
                env.locker
                    .withLockFuture("refund", TTL, () -> future)
                    .timeout(MOMENT, Mono.just("pending"), env.time)));

    env.advanceTime(MOMENT);

    assertThat(failed.error).isInstanceOf(TimeoutException.class);
    assertThat(recovered.value()).isEqualTo("pending");
    assertHeldUntilFutureCompletes("order", "payment", "cart", "refund");
  }

  @Test
  void enclosingLockIsReleasedAtLimitOfFuture() {
    env.cancel(env.run(env.locker.withLock("order", Duration.ofHours(1), lockedFuture(OPTIONS))));

    env.advanceTime(TTL.plus(MOMENT));

    assertThat(future).isCancelled();
    assertThat(List.of("order", "payment")).allMatch(env::isFree);
  }

  @Test
  void drainAndCloseWaitForFuture() {
    var caller = env.run(lockedFuture(OPTIONS));
    var shutdown = List.of(env.run(env.locker.drain()), env.run(env.locker.close()));

    env.advanceTime(Duration.ofSeconds(4));
    assertThat(shutdown).allMatch(step -> step.isPending());
    future.complete("paid");
    env.advanceTime(MOMENT);

    assertThat(caller.value()).isEqualTo("paid");
    assertThat(shutdown).allMatch(step -> step.end == SignalType.ON_COMPLETE);
  }
}
