// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.redis.RedisLockStore;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** Three real servers, some of which die, hang, drop replies or lose data. */
@Tag("thorough")
class QuorumFaultsTest {

  private static final String ALICE = "Alice-Alice-Alice-Alic";
  private static final String BOB = "Bob_Bob_Bob_Bob_Bob_Bo";
  private static final LockKeys A = LockKeys.of("a");
  private static final Duration LONG = Duration.ofSeconds(60);
  private static final Duration LIMIT = Duration.ofSeconds(20);

  private static QuorumServers redis;

  private QuorumLockStore store;

  @BeforeAll
  static void start() {
    redis = new QuorumServers();
  }

  @AfterAll
  static void stop() {
    redis.close();
  }

  @BeforeEach
  void createStore() {
    redis.reset();
    store = redis.store();
    store.inspect("some key").retry(20).block(LIMIT);
  }

  @AfterEach
  void closeStores() {
    redis.closeStores();
  }

  private static <T> T result(Mono<T> call) {
    return call.block(LIMIT);
  }

  private static Grant acquire(QuorumLockStore store, String token, Duration ttl) {
    return result(store.acquire(new AcquireRequest(A, token, "", ttl, false)));
  }

  private static QuorumLockStore.Builder shortTimeout(QuorumLockStore.Builder builder) {
    return builder.memberTimeout(Duration.ofMillis(500));
  }

  private void hold() {
    assertThat(acquire(store, ALICE, LONG)).isInstanceOf(Grant.Granted.class);
    await().until(() -> redis.serversWithKey("a").size() == 3);
  }

  private static StoreFailure failure(Mono<?> call) {
    return assertThatExceptionOfType(StoreFailure.class)
        .isThrownBy(() -> call.block(LIMIT))
        .actual();
  }

  @Test
  void declareNewSucceedsAsFirstCallDespiteSlowConnects() {
    redis.proxies.forEach(proxy -> proxy.delayReplies(Duration.ofMillis(600)));

    result(redis.store(LONG, QuorumFaultsTest::shortTimeout).declareNew());
  }

  @Test
  void callsSucceedWhileOneServerIsDead() {
    redis.server(3).kill();

    assertThat(acquire(store, ALICE, LONG)).isInstanceOf(Grant.Granted.class);
    assertThat(result(store.extend(new ExtendRequest(A, ALICE, LONG)))).isTrue();
    assertThat(acquire(store, BOB, LONG)).isInstanceOf(Grant.Busy.class);
    assertThat(result(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO)))).isTrue();
    assertThat(redis.serversWithKey("a")).isEmpty();
  }

  @Test
  void callsDoNotWaitForPausedServer() {
    QuorumLockStore withLongTimeout =
        redis.store(LONG, builder -> builder.memberTimeout(Duration.ofMinutes(1)));
    assertThat(acquire(withLongTimeout, ALICE, LONG)).isInstanceOf(Grant.Granted.class);
    redis.server(2).pause();

    assertThat(result(withLongTimeout.extend(new ExtendRequest(A, ALICE, LONG)))).isTrue();
    assertThat(result(withLongTimeout.release(new ReleaseRequest(A, ALICE, Duration.ZERO))))
        .isTrue();
    assertThat(acquire(withLongTimeout, BOB, LONG)).isInstanceOf(Grant.Granted.class);
    redis.server(2).resume();
  }

  @Test
  void keyAcquiredWithLostReplyIsReleased() {
    hold();
    assertThat(result(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO)))).isTrue();
    await().atMost(LIMIT).until(() -> VirtualQuorum.unconfirmedReleases(store) == 0);
    redis.server(1).kill();
    redis.proxy(3).dropReplies(true);
    CompletableFuture<Grant> attempt =
        store.acquire(new AcquireRequest(A, ALICE, "", LONG, false)).toFuture();
    await().atMost(LIMIT).until(() -> redis.serversWithKey("a").contains(3));

    redis.proxy(3).dropReplies(false); // cuts the connection
    assertThat(failure(Mono.fromFuture(attempt)).isTransient()).isTrue();

    await().atMost(LIMIT).until(() -> redis.serversWithKey("a").isEmpty());
  }

  @Test
  void extendRestoresKeysOnServersThatRestartEmptyInTurn() {
    hold();
    for (int number = 1; number <= 3; number++) {
      redis.server(number).kill();
      redis.server(number).restartEmpty();

      await()
          .atMost(LIMIT)
          .until(
              () -> {
                assertThat(result(store.extend(new ExtendRequest(A, ALICE, LONG)))).isTrue();
                return redis.serversWithKey("a").size() == 3;
              });
    }
    assertThat(result(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO)))).isTrue();
    await().atMost(LIMIT).until(() -> redis.serversWithKey("a").isEmpty());
  }

  @Test
  void extendRestoresKeysOnServersThatAreFlushedInTurn() {
    hold();
    for (int number = 1; number <= 3; number++) {
      redis.server(number).command("FLUSHALL");

      assertThat(result(store.extend(new ExtendRequest(A, ALICE, LONG)))).isTrue();

      await().atMost(LIMIT).until(() -> redis.serversWithKey("a").size() == 3);
    }
  }

  @Test
  void serverRestartedEmptyHasNoVoteUntilTtlHasPassed() {
    Duration ttl = Duration.ofSeconds(4);
    QuorumLockStore store = redis.store(ttl, QuorumFaultsTest::shortTimeout);
    QuorumLockStore another = redis.store(ttl, QuorumFaultsTest::shortTimeout);
    assertThat(acquire(another, BOB, ttl)).isInstanceOf(Grant.Granted.class);
    assertThat(result(another.release(new ReleaseRequest(A, BOB, Duration.ZERO)))).isTrue();
    redis.proxy(3).blackHole(true);
    long acquiredAt = System.nanoTime();
    assertThat(acquire(store, ALICE, ttl)).isInstanceOf(Grant.Granted.class);
    redis.server(2).kill();
    redis.server(2).restartEmpty();
    redis.proxy(3).reset();
    QuorumLockStore newcomer = redis.store(ttl, QuorumFaultsTest::shortTimeout);

    List<Grant> early = new ArrayList<>();
    await()
        .pollInterval(Duration.ofMillis(20))
        .atMost(LIMIT)
        .until(
            () -> {
              Grant grant =
                  Flux.just(another, newcomer)
                      .concatMap(
                          one ->
                              one.acquire(new AcquireRequest(A, BOB, "", ttl, false))
                                  .onErrorReturn(new Grant.Busy(java.util.Optional.empty())))
                      .filter(Grant.Granted.class::isInstance)
                      .next()
                      .block(LIMIT);
              boolean isOver = System.nanoTime() - acquiredAt >= ttl.toNanos();
              if (grant != null && !isOver) {
                early.add(grant);
              }
              return grant != null;
            });
    assertThat(early).isEmpty();
  }

  @Test
  void callsFailWithoutMajorityAndReleaseCompletesOnRecovery() {
    hold();
    redis.proxy(2).refuse();
    redis.proxy(2).cut();
    redis.proxy(3).refuse();
    redis.proxy(3).cut();

    assertThat(failure(store.extend(new ExtendRequest(A, ALICE, LONG))))
        .hasMessageContaining("1 of 3 members answered, 2 are needed");
    assertThat(
            failure(store.acquire(new AcquireRequest(LockKeys.of("b"), ALICE, "", LONG, false)))
                .isTransient())
        .isTrue();
    assertThat(failure(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO))).isTransient())
        .isTrue();
    assertThat(redis.serversWithKey("a")).containsExactly(2, 3);
    assertThat(redis.serversWithKey("b")).isEmpty();

    redis.proxy(2).accept();
    redis.proxy(3).accept();
    await().atMost(LIMIT).until(() -> redis.serversWithKey("a").isEmpty());
  }

  @Test
  void sameServerTwiceIsMisuseOnFirstUse() {
    RedisClient client = RedisClient.create();
    QuorumLockStore twice =
        QuorumLockStore.builder(
                Stream.of(redis.proxy(1).uri(), redis.server(2).uri(), redis.server(1).uri())
                    .map(uri -> RedisLockStore.create(client, RedisURI.create(uri)))
                    .toList(),
                LONG)
            .memberTimeout(QuorumServers.MEMBER_TIMEOUT)
            .build();

    StoreFailure failure = failure(twice.acquire(new AcquireRequest(A, ALICE, "", LONG, false)));

    assertThat(failure.reason()).isEqualTo(Reason.MISUSE);
    assertThat(failure.isTransient()).isFalse();
    assertThat(redis.serversWithKey("a")).isEmpty();
    result(twice.close());
    client.shutdown(Duration.ZERO, Duration.ofSeconds(2));
  }

  @Test
  void lockerReportsMissingMajority() {
    redis.server(2).kill();
    redis.server(3).kill();
    ReactiveLocker locker = ReactiveLocker.builder(store).commandTimeout(LIMIT).build();

    assertThatExceptionOfType(LockStoreException.class)
        .isThrownBy(() -> locker.tryAcquire("a", LONG).block(LIMIT))
        .withMessageContaining("1 of 3");
    redis.server(2).restart();
    redis.server(3).restart();
    locker.close().block(LIMIT);
  }

  /** Split votes are resolved, every contender gets the lock, and holders never overlap. */
  @Test
  void contendersTakeTurnsWithIncreasingFencingTokens() {
    int lockers = 5;
    int turns = 20;
    LockOptions options =
        LockOptions.of(Duration.ofSeconds(20)).fenced(true).waitAtMost(Duration.ofMinutes(2));
    AtomicInteger inside = new AtomicInteger();
    List<Integer> holdersAtEntry = Collections.synchronizedList(new ArrayList<>());
    List<Long> fencingTokens = Collections.synchronizedList(new ArrayList<>());
    List<ReactiveLocker> all =
        IntStream.range(0, lockers).mapToObj(i -> ReactiveLocker.create(redis.store())).toList();

    Flux.fromIterable(all)
        .flatMap(
            locker ->
                locker
                    .withLock(
                        List.of("a", "b"),
                        options,
                        lock ->
                            Mono.fromRunnable(
                                    () -> enter(lock, inside, holdersAtEntry, fencingTokens))
                                .then(Mono.delay(Duration.ofMillis(2)))
                                .doOnNext(any -> inside.decrementAndGet()))
                    .repeat(turns - 1),
            lockers)
        .blockLast(Duration.ofMinutes(3));

    assertThat(holdersAtEntry).hasSize(lockers * turns).containsOnly(1);
    assertThat(fencingTokens).isSorted().doesNotHaveDuplicates();
    all.forEach(locker -> locker.close().block(LIMIT));
  }

  private static void enter(
      Lock lock, AtomicInteger inside, List<Integer> holdersAtEntry, List<Long> fencingTokens) {
    holdersAtEntry.add(inside.incrementAndGet());
    fencingTokens.add(lock.fencingToken().orElseThrow());
  }

  @Test
  void oppositeKeyOrdersDoNotDeadlock() {
    LockOptions options = LockOptions.of(LONG).waitAtMost(Duration.ofMinutes(1));
    ReactiveLocker one = ReactiveLocker.create(redis.store());
    ReactiveLocker other = ReactiveLocker.create(redis.store());

    Long done =
        Flux.merge(
                one.withLock(List.of("a", "b"), options, lock -> Mono.just(1)).repeat(9),
                other.withLock(List.of("b", "a"), options, lock -> Mono.just(1)).repeat(9))
            .count()
            .block(Duration.ofMinutes(2));

    assertThat(done).isEqualTo(20);
    one.close().block(LIMIT);
    other.close().block(LIMIT);
  }
}
