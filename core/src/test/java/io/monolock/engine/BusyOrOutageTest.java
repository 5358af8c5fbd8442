// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static io.monolock.engine.ScriptedStore.StoreOperation.RELEASE;
import static io.monolock.engine.ScriptedStore.fails;
import static io.monolock.engine.ScriptedStore.neverReplies;
import static java.time.Duration.ofHours;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import io.monolock.Lock;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.engine.ScriptedStore.CallOutcome;
import io.monolock.engine.ScriptedStore.StoreOperation;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.store.StoreProblem.Reason;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.util.retry.Retry;

/** While the store is unreachable, keys are busy only as long as a known holder's lease runs. */
class BusyOrOutageTest {

  private static final LockOptions OPTIONS =
      LockOptions.of(ofSeconds(30)).waitAtMost(ofSeconds(10));
  private static final List<String> A = List.of("a");

  private final VirtualLocker env = new VirtualLocker();

  /** Lets a waiter learn about the keys, and then makes the store unreachable. */
  private SignalProbe<Lock> waitIntoOutage(List<String> keys, LockOptions options) {
    SignalProbe<Lock> waiter = env.run(env.locker.acquire(keys, options));
    env.advanceTime(ofSeconds(1));
    startOutage(fails(Reason.UNAVAILABLE, true));
    return waiter;
  }

  private void startOutage(CallOutcome outcome) {
    Stream.of(StoreOperation.values()).forEach(operation -> env.store.always(operation, outcome));
  }

  private Throwable errorOf(SignalProbe<Lock> call) {
    env.advanceTime(ofSeconds(10));
    return call.error;
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void singleAttemptBehindWaiterFails(boolean hangs) {
    startOutage(hangs ? neverReplies() : fails(Reason.UNAVAILABLE, true));
    env.run(env.locker.acquire("a", OPTIONS));
    env.advanceTime(ofSeconds(3));

    assertThat(errorOf(env.run(env.locker.tryAcquire("a")))).isInstanceOf(LockStoreException.class);
  }

  @Test
  void singleAttemptBehindWaiterWaitsForStore() {
    startOutage(fails(Reason.UNAVAILABLE, true));
    env.run(env.locker.acquire("a", OPTIONS));
    var job = env.run(env.locker.tryAcquire("a", OPTIONS.waitForStore(ofMinutes(1))));
    env.advanceTime(ofSeconds(20));

    env.store.heal(ACQUIRE);
    env.advanceTime(ofSeconds(5));

    assertThat(job.value().isValid()).isTrue();
  }

  @Test
  void leaseOfAnotherHolderCountsUntilItExpires() {
    env.get(env.otherLocker().acquire("a", OPTIONS));
    waitIntoOutage(A, OPTIONS.waitAtMost(ofHours(1)).retry(Retry.fixedDelay(9, ofSeconds(20))));

    env.advanceTime(ofSeconds(28));
    assertThat(env.get(env.locker.tryAcquire("a").hasElement())).isFalse();
    env.advanceTime(ofSeconds(2));
    assertThat(env.run(env.locker.tryAcquire("a")).error).isInstanceOf(LockStoreException.class);
  }

  static Stream<Arguments> holderAndWaiter() {
    return Stream.of(
        arguments(OPTIONS, A, OPTIONS),
        arguments(OPTIONS.fair(true), A, OPTIONS.fair(true)),
        arguments(OPTIONS.shared(true), A, OPTIONS),
        arguments(OPTIONS, A, OPTIONS.shared(true)),
        arguments(OPTIONS.permits(2).weight(2), A, OPTIONS.permits(2)),
        arguments(OPTIONS, A, OPTIONS.token("t".repeat(22))),
        arguments(OPTIONS, List.of("a", "b"), OPTIONS));
  }

  @ParameterizedTest
  @MethodSource("holderAndWaiter")
  void pendingReleaseIsNoHolder(LockOptions held, List<String> keys, LockOptions wanted) {
    Lock lock = env.get(env.locker.acquire("a", held));
    var waiter = waitIntoOutage(keys, wanted);

    env.run(lock.release());

    assertThat(errorOf(waiter)).isInstanceOf(LockStoreException.class);
  }

  @ParameterizedTest
  @MethodSource("holderAndWaiter")
  void finishedReleaseIsNoHolder(LockOptions held, List<String> keys, LockOptions wanted) {
    Lock lock = env.get(env.locker.acquire("a", held));
    var waiter = waitIntoOutage(keys, wanted);
    env.store.heal(RELEASE);

    assertThat(env.get(lock.release())).isTrue();

    assertThat(errorOf(waiter)).isInstanceOf(LockStoreException.class);
  }

  @Test
  void keptKeyStaysBusy() {
    Lock lock = env.get(env.locker.acquire("a", OPTIONS));
    var waiter = waitIntoOutage(A, OPTIONS);

    env.run(lock.releaseAndKeepFor(ofMinutes(1)));

    assertThat(errorOf(waiter)).isInstanceOf(LockNotAcquiredException.class);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void remainingReaderKeepsKeyBusy(boolean isLocal) {
    LockOptions read = OPTIONS.shared(true);
    Lock lock = env.get(env.locker.acquire("a", read));
    env.get(
        isLocal
            ? env.locker.acquire("a", read)
            : env.otherLocker().acquire("a", read.ttl(ofMinutes(1))));
    var waiter = waitIntoOutage(A, OPTIONS);

    env.run(lock.release());

    assertThat(errorOf(waiter)).isInstanceOf(LockNotAcquiredException.class);
  }

  @Test
  void cleanupOfAttemptInDoubtDoesNotHideAnotherHolder() {
    env.get(env.otherLocker().acquire("a", OPTIONS));
    var waiter = waitIntoOutage(A, OPTIONS);
    startOutage(fails(Reason.UNKNOWN_OUTCOME, true));

    env.run(env.locker.tryAcquire(List.of("a", "b"), OPTIONS));

    assertThat(errorOf(waiter)).isInstanceOf(LockNotAcquiredException.class);
  }
}
