// SPDX-License-Identifier: Apache-2.0
package io.monolock.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.Lock;
import io.monolock.LockLostException.Reason;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.test.HeldReplies;
import io.monolock.test.KeyScanner;
import io.monolock.test.Race;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;

/** Refreshing survives faults that end before the deadline, and stops when the lock ends. */
@Tag("thorough")
class RefreshUnderFaultsTest extends LockerBehindProxy {

  private static final Duration TTL = OPTIONS.ttl();

  RefreshUnderFaultsTest(RedisServer server) {
    super(server);
  }

  private Lock acquire(String key, LockOptions options) {
    return locker.acquire(key, options).block(LIMIT);
  }

  /** Advances the clock by twice the TTL, and checks that each refresh restores the key's TTL. */
  private void outliveTtl(String key, int locks) {
    for (int i = 0; i < 6; i++) {
      server.command("PEXPIRE", key, "30000");
      refresh(locks);
      assertThat(pttl(key)).isGreaterThan(30_000);
    }
  }

  static Stream<Fault> faults() {
    return Stream.concat(
        Fault.all(),
        Stream.of(
            new Fault(
                "server loading",
                Reason.REFUSED,
                test -> {
                  test.server.restartLoading(Duration.ofMillis(300));
                  return () -> {};
                }),
            new Fault(
                "server out of memory",
                Reason.REFUSED,
                test -> {
                  test.server.configure("maxmemory", "1");
                  return test.server::restoreSettings;
                })));
  }

  @ParameterizedTest
  @MethodSource("faults")
  void lockSurvivesFaultShorterThanLease(Fault fault) throws Exception {
    Lock lock = acquire("key", OPTIONS);
    CompletableFuture<Object> loss = lock.keepAlive().toFuture();

    AutoCloseable end = fault.beginFor(this);
    if (fault.reason() == Reason.UNREACHABLE) {
      failRefresh(fault);
    } else {
      // A server that is out of memory still extends, and loading may have finished.
      skipToRefresh();
      awaitWithinPeriod()
          .until(() -> events.count("refreshFailed") + events.count("refreshed") > 0);
    }
    end.close();
    awaitWithinPeriod().until(() -> lock.remaining().compareTo(TTL.minus(SOON)) > 0);
    refresh(1);
    refresh(1);
    refresh(1);

    assertThat(loss).isNotDone();
    assertThat(lock.isValid()).isTrue();
    assertThat(pttl("key")).isPositive();
    assertThat(events.count("lost")).isZero();
    assertThat(releaseWithRetry(lock)).isTrue();
    awaitWithinPeriod().until(loss::isCompletedExceptionally);
  }

  @Test
  void singleFailedRefreshIsReportedWithoutLoss() {
    Lock lock = acquire("key", OPTIONS);
    Disposable keepAlive = lock.keepAlive().subscribe();
    server.configure("min-replicas-to-write", "1");
    skipToRefresh();
    awaitWithinPeriod().until(() -> events.count("refreshFailed") > 0);

    server.restoreSettings();

    awaitWithinPeriod().until(() -> events.count("refreshed") > 0);
    assertThat(events.count("lost")).isZero();
    assertThat(lock.isValid()).isTrue();
    keepAlive.dispose();
  }

  @Test
  void releaseRacingWithKeepAliveLeavesNoRefreshRunning() {

    AtomicInteger round = new AtomicInteger();
    Race.run(
        300,
        () -> {
          Lock lock = acquire("key" + round.incrementAndGet(), OPTIONS);
          CompletableFuture<Object> loss = new CompletableFuture<>();
          return Race.between(
                  () -> lock.keepAlive().subscribe(loss::complete, loss::completeExceptionally),
                  () -> assertThat(releaseWithRetry(lock)).isTrue())
              .thenCheck(
                  () ->
                      awaitWithinPeriod()
                          .pollInterval(Duration.ofMillis(1))
                          .until(loss::isCompletedExceptionally));
        });

    skipToRefreshAndSync();

    assertThat(KeyScanner.of(server).matching("key*")).isEmpty();
    assertThat(sent.extendedAfterRelease()).isEmpty();
  }

  @Test
  void dueRefreshIsNotSentAfterRelease() {

    LockOptions options = LockOptions.of(Duration.ofMillis(600)).holdAtLeast(Duration.ofMillis(10));
    Flux.range(0, 500)
        .flatMap(
            i ->
                locker
                    .acquire("key" + i, options)
                    .doOnNext(lock -> lock.keepAlive().subscribe(any -> {}, e -> {}))
                    .delayElement(Duration.ofMillis(170 + i % 30))
                    .flatMap(Lock::release),
            100)
        .blockLast(LIMIT);

    assertThat(sent.extendedAfterRelease()).isEmpty();
    assertThat(KeyScanner.of(server).matching("key*")).isEmpty();
  }

  @Test
  void failedReleaseStopsRefresh() {
    Lock lock = acquire("key", OPTIONS);
    CompletableFuture<Object> loss = lock.keepAlive().toFuture();
    refresh(1);
    proxy.refuse();
    proxy.cut();
    long extensions = sent.extensions("key");

    assertThat(
            skippingTimeouts(lock.release()).onErrorComplete(LockStoreException.class).block(LIMIT))
        .isNull();
    proxy.accept();

    await().atMost(SOON).until(() -> isFree("key"));
    skipToRefreshAndSync();
    assertThat(sent.extensions("key")).isEqualTo(extensions);
    assertThat(isFree("key")).isTrue();
    awaitWithinPeriod().until(loss::isCompletedExceptionally);
  }

  @Test
  void scopeCancelledDuringServerPauseIsReleasedNotRefreshed() {
    server.pause();
    Disposable scope = locker.withLock("key", OPTIONS, lock -> Mono.never()).subscribe();
    sleep(Duration.ofMillis(50));
    scope.dispose();
    server.resume();

    awaitWithinPeriod().until(() -> sent.releases("key") > 0);
    assertThat(isFree("key")).isTrue();
    skipToRefreshAndSync();
    assertThat(isFree("key")).isTrue();
    assertThat(sent.extensions("key")).isZero();
  }

  @Test
  void endlessScopeIsReportedAsLostAtMaxHold() {
    assertEndsAtMaxHold(Mono.never());

    awaitWithinPeriod().until(() -> events.count("lost MAX_HOLD") == 1);
  }

  @Test
  void manyWaitersTimeOutAndStopSendingCommands() {
    server.command("SET", "key", "another client");
    LockOptions options = OPTIONS.waitAtMost(Duration.ofMillis(700));
    long begin = System.nanoTime();

    long refused =
        Flux.range(0, 300)
            .flatMap(
                i ->
                    locker
                        .acquire("key", options)
                        .map(lock -> 0L)
                        .onErrorReturn(LockNotAcquiredException.class, 1L),
                300)
            .reduce(0L, Long::sum)
            .block(LIMIT);

    assertThat(refused).isEqualTo(300);
    assertThat(Duration.ofNanos(System.nanoTime() - begin)).isLessThan(Duration.ofSeconds(5));
    // Commands in flight may still arrive.
    awaitWithinPeriod()
        .until(
            () -> {
              long scripts = sent.scripts();
              sleep(Duration.ofMillis(500));
              return sent.scripts() == scripts;
            });
  }

  @Test
  void manyLocksAreRefreshedInTimeOnSlowNetwork() {

    int count = 500;
    proxy.delayReplies(Duration.ofMillis(20));
    List<Lock> locks =
        Flux.range(0, count)
            .flatMap(i -> locker.acquire("key" + i, OPTIONS), count)
            .collectList()
            .block(LIMIT);
    List<CompletableFuture<Object>> losses =
        locks.stream().map(lock -> lock.keepAlive().toFuture()).toList();

    outliveTtl("key0", count);

    assertThat(losses).noneMatch(CompletableFuture::isDone);
    assertThat(locks).allMatch(Lock::isValid);
    Flux.fromIterable(locks).flatMap(Lock::release, count).blockLast(LIMIT);
  }

  /** A way to obtain a lock. */
  private record Acquisition(String name, Function<LockerBehindProxy, Mono<Lock>> acquire) {
    @Override
    public String toString() {
      return name;
    }
  }

  static Stream<Acquisition> acquisitions() {
    LockOptions options = OPTIONS;
    return Stream.of(
        new Acquisition("tryAcquire", test -> test.locker.tryAcquire("key", options)),
        new Acquisition("acquire", test -> test.locker.acquire("key", options)),
        new Acquisition(
            "acquire after a wait",
            test -> {
              test.server.command("SET", "key", "another client", "PX", "200");
              return test.locker.acquire("key", options);
            }),
        new Acquisition(
            "acquire of a fenced lock", test -> test.locker.acquire("key", options.fenced(true))),
        new Acquisition(
            "acquire of several keys",
            test -> test.locker.acquire(List.of("key", "other"), options)),
        new Acquisition(
            "attach",
            test ->
                test.locker
                    .acquire("key", options)
                    .flatMap(lock -> test.locker.attach(lock.keys(), lock.token(), options))));
  }

  @ParameterizedTest
  @MethodSource("acquisitions")
  void lockIsKeptAliveHoweverItWasAcquired(Acquisition acquisition) {
    Lock lock = acquisition.acquire().apply(this).block(LIMIT);
    CompletableFuture<Object> loss = lock.keepAlive().toFuture();

    outliveTtl("key", 1);

    assertThat(loss).isNotDone();
    assertThat(lock.isValid()).isTrue();
    assertThat(pttl("key")).isPositive();
    assertThat(releaseWithRetry(lock)).isTrue();
  }

  @Test
  void monoAndFluxScopesAreKeptAlive() {
    Sinks.One<String> work = Sinks.one();
    var one = locker.withLock("key", OPTIONS, lock -> work.asMono()).toFuture();
    var many =
        locker.withLockMany("other", OPTIONS, lock -> work.asMono()).collectList().toFuture();
    awaitWithinPeriod().until(() -> work.currentSubscriberCount() == 2);

    outliveTtl("key", 2);
    work.tryEmitValue("done");

    assertThat(one).succeedsWithin(LIMIT).isEqualTo("done");
    assertThat(many).succeedsWithin(LIMIT).isEqualTo(List.of("done"));
  }

  @Test
  void refreshInFlightDoesNotDelayRelease() {
    Lock lock = acquire("key", OPTIONS);
    CompletableFuture<Object> loss = lock.keepAlive().toFuture();
    long extensions;
    try (HeldReplies replies = proxy.holdReplies()) {
      skipToRefresh();
      awaitWithinPeriod().until(() -> sent.extensions("key") > 0);
      CompletableFuture<Boolean> release = lock.release().toFuture();
      awaitWithinPeriod().until(() -> isFree("key"));
      extensions = sent.extensions("key");
      replies.release();
      assertThat(release).succeedsWithin(LIMIT).isEqualTo(true);
    }

    skipToRefreshAndSync();

    assertThat(sent.extensions("key")).isEqualTo(extensions);
    assertThat(isFree("key")).isTrue();
    awaitWithinPeriod().until(loss::isCompletedExceptionally);
  }

  @Test
  void lockSurvivesRepliesSlowerThanRefreshPeriod() {

    Lock lock = acquire("key", OPTIONS);
    CompletableFuture<Object> loss = lock.keepAlive().toFuture();
    for (int i = 0; i < 4; i++) {
      long extensions = sent.extensions("key");
      try (HeldReplies replies = proxy.holdReplies()) {
        skipToRefresh();
        awaitWithinPeriod().until(() -> sent.extensions("key") > extensions);
        clock.skip(TTL.dividedBy(3).plusMillis(50));
        replies.release();
      }
      awaitWithinPeriod().until(() -> lock.remaining().compareTo(TTL.minus(SOON)) > 0);
    }

    assertThat(loss).isNotDone();
    assertThat(lock.isValid()).isTrue();

    lock.release().block(LIMIT);
  }
}
