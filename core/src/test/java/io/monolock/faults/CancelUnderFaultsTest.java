// SPDX-License-Identifier: Apache-2.0
package io.monolock.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.monolock.Lock;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.LockerClosedException;
import io.monolock.test.CommandRecorder;
import io.monolock.test.HeldReplies;
import io.monolock.test.RedisServer;
import java.lang.ref.WeakReference;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntFunction;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.reactivestreams.Subscription;
import reactor.core.Disposable;
import reactor.core.publisher.BaseSubscriber;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;
import reactor.util.retry.Retry;

/** Cancellation leaks nothing, whatever network fault occurs at the same time. */
@Tag("thorough")
class CancelUnderFaultsTest extends LockerBehindProxy {

  CancelUnderFaultsTest(RedisServer server) {
    super(server);
  }

  private static Mono<Object> mustNotRun(AtomicInteger bodies) {
    return Mono.fromRunnable(bodies::incrementAndGet).then(Mono.never());
  }

  /** Subscribes to this many calls and cancels each at a random time within the limit. */
  private static void cancelAtRandom(int count, Duration limit, IntFunction<Mono<?>> call) {
    Flux.range(0, count)
        .flatMap(
            i ->
                call.apply(i)
                    .onErrorComplete()
                    .takeUntilOther(
                        Mono.delay(
                            Duration.ofNanos(ThreadLocalRandom.current().nextLong(limit.toNanos())),
                            Schedulers.single())),
            count)
        .blockLast(LIMIT);
  }

  @Test
  void cancelWhileServerIsPausedFreesKeyAfterResume() {
    AtomicInteger bodies = new AtomicInteger();
    try (CommandRecorder recorder = CommandRecorder.of(server)) {
      server.pause();
      Disposable scope = locker.withLock("key", OPTIONS, lock -> mustNotRun(bodies)).subscribe();
      scope.dispose();
      server.resume();

      // The attempt was in flight, so a release must follow it.
      await().until(() -> recorder.commands("evalsha").size() >= 2);
      awaitFree("key", SOON);
    }
    assertThat(bodies).hasValue(0);
  }

  @Test
  void cancelWhileReplyIsDelayedFreesKeyAfterReply() {
    AtomicInteger bodies = new AtomicInteger();
    HeldReplies held = proxy.holdReplies();
    Disposable scope = locker.withLock("key", OPTIONS, lock -> mustNotRun(bodies)).subscribe();
    awaitTaken("key");
    scope.dispose();
    held.release();

    awaitFree("key", SOON);
    assertThat(bodies).hasValue(0);
  }

  @Test
  void cancelWithLostReplyFreesKey() {
    AtomicInteger bodies = new AtomicInteger();
    proxy.dropReplies(true);
    Disposable scope = locker.withLock("key", OPTIONS, lock -> mustNotRun(bodies)).subscribe();
    awaitTaken("key");
    scope.dispose();
    proxy.dropReplies(false);

    awaitFree("key", SOON);
    assertThat(bodies).hasValue(0);
  }

  @Test
  void cancelWithoutConnectionLeavesNoKeyAfterReconnect() {
    AtomicInteger bodies = new AtomicInteger();
    proxy.refuse();
    proxy.cut();
    for (int i = 0; i < 50; i++) {
      locker.withLock("key:" + i, OPTIONS, lock -> mustNotRun(bodies)).subscribe().dispose();
    }
    proxy.accept();

    assertThat(locker.acquire("other", OPTIONS).flatMap(Lock::release).block(LIMIT)).isTrue();
    awaitNoKeys(SOON);
    assertThat(bodies).hasValue(0);
  }

  @Test
  void multiKeyScopesCancelledNearGrantLeaveNoKeys() {
    proxy.delayReplies(Duration.ofMillis(5));
    cancelAtRandom(
        300,
        Duration.ofMillis(60),
        i -> locker.withLock(List.of("a:" + i, "b:" + i, "c:" + i), OPTIONS, lock -> Mono.never()));
    awaitNoKeys(SOON);
  }

  @Test
  void timeoutOperatorRacingWithGrantLeavesNoKeys() {
    proxy.delayReplies(Duration.ofMillis(5));
    Flux.range(0, 400)
        .flatMap(
            i ->
                locker
                    .withLock("key:" + i, OPTIONS, lock -> Mono.never())
                    .timeout(Duration.ofNanos(4_000_000 + 5_000L * i))
                    .onErrorComplete(),
            8)
        .blockLast(LIMIT);
    awaitNoKeys(SOON);
  }

  @Test
  void keyIsAvailableAfterManyWaitersCancelAtRandom() {
    proxy.delayReplies(Duration.ofMillis(2));
    for (int round = 0; round < 5; round++) {
      cancelAtRandom(
          50,
          Duration.ofMillis(100),
          i ->
              locker.withLock("key", OPTIONS, lock -> Mono.delay(Duration.ofMillis(i % 3)).then()));
      assertThat(
              locker.acquire("key", OPTIONS.waitAtMost(SOON)).flatMap(Lock::release).block(LIMIT))
          .isTrue();
    }
    awaitNoKeys(SOON);
  }

  @Test
  void cancelledWaiterSendsNoFurtherCommands() {
    server.command("SET", "key", "token-of-another-cli-1", "PX", "60000");
    LockOptions eager = OPTIONS.retry(Retry.fixedDelay(Long.MAX_VALUE, Duration.ofMillis(10)));
    try (CommandRecorder recorder = CommandRecorder.of(server)) {
      Disposable waiter = locker.withLock("key", eager, lock -> Mono.never()).subscribe();
      await().until(() -> recorder.commands("evalsha").size() > 2);
      waiter.dispose();
      awaitEarlierCommands();

      // commands in flight may still arrive
      await()
          .until(
              () -> {
                CommandRecorder.Mark mark = recorder.mark();
                sleep(Duration.ofMillis(200));
                return recorder.since(mark).isEmpty();
              });
    }
  }

  @Test
  void closeFailsWaitersImmediatelyWhileServerIsPaused() {
    server.pause();
    List<CompletableFuture<Lock>> waiters = new ArrayList<>();
    for (int i = 0; i < 10; i++) {
      waiters.add(locker.acquire("key", OPTIONS).toFuture());
    }
    CompletableFuture<Void> closed = locker.close().toFuture();

    for (CompletableFuture<Lock> waiter : waiters) {
      assertThat(waiter)
          .failsWithin(SOON)
          .withThrowableThat()
          .withCauseInstanceOf(LockerClosedException.class);
    }
    server.resume();
    assertThat(closed).succeedsWithin(LIMIT);
    awaitNoKeys(SOON);
  }

  @Test
  void grantRacingWithWaitTimeoutGivesEitherLockOrError() {
    proxy.delayReplies(Duration.ofMillis(5));
    AtomicInteger granted = new AtomicInteger();
    AtomicInteger refused = new AtomicInteger();
    Flux.range(0, 400)
        .flatMap(
            i ->
                locker
                    .acquire(
                        "key:" + i, OPTIONS.waitAtMost(Duration.ofNanos(4_000_000 + 5_000L * i)))
                    .doOnNext(lock -> granted.incrementAndGet())
                    .doOnError(e -> refused.incrementAndGet())
                    .flatMap(Lock::release)
                    .onErrorComplete(),
            8)
        .blockLast(LIMIT);

    assertThat(granted.get() + refused.get()).isEqualTo(400);
    awaitNoKeys(SOON);
  }

  @Test
  void finishedScopesAreGarbageCollected() {
    server.command("SET", "busy", "token-of-another-cli-1", "PX", "60000");
    List<WeakReference<Object>> bodies = new ArrayList<>();
    for (int i = 0; i < 100; i++) {
      bodies.addAll(releaseCancelAndRefuse("key:" + i));
    }
    await()
        .untilAsserted(
            () -> {
              System.gc();
              assertThat(bodies).filteredOn(body -> body.get() != null).isEmpty();
            });
  }

  private List<WeakReference<Object>> releaseCancelAndRefuse(String key) {
    Object released = new Object();
    Object cancelled = new Object();
    Object refused = new Object();
    locker.withLock(key, OPTIONS, lock -> Mono.just(released)).block(LIMIT);
    locker
        .withLock(key + ":cancelled", OPTIONS, lock -> Mono.just(cancelled).then(Mono.never()))
        .subscribe()
        .dispose();
    assertThatThrownBy(() -> locker.withLock("busy", ONCE, lock -> Mono.just(refused)).block(LIMIT))
        .isInstanceOf(LockNotAcquiredException.class);
    return List.of(
        new WeakReference<>(released),
        new WeakReference<>(cancelled),
        new WeakReference<>(refused));
  }

  @Test
  void cancelAfterCompletionSendsNothing() {
    try (CommandRecorder recorder = CommandRecorder.of(server)) {
      SubscriptionKeeper subscriber = new SubscriptionKeeper();
      locker.withLock("key", OPTIONS, lock -> Mono.just("result")).subscribe(subscriber);
      await().until(subscriber.ended::isDone);
      CommandRecorder.Mark end = recorder.mark();

      subscriber.subscription.cancel();
      awaitEarlierCommands();

      assertThat(recorder.since(end)).noneMatch(command -> command.words().contains("key"));
    }
  }

  /** Once this command gets its reply, all earlier commands have been executed. */
  private void awaitEarlierCommands() {
    assertThat(locker.inspect("other").blockOptional(LIMIT)).isEmpty();
  }

  /** Keeps its subscription after termination, unlike a plain {@link BaseSubscriber}. */
  private static final class SubscriptionKeeper extends BaseSubscriber<Object> {
    private final CompletableFuture<Void> ended = new CompletableFuture<>();
    private Subscription subscription;

    @Override
    protected void hookOnSubscribe(Subscription subscription) {
      this.subscription = subscription;
      requestUnbounded();
    }

    @Override
    protected void hookOnComplete() {
      ended.complete(null);
    }
  }
}
