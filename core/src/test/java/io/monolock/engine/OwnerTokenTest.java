// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static io.monolock.engine.ScriptedStore.StoreOperation.EXTEND;
import static io.monolock.engine.ScriptedStore.StoreOperation.RELEASE;
import static io.monolock.store.StoreProblem.Reason.UNAVAILABLE;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.engine.ScriptedStore.HeldBack;
import io.monolock.engine.runtime.Tokens;
import io.monolock.store.InVirtualTime.SignalProbe;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;
import reactor.core.publisher.SignalType;
import reactor.util.retry.Retry;

class OwnerTokenTest {

  private static final Duration TTL = Duration.ofSeconds(10);
  private static final LockOptions OPTIONS = LockOptions.of(TTL);
  private static final String TOKEN = "0123456789abcdefghijkl";

  private final VirtualLocker env = new VirtualLocker();

  @Test
  void generatedTokensAreUniqueAndHave22UrlSafeCharacters() {
    Set<String> tokens = Stream.generate(Tokens::next).limit(10_000).collect(Collectors.toSet());

    assertThat(tokens).hasSize(10_000).allMatch(token -> token.matches("[A-Za-z0-9_-]{22}"));
  }

  @Test
  void subscriptionUsesSameTokenForAllAttempts() {
    env.store.next(ACQUIRE, ScriptedStore.fails(UNAVAILABLE, true), ScriptedStore.replyLost());
    Retry retry = Retry.fixedDelay(5, Duration.ofMillis(100));
    SignalProbe<Lock> probe = env.run(env.locker.acquire("a", OPTIONS.retry(retry)));
    env.advanceTime(Duration.ofSeconds(1));

    assertThat(env.store.tokens()).hasSize(3).containsOnly(probe.value().token());
  }

  @Test
  void eachSubscriptionGetsNewToken() {
    Mono<Lock> locks = env.locker.acquire("a", OPTIONS);
    env.get(env.get(locks).release());
    env.get(locks);

    assertThat(env.store.tokens()).hasSize(2).doesNotHaveDuplicates();
  }

  @Test
  void toStringDoesNotRevealWholeToken() {
    Lock lock = env.get(env.locker.acquire("a", OPTIONS.token(TOKEN)));

    assertThat(lock.token()).isEqualTo(TOKEN);
    assertThat(lock.toString()).doesNotContain(TOKEN).contains("0123...");
    assertThat(OPTIONS.token(TOKEN).toString()).doesNotContain(TOKEN);
  }

  @Nested
  class CallerSuppliedToken {

    @Test
    void sameTokenReentersLock() {
      env.get(env.locker.acquire("a", OPTIONS.token(TOKEN)));

      assertThat(env.get(env.locker.tryAcquire("a", OPTIONS.token(TOKEN))).isValid()).isTrue();
    }

    @Test
    void sameTokenAcquiresAdditionalKeys() {
      env.get(env.locker.acquire("a", OPTIONS.token(TOKEN)));

      Lock both = env.get(env.locker.tryAcquire(List.of("a", "b"), OPTIONS.token(TOKEN)));

      assertThat(env.get(both.ttl())).isEqualTo(TTL);
    }

    @Test
    void otherTokensAreExcluded() {
      env.get(env.locker.acquire("a", OPTIONS.token(TOKEN)));

      assertThat(env.run(env.locker.tryAcquire("a", OPTIONS)).end)
          .isEqualTo(SignalType.ON_COMPLETE);
    }
  }

  @Nested
  class Attach {

    private final LockOptions fenced = OPTIONS.fenced(true);

    @Test
    void attachTakesOverLockOfOtherProcess() {
      Lock first = env.get(env.otherLocker().acquire("a", OPTIONS));
      env.advanceTime(Duration.ofSeconds(5));

      Lock attached = env.get(env.locker.attach(List.of("a"), first.token(), OPTIONS));

      assertThat(attached.token()).isEqualTo(first.token());
      assertThat(attached.remaining()).isEqualTo(Duration.ofMillis(10_000 - 102));
      assertThat(env.get(attached.ttl())).isEqualTo(TTL);
      assertThat(env.get(attached.release())).isTrue();
    }

    @Test
    void attachIsEmptyUnlessTokenHoldsAllKeys() {
      Lock first = env.get(env.otherLocker().acquire("a", OPTIONS));

      SignalProbe<Lock> probe =
          env.run(env.locker.attach(List.of("a", "b"), first.token(), OPTIONS));

      assertThat(probe.end).isEqualTo(SignalType.ON_COMPLETE);
      assertThat(probe.values).isEmpty();
      assertThat(env.store.count(ACQUIRE)).isZero();
    }

    @Test
    void attachIsEmptyForExpiredLock() {
      Lock first = env.get(env.otherLocker().acquire("a", OPTIONS));
      env.advanceTime(TTL);

      assertThat(env.run(env.locker.attach(List.of("a"), first.token(), OPTIONS)).values).isEmpty();
    }

    @Test
    void attachKeepsFencingToken() {
      Lock first = env.get(env.otherLocker().acquire("a", fenced));

      Lock attached = env.get(env.locker.attach(List.of("a"), first.token(), fenced));

      assertThat(attached.fencingToken()).isPresent().isEqualTo(first.fencingToken());
    }

    @Test
    void attachDoesNotReacquireConcurrentlyReleasedLock() {
      Lock first = env.get(env.otherLocker().acquire("a", fenced));
      HeldBack held = HeldBack.call();
      env.store.next(ACQUIRE, held);
      SignalProbe<Lock> probe = env.run(env.locker.attach(List.of("a"), first.token(), fenced));
      env.get(first.release());
      held.letThrough();
      env.time.advanceTime();

      assertThat(probe.end).isEqualTo(SignalType.ON_COMPLETE);
      assertThat(probe.values).isEmpty();
      assertThat(env.get(env.otherLocker().tryAcquire("a", OPTIONS)).isValid()).isTrue();
    }

    @Test
    void cancelledAttachDoesNotReleaseLock() {
      Lock first = env.get(env.otherLocker().acquire("a", OPTIONS));
      HeldBack held = HeldBack.reply();
      env.store.next(EXTEND, held);
      env.run(env.locker.attach(List.of("a"), first.token(), OPTIONS)).cancel();
      held.letThrough();
      env.advanceTime(Duration.ofSeconds(5));

      assertThat(env.store.count(RELEASE)).isZero();
      assertThat(env.run(env.memory.inspect("a")).values).hasSize(1);
    }

    @Test
    void attachFailsIfReplyArrivesAfterDeadline() {
      LockOptions shortTtl = OPTIONS.ttl(Duration.ofSeconds(1));
      Lock first = env.get(env.otherLocker().acquire("a", shortTtl));
      HeldBack held = HeldBack.reply();
      env.store.next(EXTEND, held);
      SignalProbe<Lock> probe = env.run(env.locker.attach(List.of("a"), first.token(), shortTtl));
      env.advanceTime(Duration.ofMillis(995));
      held.letThrough();
      env.time.advanceTime();

      assertThat(probe.values).isEmpty();
      assertThat(probe.error).isInstanceOf(LockStoreException.class);
    }

    @Test
    void attachFailsAfterCommandTimeout() {
      env.store.next(EXTEND, ScriptedStore.neverReplies());
      SignalProbe<Lock> probe = env.run(env.locker.attach(List.of("a"), TOKEN, OPTIONS));
      env.advanceTime(Duration.ofSeconds(2));

      assertThat(probe.error)
          .isInstanceOf(LockStoreException.class)
          .hasMessageContaining("attach to the lock on [a]");
    }

    @Test
    void attachIsEmptyIfTokenIsReleasedBeforeReply() {
      Lock first = env.get(env.locker.acquire("a", OPTIONS));
      ScriptedStore.HeldBack held = ScriptedStore.HeldBack.reply();
      env.store.next(EXTEND, held);
      SignalProbe<Lock> attached = env.run(env.locker.attach(List.of("a"), first.token(), OPTIONS));

      env.get(first.release());
      held.letThrough();
      env.advanceTime(Duration.ZERO);

      assertThat(attached.values).isEmpty();
      assertThat(attached.isPending()).isFalse();
    }

    @Test
    void attachIsEmptyIfOtherAttachedHandleIsReleasedBeforeReply() {
      String token = env.get(env.otherLocker().acquire("a", OPTIONS)).token();
      HeldBack reply = HeldBack.reply();
      env.store.next(ScriptedStore.StoreOperation.EXTEND, ScriptedStore.succeeds(), reply);
      Lock first = env.get(env.locker.attach(List.of("a"), token, OPTIONS));
      SignalProbe<Lock> second = env.run(env.locker.attach(List.of("a"), token, OPTIONS));
      env.get(first.release());

      reply.letThrough();

      assertThat(second.values).isEmpty();
      assertThat(second.isPending()).isFalse();
    }

    @Test
    void attachEmitsNoValidLockIfTokenIsReleasedBeforeDelivery() {
      String token = env.get(env.otherLocker().acquire("a", OPTIONS)).token();
      SignalProbe<Lock> second = new SignalProbe<>();
      env.locker
          .attach(List.of("a"), token, OPTIONS)
          .flatMap(
              first -> {
                env.locker.attach(List.of("a"), token, OPTIONS).subscribe(second);
                return first.release();
              })
          .subscribe();
      env.advanceTime(Duration.ofSeconds(1));

      assertThat(second.values).allMatch(lock -> !lock.isValid());
      assertThat(second.isPending()).isFalse();
      assertThat(env.run(env.locker.close()).isPending()).isFalse();
    }

    @Test
    void staleHandleDoesNotReleaseNewLockOfSameToken() {
      Lock first = env.get(env.locker.acquire("a", OPTIONS));
      Lock attached = env.get(env.locker.attach(List.of("a"), first.token(), OPTIONS));
      env.get(attached.release());
      Lock again = env.get(env.locker.acquire("a", OPTIONS.token(first.token())));

      assertThat(env.get(first.release())).isFalse();

      assertThat(again.isValid()).isTrue();
      assertThat(env.isFree("a")).isFalse();
    }

    @Test
    void releaseOfAttachedLockIsRetriedAfterTransientError() {
      Lock first = env.get(env.otherLocker().acquire("a", OPTIONS));
      Lock attached = env.get(env.locker.attach(List.of("a"), first.token(), OPTIONS));
      env.store.next(RELEASE, ScriptedStore.fails(UNAVAILABLE, true));

      SignalProbe<Boolean> released = env.run(attached.release());
      env.advanceTime(Duration.ofSeconds(1));

      assertThat(released.value()).isTrue();
      assertThat(env.isFree("a")).isTrue();
    }

    @Test
    void releaseOfExpiredMultiKeyLockFreesAttachedKey() {
      Lock several = env.get(env.locker.acquire(List.of("a", "b"), OPTIONS));
      Lock attached =
          env.get(
              env.locker.attach(List.of("a"), several.token(), OPTIONS.ttl(TTL.multipliedBy(6))));
      env.advanceTime(TTL);

      assertThat(env.get(several.release())).isFalse();

      assertThat(attached.isValid()).isFalse();
      assertThat(env.isFree("a")).isTrue();
    }

    @Test
    void attachedLockIsRefreshedAndReleasedAtClose() {
      Lock first = env.get(env.otherLocker().acquire("a", OPTIONS));
      Lock attached = env.get(env.locker.attach(List.of("a"), first.token(), OPTIONS));
      SignalProbe<Object> kept = env.run(attached.keepAlive());
      env.advanceTime(Duration.ofMinutes(1));

      assertThat(kept.isPending()).isTrue();
      assertThat(attached.isValid()).isTrue();
      env.run(env.locker.close());
      assertThat(env.run(env.memory.inspect("a")).values).isEmpty();
    }
  }
}
