// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.store.LockStore;
import io.monolock.test.DroppedSignals;
import io.monolock.test.FaultProxy;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.IntFunction;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.reactivestreams.Subscription;
import reactor.core.CoreSubscriber;
import reactor.core.Disposable;
import reactor.core.Disposables;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/**
 * Checks that scopes cancelled at a random moment leave no keys in Redis and drop no signals.
 *
 * <p>{@code -Dmonolock.storm.rounds} sets the number of scopes of each kind. {@code
 * -Dmonolock.storm.delay} sets the maximum network delay per direction in milliseconds; the actual
 * delay is random and changes continuously.
 */
@ExtendWith(DroppedSignals.class)
public abstract class CancelStorm {

  private static final int ROUNDS = Integer.getInteger("monolock.storm.rounds", 400);
  private static final int MAX_NETWORK_DELAY_MILLIS = Integer.getInteger("monolock.storm.delay", 0);

  /** Covers a round trip and a short time in the body. */
  private static final long MAX_CANCEL_DELAY_NANOS =
      TimeUnit.MILLISECONDS.toNanos(2 + 3L * MAX_NETWORK_DELAY_MILLIS);

  private static final int IN_FLIGHT = 32;
  private static final String WITH_PERMITS = "a scope with one of three permits";
  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofSeconds(60));

  private FaultProxy proxy;
  private Disposable delayUpdates;
  private RedisClient client;
  private ReactiveLocker locker;

  /** Returns the server, which is initially empty. */
  protected abstract RedisURI server();

  protected abstract List<?> keys();

  /** Returns the {@code commandstats} section of {@code INFO}. */
  protected abstract String commandStats();

  /** Creates the store of the locker. */
  protected LockStore store(RedisClient client) {
    return RedisLockStore.create(client);
  }

  @BeforeEach
  void open() {
    proxy = FaultProxy.before(server().getHost(), server().getPort());
    delayUpdates = MAX_NETWORK_DELAY_MILLIS > 0 ? startRandomDelays() : Disposables.disposed();
    client =
        RedisClient.create(MAX_NETWORK_DELAY_MILLIS > 0 ? RedisURI.create(proxy.uri()) : server());
    locker = ReactiveLocker.create(store(client));
    locker.withLock("warm-up", OPTIONS, lock -> Mono.empty()).block(Duration.ofSeconds(30));
  }

  @AfterEach
  void close(DroppedSignals dropped) {
    locker.close().block(Duration.ofSeconds(30));
    client.shutdown(0, 0, TimeUnit.SECONDS);
    delayUpdates.dispose();
    proxy.close();
    assertNoLockIsDropped(dropped);
  }

  /** Reactor's timeout operator drops the result of a release that races with cancellation. */
  private static void assertNoLockIsDropped(DroppedSignals dropped) {
    dropped.allow();
    assertThat(dropped.errors()).isEmpty();
    assertThat(dropped.values()).allMatch(Boolean.class::isInstance);
  }

  private Disposable startRandomDelays() {
    return Schedulers.boundedElastic()
        .schedulePeriodically(
            () -> {
              proxy.delayRequests(randomDelay());
              proxy.delayReplies(randomDelay());
            },
            0,
            MAX_NETWORK_DELAY_MILLIS,
            TimeUnit.MILLISECONDS);
  }

  private static Duration randomDelay() {
    long max = TimeUnit.MILLISECONDS.toNanos(MAX_NETWORK_DELAY_MILLIS);
    return Duration.ofNanos(
        ThreadLocalRandom.current().nextLong(TimeUnit.MILLISECONDS.toNanos(1), max + 1));
  }

  /** A kind of call to cancel, created from the round number. */
  private record Kind(String name, IntFunction<Mono<?>> call, ReactiveLocker[] locker) {
    @Override
    public String toString() {
      return name;
    }
  }

  static Stream<Kind> kinds() {
    ReactiveLocker[] locker = new ReactiveLocker[1];
    return Stream.of(
        new Kind(
            "a scope on a key of its own",
            i -> locker[0].withLock("own:" + i, OPTIONS, lock -> Mono.never()),
            locker),
        new Kind(
            "a scope on three keys",
            i ->
                locker[0].withLock(
                    List.of("{" + i + "}a", "{" + i + "}b", "{" + i + "}c"),
                    OPTIONS,
                    lock -> Mono.never()),
            locker),
        new Kind(
            "a scope with a timeout",
            i ->
                locker[0]
                    .withLock("timed:" + i, OPTIONS, lock -> Mono.never())
                    .timeout(Duration.ofNanos(randomCancelDelayNanos())),
            locker),
        new Kind(
            "a scope on a contended key",
            i -> locker[0].withLock("contended", OPTIONS, lock -> Mono.never()),
            locker),
        new Kind(
            "a short scope on a contended key",
            i -> locker[0].withLock("contended", OPTIONS, lock -> Mono.just(i)),
            locker),
        new Kind(
            "a shared scope on a contended key",
            i -> locker[0].withLock("shared", OPTIONS.shared(true), lock -> Mono.just(i)),
            locker),
        new Kind(
            "a scope on a contended key that is shared or exclusive",
            i -> locker[0].withLock("mixed", OPTIONS.shared(i % 8 != 0), lock -> Mono.just(i)),
            locker),
        new Kind(
            WITH_PERMITS,
            i -> locker[0].withLock("permits", OPTIONS.permits(3), lock -> Mono.just(i)),
            locker),
        new Kind(
            "an acquisition that is released at once",
            i -> locker[0].acquire("raw:" + i, OPTIONS).flatMap(Lock::release),
            locker),
        new Kind(
            "a fenced scope that is attempted once",
            i ->
                locker[0].withLock(
                    "contended", OPTIONS.fenced(true).waitAtMost(Duration.ZERO), l -> Mono.never()),
            locker));
  }

  /** Returns whether the store supports permits. */
  protected boolean hasPermits() {
    return true;
  }

  @ParameterizedTest
  @MethodSource("kinds")
  void randomCancellationLeavesNoKeysAndSendsNoFurtherScripts(Kind kind)
      throws InterruptedException {
    assumeTrue(hasPermits() || !kind.name().equals(WITH_PERMITS));
    kind.locker()[0] = locker;
    AtomicInteger ended = new AtomicInteger();
    Semaphore free = new Semaphore(IN_FLIGHT);
    for (int i = 0; i < ROUNDS; i++) {
      free.acquire();
      CancellableSubscriber subscriber =
          new CancellableSubscriber(
              () -> {
                ended.incrementAndGet();
                free.release();
              });
      kind.call().apply(i).subscribe(subscriber);
      Schedulers.single()
          .schedule(subscriber::dispose, randomCancelDelayNanos(), TimeUnit.NANOSECONDS);
    }
    free.acquire(IN_FLIGHT);
    assertThat(ended).hasValue(ROUNDS);

    await()
        .pollInterval(Duration.ofMillis(20))
        .atMost(Duration.ofSeconds(20)) // the TTL is three times as long
        .untilAsserted(() -> assertThat(lockKeys()).isEmpty());
    long scriptCount = scriptCount();
    await()
        .during(Duration.ofMillis(500))
        .atMost(Duration.ofSeconds(20))
        .until(() -> scriptCount() == scriptCount && lockKeys().isEmpty());
  }

  private static long randomCancelDelayNanos() {
    return ThreadLocalRandom.current().nextLong(MAX_CANCEL_DELAY_NANOS);
  }

  private List<?> lockKeys() {
    return keys().stream().filter(key -> !key.toString().endsWith(":fence")).toList();
  }

  /** Returns the number of scripts run since the server started. */
  private long scriptCount() {
    return commandStats()
        .lines()
        .filter(line -> line.startsWith("cmdstat_eval"))
        .mapToLong(line -> Long.parseLong(line.replaceAll(".*calls=(\\d+),.*", "$1")))
        .sum();
  }

  /** Tolerates cancellation and termination in either order, so it drops no signals itself. */
  private static final class CancellableSubscriber implements CoreSubscriber<Object>, Disposable {
    private final AtomicReference<Runnable> onEnd;
    private volatile Subscription subscription;

    CancellableSubscriber(Runnable onEnd) {
      this.onEnd = new AtomicReference<>(onEnd);
    }

    @Override
    public void onSubscribe(Subscription subscription) {
      this.subscription = subscription;
      subscription.request(Long.MAX_VALUE);
    }

    @Override
    public void onNext(Object value) {}

    @Override
    public void onError(Throwable e) {
      end();
    }

    @Override
    public void onComplete() {
      end();
    }

    @Override
    public void dispose() {
      subscription.cancel();
      end();
    }

    private void end() {
      Runnable once = onEnd.getAndSet(null);
      if (once != null) {
        once.run();
      }
    }
  }
}
