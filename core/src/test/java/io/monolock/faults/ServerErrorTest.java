// SPDX-License-Identifier: Apache-2.0
package io.monolock.faults;

import static io.monolock.store.StoreProblem.Reason.MISUSE;
import static io.monolock.store.StoreProblem.Reason.NOT_REPLICATED;
import static io.monolock.store.StoreProblem.Reason.SERVER_STATE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisClient;
import io.lettuce.core.api.async.RedisAsyncCommands;
import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.test.BusyScript;
import io.monolock.test.CommandRecorder;
import io.monolock.test.KeyScanner;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** Redis is reachable but rejects commands, delays them or evicts keys. */
@ExtendWith(RedisExtension.class)
@Tag("thorough")
class ServerErrorTest extends LockerUnderFault {

  private final RedisServer server;
  private ReactiveLocker locker;

  ServerErrorTest(RedisServer server) {
    this.server = server;
  }

  @BeforeEach
  void open() {
    locker = locker(server.uri());
    warmUp(locker);
  }

  /**
   * Asserts that the current error fails a single attempt immediately, is the reason of a wait that
   * times out, and is retried until it ends.
   */
  private void assertTransientError(Reason reason, String code, Runnable end) {
    LockStoreException now = storeError(locker.tryAcquire("key", OPTIONS));
    assertThat(now.reason()).as(now.toString()).isEqualTo(reason);
    assertThat(now.isTransient()).isTrue();
    assertThat(now).hasMessageContaining(code);

    // Long enough to reconnect, because a connection to a replica is closed.
    LockStoreException lasting =
        storeError(locker.acquire("key", OPTIONS.waitAtMost(Duration.ofMillis(1_500))));
    assertThat(lasting.reason()).as(lasting.toString()).isEqualTo(reason);

    CompletableFuture<Lock> waiting =
        locker.acquire("key", OPTIONS.waitAtMost(Duration.ofSeconds(10))).toFuture();
    await().during(Duration.ofMillis(300)).until(() -> !waiting.isDone());
    end.run();
    assertThat(waiting)
        .succeedsWithin(Duration.ofSeconds(5))
        .satisfies(lock -> assertThat(releaseWithRetry(lock)).isTrue());
  }

  @Test
  void busyErrorIsRetried() {
    BusyScript script = server.keepBusy();
    assertTransientError(SERVER_STATE, "BUSY", script::end);
  }

  @Test
  void scriptsStayFastWithMaximumNumberOfKeys() {
    List<String> keys = IntStream.range(0, 1_024).mapToObj(i -> "key" + i).toList();
    locker.withLock(keys, OPTIONS.fenced(true), lock -> Mono.just(true)).block(LIMIT);

    double start = serverCpuSeconds();
    Lock lock = locker.acquire(keys, OPTIONS.fenced(true)).block(LIMIT);
    double acquired = serverCpuSeconds();
    assertThat(releaseWithRetry(lock)).isTrue();

    assertThat(acquired - start).as("acquisition").isPositive().isLessThan(0.1);
    assertThat(serverCpuSeconds() - acquired).as("release").isLessThan(0.1);
  }

  /** Unlike the times in the slow log, this does not grow while other processes have the CPU. */
  private double serverCpuSeconds() {
    return server
        .commandAsString("INFO", "cpu")
        .lines()
        .filter(line -> line.matches("used_cpu_(sys|user):.*"))
        .mapToDouble(line -> Double.parseDouble(line.split(":", 2)[1]))
        .sum();
  }

  @Test
  void outOfMemoryIsRetriedAndAllowsExtendAndRelease() {
    Lock held = locker.acquire("held", OPTIONS).block(LIMIT);
    server.configure("maxmemory", "1");

    held.extend(Duration.ofSeconds(120)).block(LIMIT);
    assertThat(held.ttl().block(LIMIT)).isGreaterThan(Duration.ofSeconds(100));
    assertThat(releaseWithRetry(held)).isTrue();
    assertTransientError(SERVER_STATE, "OOM", server::restoreSettings);
  }

  @Test
  void wrongTypeAndOutOfMemoryLeaveNoPartialLock() {
    server.command("RPUSH", "list", "element");
    List<String> keys = List.of("free", "list");

    LockStoreException[] failure = new LockStoreException[1];
    Duration taken =
        timed(
            () ->
                failure[0] =
                    storeError(locker.acquire(keys, OPTIONS.waitAtMost(Duration.ofSeconds(10)))));
    assertThat(failure[0].reason()).isEqualTo(MISUSE);
    assertThat(failure[0].isTransient()).isFalse();
    assertThat(taken).isLessThan(Duration.ofSeconds(3));

    server.command("DEL", "list");
    server.configure("maxmemory", "1");
    assertThat(storeError(locker.tryAcquire(keys, OPTIONS.fenced(true))).reason())
        .isEqualTo(SERVER_STATE);
    assertThat(KeyScanner.of(server).matching("*")).isEmpty();
  }

  @Test
  void keysAreDeduplicatedButNotUnicodeNormalized() {
    String composed = "caf\u00e9";
    String decomposed = "cafe\u0301";

    Lock lock;
    try (CommandRecorder recorder = CommandRecorder.of(server)) {
      lock = locker.tryAcquire(List.of("a", "a", new String("a"), "b"), OPTIONS).block(LIMIT);
      assertThat(recorder.commands("evalsha"))
          .singleElement()
          .satisfies(
              command -> assertThat(command.words().subList(2, 5)).containsExactly("2", "a", "b"));
    }
    Lock one = locker.tryAcquire(List.of(composed), OPTIONS).block(LIMIT);
    Lock other = locker.tryAcquire(List.of(decomposed), OPTIONS).block(LIMIT);

    assertThat(lock.keys()).containsExactly("a", "b");
    assertThat(one.isValid() && other.isValid()).isTrue();
    assertThat(KeyScanner.of(server).matching("*")).hasSize(4);
    for (Lock held : List.of(lock, one, other)) {
      assertThat(releaseWithRetry(held)).isTrue();
    }
    assertThat(KeyScanner.of(server).matching("*")).isEmpty();
  }

  @Test
  void overlappingKeySetsInAnyOrderDoNotDeadlock() {
    List<List<String>> overlapping =
        List.of(List.of("a", "b"), List.of("b", "a"), List.of("b", "c"), List.of("c", "a"));
    AtomicInteger inside = new AtomicInteger();
    AtomicInteger maxInside = new AtomicInteger();

    Long done =
        Flux.range(0, 200)
            .flatMap(
                i ->
                    locker.withLock(
                        overlapping.get(i % overlapping.size()),
                        OPTIONS.waitAtMost(LIMIT),
                        lock ->
                            Mono.fromCallable(
                                    () ->
                                        maxInside.accumulateAndGet(
                                            inside.incrementAndGet(), Math::max))
                                .delayElement(Duration.ofMillis(1))
                                .doOnNext(any -> inside.decrementAndGet())),
                50)
            .count()
            .block(LIMIT);

    assertThat(done).isEqualTo(200);
    assertThat(maxInside).hasValue(1);
    assertThat(KeyScanner.of(server).matching("*")).isEmpty();
  }

  @Test
  void readOnlyErrorIsRetried() {
    server.command("REPLICAOF", "127.0.0.1", "1");
    assertTransientError(SERVER_STATE, "READONLY", () -> server.command("REPLICAOF", "NO", "ONE"));
  }

  @Test
  void masterDownErrorIsRetried() {
    server.configure("replica-serve-stale-data", "no");
    server.command("REPLICAOF", "127.0.0.1", "1");
    assertTransientError(
        SERVER_STATE, "MASTERDOWN", () -> server.command("REPLICAOF", "NO", "ONE"));
  }

  @Test
  void noReplicasErrorIsRetriedAndReportedAsNotReplicated() {
    server.configure("min-replicas-to-write", "1");
    assertTransientError(NOT_REPLICATED, "NOREPLICAS", server::restoreSettings);
  }

  @Test
  void loadingErrorIsRetried() {
    server.restartLoading(Duration.ofSeconds(1));
    CompletableFuture<Lock> waiting =
        locker.acquire("key", OPTIONS.waitAtMost(Duration.ofSeconds(15))).toFuture();

    await()
        .until(
            () -> {
              try {
                return !locker.inspect("other").hasElement().block(LIMIT);
              } catch (LockStoreException e) {
                assertThat(e.isTransient()).isTrue();
                return false;
              }
            });
    assertThat(waiting).succeedsWithin(Duration.ofSeconds(10));
  }

  @Test
  void misconfErrorIsRetriedForAcquireAndRelease() throws IOException {
    Lock held = locker.acquire("held", OPTIONS).block(LIMIT);
    List<?> dir = (List<?>) server.command("CONFIG", "GET", "dir");
    Path obstacle = Files.createDirectory(Path.of((String) dir.get(1)).resolve("dump.rdb"));
    server.configure("save", "3600 1");
    saveInBackground("err");

    LockStoreException refused = storeError(held.release());
    assertThat(refused.reason()).isEqualTo(SERVER_STATE);
    assertThat(refused).hasMessageContaining("MISCONF");
    assertThat(exists(server, "held")).isTrue();
    assertTransientError(
        SERVER_STATE,
        "MISCONF",
        () -> {
          try {
            Files.delete(obstacle);
          } catch (IOException e) {
            throw new AssertionError(e);
          }
          saveInBackground("ok");
        });
    await().until(() -> !exists(server, "held"));
    assertThat(releaseWithRetry(held)).isTrue();
  }

  private void saveInBackground(String outcome) {
    await()
        .until(
            () -> {
              server.command("BGSAVE");
              await()
                  .until(
                      () ->
                          server
                              .commandAsString("INFO", "persistence")
                              .contains("rdb_bgsave_in_progress:0"));
              return server
                  .commandAsString("INFO", "persistence")
                  .contains("rdb_last_bgsave_status:" + outcome);
            });
  }

  @Test
  void evictedKeyIsDetectedAtNextRefresh() {
    RedisClient filler = RedisClient.create(server.uri());
    try {
      CompletableFuture<Object> body =
          locker.withLock("key", OPTIONS, lock -> Mono.never()).toFuture();
      await().until(() -> !events.attempts("key").isEmpty());

      evict(filler.connect().async());

      clock.skip(OPTIONS.ttl().dividedBy(3));
      assertThatThrownBy(() -> body.get(10, TimeUnit.SECONDS))
          .hasCauseInstanceOf(LockLostException.class)
          .cause()
          .satisfies(
              e ->
                  assertThat(((LockLostException) e).reason())
                      .isEqualTo(LockLostException.Reason.TAKEN));

    } finally {
      filler.shutdown(0, 0, TimeUnit.SECONDS);
    }
  }

  private void evict(RedisAsyncCommands<String, String> redis) {
    long used =
        server
            .commandAsString("INFO", "memory")
            .lines()
            .filter(line -> line.startsWith("used_memory:"))
            .mapToLong(line -> Long.parseLong(line.substring(12).trim()))
            .sum();
    server.configure("maxmemory-policy", "allkeys-random");
    server.configure("maxmemory", "" + (used + 300_000));
    String kilobyte = "x".repeat(1_000);
    await()
        .until(
            () -> {
              for (int i = 0; i < 500; i++) {
                redis.set("filler" + ThreadLocalRandom.current().nextInt(), kilobyte);
              }
              redis.ping().get(5, TimeUnit.SECONDS);
              return !exists(server, "key");
            });
  }

  @Test
  void pausedWritesDelayReleaseButNotResult() {
    Mono<?> pause =
        Mono.fromCallable(() -> server.command("CLIENT", "PAUSE", "60000", "WRITE"))
            .subscribeOn(Schedulers.boundedElastic());

    try {
      assertThat(locker.withLock("key", OPTIONS, lock -> pause).toFuture())
          .succeedsWithin(LIMIT)
          .isEqualTo("OK");
      assertThat(exists(server, "key")).isTrue();
    } finally {
      server.command("CLIENT", "UNPAUSE");
    }

    await().atMost(LIMIT).until(() -> !exists(server, "key"));
  }
}
