// SPDX-License-Identifier: Apache-2.0
package io.monolock.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.test.CapturedLog;
import io.monolock.test.DroppedSignals;
import io.monolock.test.HeldReplies;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.reactivestreams.Publisher;
import org.reactivestreams.Subscription;
import reactor.core.publisher.BaseSubscriber;
import reactor.core.publisher.Mono;
import reactor.core.publisher.SignalType;
import reactor.core.publisher.Sinks;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;

/**
 * Checks what happens to a manually managed lock when an operator downstream of {@code acquire} is
 * cancelled. The lock is released, delivered to the subscriber, or leaked by the operator. A leaked
 * lock expires, and a warning names its keys.
 */
@Tag("thorough")
class OperatorsAfterAcquireTest extends LockerBehindProxy {

  private static final Duration TTL = Duration.ofMillis(400);
  private static final Duration LATER = Duration.ofMinutes(1);

  OperatorsAfterAcquireTest(RedisServer server) {
    super(server);
  }

  private enum Outcome {
    RELEASED,
    DELIVERED,
    LEAKED
  }

  /**
   * An operator and the expected outcome for each time of cancellation.
   *
   * @param beforeReply the outcome if the cancellation precedes the reply from Redis
   * @param duringDelivery the outcome if it occurs while the lock is being delivered
   * @param whileBuffered the outcome if the operator holds the lock while it waits for something
   *     else; null if the operator never waits
   */
  private record Operator(
      String name,
      Function<Mono<Lock>, Publisher<?>> transform,
      Outcome beforeReply,
      Outcome duringDelivery,
      Outcome whileBuffered) {
    @Override
    public String toString() {
      return name;
    }
  }

  private static final Scheduler STALLED = stalled();

  /** Returns a scheduler that accepts tasks and never runs them. */
  private static Scheduler stalled() {
    return Schedulers.fromExecutor(task -> {});
  }

  static Stream<Operator> operators() {
    return Stream.of(
        new Operator("map", a -> a.map(l -> l), Outcome.RELEASED, Outcome.DELIVERED, null),
        new Operator(
            "flatMap",
            a -> a.flatMap(l -> Mono.never()),
            Outcome.RELEASED,
            Outcome.LEAKED,
            Outcome.LEAKED),
        new Operator(
            "filterWhen",
            a -> a.filterWhen(l -> Mono.never()),
            Outcome.RELEASED,
            Outcome.LEAKED,
            Outcome.LEAKED),
        new Operator(
            "zipWhen",
            a -> a.zipWhen(l -> Mono.never()),
            Outcome.RELEASED,
            Outcome.LEAKED,
            Outcome.LEAKED),
        new Operator(
            "delayElement",
            a -> a.delayElement(LATER),
            Outcome.RELEASED,
            Outcome.LEAKED,
            Outcome.LEAKED),
        new Operator(
            "publishOn",
            a -> a.publishOn(STALLED),
            Outcome.RELEASED,
            Outcome.LEAKED,
            Outcome.LEAKED),
        new Operator("timeout", a -> a.timeout(LATER), Outcome.RELEASED, Outcome.LEAKED, null),
        new Operator(
            "then", a -> a.then(Mono.never()), Outcome.RELEASED, Outcome.LEAKED, Outcome.LEAKED),
        new Operator(
            "doOnNext", a -> a.doOnNext(l -> {}), Outcome.RELEASED, Outcome.DELIVERED, null),
        new Operator("cache", a -> a.cache(), Outcome.LEAKED, Outcome.LEAKED, null),
        new Operator("share", a -> a.share(), Outcome.RELEASED, Outcome.LEAKED, null),
        new Operator(
            "zip",
            a -> Mono.zip(a, Mono.never()),
            Outcome.RELEASED,
            Outcome.LEAKED,
            Outcome.LEAKED),
        new Operator(
            "firstWithSignal",
            a -> Mono.firstWithSignal(a, Mono.never()),
            Outcome.RELEASED,
            Outcome.DELIVERED,
            null),
        new Operator(
            "takeUntilOther",
            a -> a.takeUntilOther(Mono.never()),
            Outcome.RELEASED,
            Outcome.LEAKED,
            null),
        new Operator(
            "switchMap",
            a -> a.flux().switchMap(l -> Mono.never()),
            Outcome.RELEASED,
            Outcome.LEAKED,
            Outcome.LEAKED));
  }

  static Stream<Operator> operatorsThatWait() {
    return operators().filter(operator -> operator.whileBuffered() != null);
  }

  @ParameterizedTest
  @MethodSource("operators")
  void cancelBeforeReplyReleasesLockUnlessCached(Operator operator) {
    HeldReplies held = proxy.holdReplies();
    LockSubscriber subscriber = new LockSubscriber();
    try (CapturedLog log = new CapturedLog()) {
      operator.transform().apply(locker.acquire("key", OPTIONS)).subscribe(subscriber);
      awaitTaken("key");
      subscriber.cancel();
      held.release();
      assertOutcome(operator.beforeReply(), subscriber, log);
    }
  }

  @ParameterizedTest
  @MethodSource("operators")
  void cancelDuringDeliveryDeliversOrLeaksLock(Operator operator, DroppedSignals dropped) {
    dropped.allow();
    LockSubscriber subscriber = new LockSubscriber();
    try (CapturedLog log = new CapturedLog()) {
      Mono<Lock> acquire =
          locker
              .acquire("key", OPTIONS)
              .doOnNext(
                  lock -> {
                    subscriber.cancel();
                    subscriber.isCancelled = true;
                  });
      operator.transform().apply(acquire).subscribe(subscriber);
      await().until(() -> subscriber.isCancelled);
      assertOutcome(operator.duringDelivery(), subscriber, log);
    }
  }

  @ParameterizedTest
  @MethodSource("operatorsThatWait")
  void cancelWhileOperatorHoldsLockLeaksItUntilExpiry(Operator operator) {
    LockSubscriber subscriber = new LockSubscriber();
    AtomicInteger delivered = new AtomicInteger();
    try (CapturedLog log = new CapturedLog()) {
      Mono<Lock> acquire =
          locker.acquire("key", OPTIONS).doOnSuccess(lock -> delivered.incrementAndGet());
      operator.transform().apply(acquire).subscribe(subscriber);
      await().until(() -> delivered.get() == 1);
      subscriber.cancel();
      assertOutcome(operator.whileBuffered(), subscriber, log);
    }
  }

  private void assertOutcome(Outcome outcome, LockSubscriber subscriber, CapturedLog log) {
    switch (outcome) {
      case RELEASED -> {
        awaitFree("key", SOON);
        assertThat(subscriber.received).isEmpty();
        assertThat(warnings(log)).isEmpty();
      }
      case DELIVERED -> {
        await().until(() -> subscriber.received.size() == 1);
        assertThat(((Lock) subscriber.received.get(0)).release().block(LIMIT)).isTrue();
        assertThat(warnings(log)).isEmpty();
      }
      case LEAKED -> {
        await().until(() -> !events.attempts("key").isEmpty());
        skipToRefreshAndSync();
        assertThat(sent.extensions("key")).isZero();
        assertThat(pttl("key")).isPositive();
        expire("key");
        assertThat(subscriber.received).isEmpty();
        await().until(() -> !warnings(log).isEmpty());
        assertThat(warnings(log)).singleElement().asString().contains("[key]", "may have leaked");
      }
    }
  }

  /** Returns only this test's warnings, because locks of earlier tests may expire meanwhile. */
  private static List<String> warnings(CapturedLog log) {
    return log.lines("WARN").stream().filter(line -> line.contains("[key]")).toList();
  }

  @Test
  void randomlyCancelledLocksAreDeliveredReleasedOrLogged(DroppedSignals dropped) {
    dropped.allow();
    proxy.delayReplies(Duration.ofMillis(2));
    List<LockSubscriber> subscribers = new ArrayList<>();
    try (CapturedLog log = new CapturedLog()) {
      for (int i = 0; i < 20; i++) {
        for (Operator operator : operators().toList()) {
          LockSubscriber subscriber = new LockSubscriber();
          subscribers.add(subscriber);
          String key = operator + ":" + i;
          operator
              .transform()
              .apply(locker.acquire(key, LockOptions.of(TTL)))
              .subscribe(subscriber);
          Schedulers.single()
              .schedule(
                  subscriber::cancel,
                  ThreadLocalRandom.current().nextLong(6_000_000),
                  TimeUnit.NANOSECONDS);
        }
      }
      await().until(() -> subscribers.stream().allMatch(subscriber -> subscriber.isTerminated));
      subscribers.forEach(LockSubscriber::releaseAll);
      awaitNoKeys(TTL.plus(SOON));

      await()
          .untilAsserted(
              () -> {
                clock.skip(
                    LATER); // suppressed warnings are counted at the end of the rate limit's window
                assertThat(warnedKeys(log)).doesNotHaveDuplicates().isSubsetOf(events.lostKeys());
                assertThat(events.lostKeys())
                    .hasSize(warnedKeys(log).size() + suppressedWarnings(log));
              });
    }
  }

  private static int suppressedWarnings(CapturedLog log) {
    return log.lines("Suppressed").stream()
        .mapToInt(line -> Integer.parseInt(line.replaceAll(".*Suppressed (\\d+).*", "$1")))
        .sum();
  }

  private static List<String> warnedKeys(CapturedLog log) {
    return log.lines("WARN").stream()
        .filter(line -> !line.contains("Suppressed"))
        .map(line -> line.replaceAll(".*Lock on \\[(.*?)\\] expired without.*", "$1"))
        .toList();
  }

  @Test
  void timeoutOperatorRacingWithGrantLeavesNoPermanentKey(DroppedSignals dropped) {
    dropped.allow();
    proxy.delayReplies(Duration.ofMillis(5));
    AtomicInteger ended = new AtomicInteger();
    for (int i = 0; i < 300; i++) {
      locker
          .acquire("key:" + i, LockOptions.of(TTL))
          .timeout(Duration.ofNanos(4_500_000 + 5_000L * i))
          .flatMap(Lock::release)
          .onErrorComplete()
          .doFinally(signal -> ended.incrementAndGet())
          .subscribe();
    }
    await().until(() -> ended.get() == 300);
    awaitNoKeys(TTL.plus(SOON));
  }

  @Test
  void firstWithSignalLeaksLockIfOtherSourceWinsDuringDelivery() {
    HeldReplies held = proxy.holdReplies(); // both sources are subscribed before the grant arrives
    Sinks.One<String> other = Sinks.one();
    try (CapturedLog log = new CapturedLog()) {
      Mono<Lock> acquire =
          locker.acquire("key", OPTIONS).doOnNext(lock -> other.tryEmitValue("other"));
      var first = Mono.firstWithSignal(acquire, other.asMono()).toFuture();
      held.release();
      assertThat(first).succeedsWithin(LIMIT).isEqualTo("other");
      assertOutcome(Outcome.LEAKED, new LockSubscriber(), log);
    }
  }

  @Test
  void releaseInFlatMapFreesKeyDespiteCancellation() {
    proxy.delayReplies(Duration.ofMillis(2));
    for (int i = 0; i < 200; i++) {
      LockSubscriber subscriber = new LockSubscriber();
      locker
          .acquire("key:" + i, OPTIONS)
          .doOnNext(lock -> subscriber.cancel())
          .flatMap(Lock::release)
          .subscribe(subscriber);
    }
    awaitNoKeys(SOON);
  }

  @Test
  void cacheEmitsSameLockToAllSubscribers() {
    Mono<Lock> cached = locker.acquire("key", OPTIONS).cache();
    Lock first = cached.block(LIMIT);
    Lock second = cached.block(LIMIT);
    assertThat(first).isSameAs(second);
    assertThat(releaseWithRetry(first)).isTrue();
    assertThat(cached.block(LIMIT).isValid()).isFalse();
  }

  private static final class LockSubscriber extends BaseSubscriber<Object> {
    private final List<Object> received = new CopyOnWriteArrayList<>();
    private volatile boolean isCancelled;
    private volatile boolean isTerminated;

    @Override
    protected void hookOnSubscribe(Subscription subscription) {
      requestUnbounded();
    }

    @Override
    protected void hookOnNext(Object value) {
      received.add(value);
    }

    @Override
    protected void hookOnError(Throwable e) {}

    @Override
    protected void hookFinally(SignalType type) {
      isTerminated = true;
    }

    void releaseAll() {
      for (Object value : received) {
        ((Lock) value).release().block(LIMIT);
      }
    }
  }
}
