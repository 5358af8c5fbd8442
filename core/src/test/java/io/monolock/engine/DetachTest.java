// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static io.monolock.engine.ScriptedStore.StoreOperation.EXTEND;
import static io.monolock.engine.ScriptedStore.StoreOperation.RELEASE;
import static io.monolock.engine.ScriptedStore.delayedByBrokenConnection;
import static io.monolock.engine.ScriptedStore.neverReplies;
import static io.monolock.engine.ScriptedStore.replyLost;
import static io.monolock.engine.ScriptedStore.succeeds;
import static java.time.Duration.ofHours;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.engine.ScriptedStore.CallOutcome;
import io.monolock.engine.ScriptedStore.HeldBack;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.lang.ref.WeakReference;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;

/** Once {@code releaseAndKeepFor} has emitted true, the giver leaves the keys alone. */
class DetachTest {

  private static final LockOptions OPTIONS = LockOptions.of(ofSeconds(30));
  private static final String TOKEN = "t".repeat(22);

  private final VirtualLocker env = new VirtualLocker();

  static Stream<LockOptions> options() {
    return Stream.of(OPTIONS, OPTIONS.fair(true), OPTIONS.shared(true), OPTIONS.permits(2));
  }

  private Lock acquireAfter(CallOutcome firstAttempt, LockOptions options) {
    env.store.next(ACQUIRE, firstAttempt);
    var call = env.run(env.locker.acquire("a", options));
    env.advanceTime(ofSeconds(5));
    return call.value();
  }

  private Lock detach(Lock lock, LockOptions options) {
    String token = lock.token();
    System.gc(); // Pending cleanups are referenced weakly.
    assertThat(env.get(lock.releaseAndKeepFor(ofSeconds(4)))).isTrue();
    return env.get(env.otherLocker().attach(lock.keys(), token, options.ttl(ofHours(1))));
  }

  @Test
  void acquisitionThatIsNeverAnsweredIsForgotten() {
    env.store.always(ACQUIRE, ScriptedStore.neverReplies());
    ReactiveLocker unobserved =
        ReactiveLocker.builder(env.store).timer(env.time).publishOn(env.time).build();
    WeakReference<String> key = tryToAcquireNewKey(unobserved);
    env.advanceTime(ofHours(1));

    await()
        .untilAsserted(
            () -> {
              System.gc();
              assertThat(key.get()).isNull();
            });
    env.run(unobserved.close()); // It has to stay reachable until here.
  }

  private WeakReference<String> tryToAcquireNewKey(ReactiveLocker locker) {
    String key = "key:" + env.store.count(ACQUIRE);
    env.run(locker.tryAcquire(key, OPTIONS));
    return new WeakReference<>(key);
  }

  private void assertKeepsItsLease(Lock received) {
    env.advanceTime(ofMinutes(1));
    assertThat(env.get(received.ttl())).isEqualTo(ofMinutes(59));
  }

  @ParameterizedTest
  @MethodSource("options")
  void acquisitionInDoubtCausesNoFurtherRelease(LockOptions options) {
    assertKeepsItsLease(detach(acquireAfter(replyLost(), options), options));
  }

  @ParameterizedTest
  @MethodSource("options")
  void lateGrantCausesNoFurtherRelease(LockOptions options) {
    HeldBack firstGrant = HeldBack.reply();
    Lock received = detach(acquireAfter(firstGrant, options), options);

    firstGrant.letThrough();

    assertKeepsItsLease(received);
  }

  @Test
  void releaseOfEarlierLockWithTheSameTokenIsNotRepeated() {
    Lock earlier = acquireAfter(replyLost(), OPTIONS);
    LockOptions sameToken = OPTIONS.token(earlier.token());
    env.get(earlier.release());

    assertKeepsItsLease(detach(env.get(env.locker.acquire("a", sameToken)), OPTIONS));
  }

  @Test
  void releaseOfOtherKeysIsStillRepeated() {
    Lock earlier = acquireAfter(replyLost(), OPTIONS);
    LockOptions sameToken = OPTIONS.token(earlier.token());
    env.get(earlier.release());
    detach(env.get(env.locker.acquire("b", sameToken)), OPTIONS);

    env.get(env.otherLocker().acquire("a", sameToken)); // stands for the delayed acquisition
    env.advanceTime(ofSeconds(2));

    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void holdAtLeastDetachesKeysOfSuppliedToken() {
    Lock cart = env.get(env.locker.acquire("cart", OPTIONS));
    Lock lock = acquireAfter(replyLost(), OPTIONS.token(cart.token()).holdAtLeast(ofSeconds(20)));
    env.get(cart.release());
    String token = lock.token();
    assertThat(env.get(lock.release())).isTrue();

    assertKeepsItsLease(
        env.get(env.otherLocker().attach(lock.keys(), token, OPTIONS.ttl(ofHours(1)))));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void lateExtensionOfJobIsUndoneWhetherOrNotItsTokenWasRead(boolean readsToken) {
    Lock job = env.get(env.locker.acquire("a", OPTIONS.holdAtLeast(ofSeconds(5))));
    if (readsToken) {
      assertThat(job.token()).isNotEmpty();
    }
    env.store.next(EXTEND, delayedByBrokenConnection(ofSeconds(3), env.time));
    env.run(job.extend(ofHours(1)));

    env.get(job.release());
    env.advanceTime(ofSeconds(6));

    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void cancelledAcquisitionOfAnotherKeyIsCleanedUp() {
    Lock cart = acquireAfter(replyLost(), OPTIONS);
    LockOptions sameToken = OPTIONS.token(cart.token());
    env.get(env.get(env.locker.acquire("seat 1", sameToken)).releaseAndKeepFor(ofMinutes(1)));
    HeldBack grant = HeldBack.reply();
    env.store.next(ACQUIRE, grant);

    env.run(env.locker.acquire("seat 2", sameToken)).cancel();
    grant.letThrough();
    env.get(cart.release());

    assertThat(env.isFree("seat 2")).isTrue();
    assertThat(env.isFree("seat 1")).isFalse();
  }

  @Test
  void releaseOfAnotherKeyAfterwardsIsStillRepeated() {
    Lock cart = acquireAfter(replyLost(), OPTIONS);
    LockOptions sameToken = OPTIONS.token(cart.token());
    env.get(env.get(env.locker.acquire("seat", sameToken)).releaseAndKeepFor(ofMinutes(1)));
    env.get(cart.release());

    env.get(env.otherLocker().acquire("a", sameToken)); // stands for the delayed acquisition
    env.advanceTime(ofSeconds(2));

    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void repeatedReleaseLeavesOutOnlyTheDetachedKey() {
    env.store.next(ACQUIRE, replyLost());
    var call = env.run(env.locker.acquire(List.of("a", "b"), OPTIONS));
    env.advanceTime(ofSeconds(5));
    LockOptions sameToken = OPTIONS.token(call.value().token());
    env.get(call.value().release());
    Lock received = detach(env.get(env.locker.acquire("a", sameToken)), OPTIONS);

    env.get(env.otherLocker().acquire("b", sameToken)); // stands for the delayed acquisition
    env.advanceTime(ofSeconds(2));

    assertThat(env.isFree("b")).isTrue();
    assertThat(env.get(received.ttl())).isGreaterThan(ofMinutes(59));
  }

  @Test
  void repeatedReleaseThatWasInFlightIsNotRetried() {
    Lock earlier = acquireAfter(replyLost(), OPTIONS);
    LockOptions sameToken = OPTIONS.token(earlier.token());
    env.get(earlier.release());
    env.store.next(RELEASE, neverReplies());
    env.advanceTime(ofMillis(1_100));

    assertKeepsItsLease(detach(env.get(env.locker.acquire("a", sameToken)), OPTIONS));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void lateOutcomeOfSuppliedTokenFreesOnlyTheOtherKey(boolean isWithheld) {
    LockOptions options = LockOptions.of(ofSeconds(10)).token(TOKEN);
    HeldBack late = HeldBack.reply();
    StoreFailure withheld =
        new StoreFailure(Reason.NOT_REPLICATED, true, "late", null).afterFreshGrant();
    env.store.next(
        ACQUIRE,
        new CallOutcome() {
          @Override
          public <T> Mono<T> of(Mono<T> call) {
            return isWithheld ? late.of(call).then(Mono.error(withheld)) : late.of(call);
          }
        });
    env.run(env.locker.acquire(List.of("a", "b"), options)).cancel();
    env.get(env.otherLocker().attach(List.of("a", "b"), TOKEN, OPTIONS));
    env.advanceTime(ofSeconds(15));
    Lock received = detach(env.get(env.locker.acquire("a", options)), OPTIONS);

    late.letThrough();

    assertThat(env.isFree("b")).isTrue();
    assertKeepsItsLease(received);
  }

  @Test
  void resultWaitsForKeysWithDifferentMinimumHolds() {
    env.get(env.locker.acquire("a", OPTIONS.token(TOKEN).holdAtLeast(ofMinutes(1))));
    Lock both = env.get(env.locker.acquire(List.of("a", "b"), OPTIONS.token(TOKEN)));
    HeldBack second = HeldBack.call();
    env.store.next(RELEASE, succeeds(), second);

    var kept = env.run(both.releaseAndKeepFor(ofSeconds(4)));
    assertThat(kept.isPending()).isTrue();

    second.letThrough();
    env.advanceTime(Duration.ZERO);
    assertThat(kept.value()).isTrue();
  }

  @Test
  void laterAcquisitionWithTheSameTokenIsCleanedUp() {
    LockOptions options = OPTIONS.token(TOKEN);
    env.get(env.locker.acquire("keeps the lease open", options));
    env.get(env.get(env.locker.acquire("a", options)).releaseAndKeepFor(ofSeconds(1)));
    env.advanceTime(ofSeconds(2));
    HeldBack grant = HeldBack.reply();
    env.store.next(ACQUIRE, grant);

    env.run(env.locker.acquire("a", options)).cancel();
    grant.letThrough();

    assertThat(env.isFree("a")).isTrue();
  }
}
