// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisCredentials;
import io.lettuce.core.RedisCredentialsProvider;
import io.lettuce.core.RedisURI;
import io.lettuce.core.cluster.RedisClusterClient;
import io.monolock.Lock;
import io.monolock.LockActivity;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.Grant.Busy;
import io.monolock.store.Grant.Granted;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.store.Transfer;
import io.monolock.store.Turn;
import io.monolock.test.CommandRecorder;
import io.monolock.test.RedisCluster;
import io.monolock.test.SlotMigration;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;
import reactor.test.StepVerifier;
import reactor.util.retry.Retry;

/** Grants that are valid only after a replica has acknowledged them. */
@Tag("thorough")
class ReplicaAcknowledgementTest extends ReplicaPairTestBase {

  private static final Duration SHORT_WAIT = Duration.ofSeconds(1);
  private static final Duration LONG_WAIT = Duration.ofSeconds(60);
  private static final LockOptions OPTIONS =
      LockOptions.of(Duration.ofSeconds(60)).waitAtMost(Duration.ofSeconds(30));

  private final List<ReactiveLocker> lockers = new ArrayList<>();

  @AfterEach
  void closeLockers() {
    lockers.forEach(locker -> locker.close().block(Duration.ofSeconds(20)));
  }

  private RedisLockStore store(int replicas, Duration timeout) {
    return closedAfterTest(
        RedisLockStore.builder(client, uri(pair.primary())).replicas(replicas, timeout).build());
  }

  private ReactiveLocker locker(Duration timeout) {
    ReactiveLocker locker =
        ReactiveLocker.builder(RedisLockStore.builder(client, both()).replicas(1, timeout).build())
            .commandTimeout(TIMEOUT)
            .build();
    lockers.add(locker);
    return locker;
  }

  private long exists(String key) {
    return pair.primary().commandAsLong("EXISTS", key);
  }

  private static LockKeys key(int number) {
    return LockKeys.of("key:" + number);
  }

  private long blocked() {
    return pair.primary()
        .commandAsString("INFO", "clients")
        .lines()
        .filter(line -> line.startsWith("blocked_clients:"))
        .mapToLong(line -> Long.parseLong(line.substring(16).trim()))
        .sum();
  }

  /** Starts an acquisition that blocks in WAIT because replication is cut. */
  private CompletableFuture<Grant> startBlockedGrant(RedisLockStore store) {
    // Caches the script, so that the blocked WAIT follows the grant and not a NOSCRIPT error.
    acquire(
        closedAfterTest(
            RedisLockStore.builder(client, uri(pair.primary())).replicas(0, LONG).build()),
        key(0),
        ALICE);
    CompletableFuture<Grant> grant =
        store.acquire(new AcquireRequest(key(0), ALICE, "", LONG, false)).toFuture();
    await().until(() -> blocked() == 1);
    return grant;
  }

  @Test
  void confirmedGrantIsOnReplica() {
    RedisLockStore store = store(1, LONG_WAIT);

    for (int i = 0; i < 50; i++) {
      assertThat(acquire(store, key(i), ALICE)).isInstanceOf(Granted.class);
      assertThat(pair.replica().commandAsLong("EXISTS", "key:" + i)).isEqualTo(1);
    }
  }

  @Test
  void unreplicatedGrantFailsWithReplicaCounts() {
    RedisLockStore store = store(1, SHORT_WAIT);
    pair.cutReplication();

    StoreFailure failure = failure(store.acquire(new AcquireRequest(A, ALICE, "", LONG, false)));

    assertThat(failure.reason()).isEqualTo(Reason.NOT_REPLICATED);
    assertThat(failure.isTransient()).isTrue();
    assertThat(failure.isInDoubt()).isTrue();
    assertThat(failure)
        .hasMessageContaining("0 of 1 replicas after " + SHORT_WAIT.toMillis() + " ms");
  }

  @Test
  void unreplicatedGrantOfSingleAttemptIsReleased() {
    ReactiveLocker locker = locker(SHORT_WAIT);
    pair.cutReplication();

    StepVerifier.create(locker.tryAcquire("key", OPTIONS))
        .expectErrorSatisfies(
            e ->
                assertThat(((LockStoreException) e).reason())
                    .isEqualTo(StoreProblem.Reason.NOT_REPLICATED))
        .verify(Duration.ofSeconds(20));

    await().until(() -> exists("key") == 0);
  }

  @Test
  void retryIsGrantedAfterReplicaRecovers() {
    RedisLockStore store = store(1, SHORT_WAIT);
    pair.cutReplication();
    assertThat(failure(store.acquire(new AcquireRequest(A, ALICE, "", LONG, false))).isTransient())
        .isTrue();

    pair.mendReplication();

    assertThat(withRetries(store.acquire(new AcquireRequest(A, ALICE, "", LONG, false))))
        .isInstanceOf(Granted.class);
    assertThat(pair.replica().commandAsLong("EXISTS", "lock:a")).isEqualTo(1);
  }

  @Test
  void requiringTooManyReplicasFailsWithBothCounts() {
    assertThat(failure(store(2, SHORT_WAIT).acquire(new AcquireRequest(AB, ALICE, "", LONG, true))))
        .hasMessageContaining("1 of 2 replicas");
  }

  @Test
  void negativeReplicaCountIsRejected() {
    assertThatIllegalArgumentException()
        .isThrownBy(
            () -> RedisLockStore.builder(client, uri(pair.primary())).replicas(-1, SHORT_WAIT))
        .withMessageContaining("replicas must be zero or more, was -1");
  }

  @ParameterizedTest
  @ValueSource(strings = {"PT0S", "PT-1S", "PT24H0.001S"})
  void timeoutOutOfRangeIsRejected(Duration timeout) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> RedisLockStore.builder(client, uri(pair.primary())).replicas(1, timeout))
        .withMessageContaining("timeout must be between 1 ms and 24 hours, was " + timeout);
  }

  @Test
  void subMillisecondTimeoutIsRoundedUp() {
    pair.cutReplication();
    assertThat(
            failure(
                store(1, Duration.ofNanos(1))
                    .acquire(new AcquireRequest(A, ALICE, "", LONG, false))))
        .hasMessageContaining("after 1 ms");
  }

  @Test
  void unreplicatedReacquireKeepsExistingLock() {
    RedisLockStore store = store(1, SHORT_WAIT);
    acquire(store(1, LONG_WAIT), A, ALICE);
    pair.cutReplication();

    assertThat(failure(store.acquire(new AcquireRequest(A, ALICE, "", LONG, false))).reason())
        .isEqualTo(Reason.NOT_REPLICATED);

    assertThat(result(store.remaining(A, ALICE))).isPositive();
  }

  @Test
  void refusalDoesNotWaitForReplica() {
    acquire(store(1, LONG_WAIT), A, ALICE);
    pair.cutReplication();

    assertThat(acquire(store(1, LONG_WAIT), A, BOB)).isInstanceOf(Busy.class);
  }

  @Test
  void unreplicatedTransferFails() {
    RedisLockStore store = store(1, SHORT_WAIT);
    acquire(store(1, LONG_WAIT), A, ALICE);
    pair.cutReplication();

    assertThat(
            failure(
                    store
                        .transfer(ALICE, new AcquireRequest(A, BOB, "", LONG, false))
                        .flatMap(Transfer::grant))
                .reason())
        .isEqualTo(Reason.NOT_REPLICATED);
    assertThat(result(store.release(new ReleaseRequest(A, BOB, Duration.ZERO)))).isTrue();
    pair.mendReplication();
    withRetries(store.acquire(new AcquireRequest(A, ALICE, "", LONG, false)));
    assertThat(
            result(store(1, LONG_WAIT).transfer(ALICE, new AcquireRequest(A, BOB, "", LONG, true)))
                .released())
        .isTrue();
    assertThat(result(store.remaining(A, BOB))).isPositive();
  }

  @Test
  void blockedGrantDoesNotDelayExtendOrRelease() {
    RedisLockStore store = store(1, LONG_WAIT);
    acquire(store, A, ALICE);
    pair.cutReplication();
    CompletableFuture<Grant> grant = startBlockedGrant(store);

    assertThat(result(store.extend(new ExtendRequest(A, ALICE, LONG)))).isTrue();
    assertThat(result(store.remaining(A, ALICE))).isPositive();
    assertThat(result(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO)))).isTrue();

    assertThat(grant).isNotDone();
    pair.mendReplication();
    assertThat(grant).succeedsWithin(Duration.ofSeconds(20));
  }

  @Test
  void acquireDuringReplicaWaitIsSentAfterwards() {
    RedisLockStore store = store(1, LONG_WAIT);
    pair.cutReplication();
    CompletableFuture<Grant> first = startBlockedGrant(store);
    CompletableFuture<Grant> next =
        store.acquire(new AcquireRequest(A, ALICE, "", LONG, false)).toFuture();
    assertThat(result(store.inspect("key:0"))).isNotNull();
    assertThat(exists("lock:a")).isZero();

    pair.mendReplication();

    assertThat(first).succeedsWithin(Duration.ofSeconds(20)).isInstanceOf(Granted.class);
    assertThat(next).succeedsWithin(Duration.ofSeconds(20)).isInstanceOf(Granted.class);
  }

  @Test
  void queuedAcquireIsSentAfterUnreplicatedGrantFails() {
    RedisLockStore store = store(1, SHORT_WAIT);
    pair.cutReplication();
    CompletableFuture<Grant> first = startBlockedGrant(store);

    StoreFailure failure = failure(store.acquire(new AcquireRequest(A, ALICE, "", LONG, false)));

    assertThat(first).isCompletedExceptionally();
    assertThat(failure).hasMessageContaining("0 of 1 replicas");
    assertThat(exists("lock:a")).isOne();
  }

  @Test
  void concurrentGrantsShareWaitCommands() {
    RedisLockStore store = store(1, LONG_WAIT);
    pair.cutReplication();
    CompletableFuture<Grant> first = startBlockedGrant(store);
    try (CommandRecorder recorder = CommandRecorder.of(pair.primary())) {
      List<CompletableFuture<Grant>> grants =
          IntStream.range(1, 100)
              .mapToObj(
                  i -> store.acquire(new AcquireRequest(key(i), ALICE, "", LONG, false)).toFuture())
              .toList();

      pair.mendReplication();

      assertThat(first).succeedsWithin(Duration.ofSeconds(20));
      grants.forEach(
          grant ->
              assertThat(grant).succeedsWithin(Duration.ofSeconds(20)).isInstanceOf(Granted.class));
      assertThat(recorder.commands("WAIT")).hasSizeBetween(1, 3);
    }
    for (int i = 0; i < 100; i++) {
      assertThat(pair.replica().commandAsLong("EXISTS", "key:" + i)).isEqualTo(1);
    }
  }

  @Test
  void cancelledQueuedAcquireIsNotSent() {
    RedisLockStore store = store(1, LONG_WAIT);
    pair.cutReplication();
    CompletableFuture<Grant> first = startBlockedGrant(store);
    store
        .acquire(new AcquireRequest(A, ALICE, "", LONG, false))
        .subscribe(grant -> {}, e -> {})
        .dispose();
    CompletableFuture<Grant> next =
        store.acquire(new AcquireRequest(B, BOB, "", LONG, false)).toFuture();

    pair.mendReplication();

    assertThat(next).succeedsWithin(Duration.ofSeconds(20));
    assertThat(first).succeedsWithin(Duration.ofSeconds(20));
    assertThat(exists("lock:a")).isZero();
  }

  @Test
  void overdueQueuedAcquireFailsAsNotSent() {
    RedisLockStore store = store(1, LONG_WAIT);
    pair.cutReplication();
    CompletableFuture<Grant> first = startBlockedGrant(store);
    CompletableFuture<Grant> next =
        store.acquire(new AcquireRequest(A, ALICE, "", LONG, false)).toFuture();
    store.overdue(LONG);
    assertThat(next).isNotDone();

    await()
        .until(
            () -> {
              store.overdue(SHORT_WAIT);
              return next.isDone();
            });

    assertThat(next)
        .failsWithin(Duration.ofSeconds(5))
        .withThrowableThat()
        .havingCause()
        .isInstanceOf(StoreFailure.class)
        .withMessageContaining("Nothing was sent");
    assertThat(first).isNotDone();
    assertThat(exists("lock:a")).isZero();
  }

  @Test
  void connectionLossFailsBlockedGrantAndQueuedAcquire() {
    RedisLockStore store = store(1, LONG_WAIT);
    pair.cutReplication();
    CompletableFuture<Grant> first = startBlockedGrant(store);
    CompletableFuture<Grant> next =
        store.acquire(new AcquireRequest(A, ALICE, "", LONG, false)).toFuture();

    pair.primary().command("CLIENT", "KILL", "TYPE", "normal");

    assertThat(first)
        .failsWithin(Duration.ofSeconds(5))
        .withThrowableThat()
        .havingCause()
        .isInstanceOfSatisfying(
            StoreFailure.class,
            failure -> {
              assertThat(failure.reason()).isEqualTo(Reason.NOT_REPLICATED);
              assertThat(failure.isTransient()).isTrue();
            });
    assertThat(next)
        .failsWithin(Duration.ofSeconds(5))
        .withThrowableThat()
        .havingCause()
        .isInstanceOfSatisfying(
            StoreFailure.class,
            failure -> assertThat(failure.reason()).isEqualTo(Reason.UNAVAILABLE));
    pair.mendReplication();
    assertThat(withRetries(store.acquire(new AcquireRequest(A, ALICE, "", LONG, false))))
        .isInstanceOf(Granted.class);
  }

  @Test
  void failoverBeforeAcknowledgementFailsGrant() {
    RedisLockStore store =
        closedAfterTest(RedisLockStore.builder(client, both()).replicas(1, LONG_WAIT).build());
    acquire(store, B, BOB);
    pair.cutReplication();
    CompletableFuture<Grant> grant =
        store.acquire(new AcquireRequest(A, ALICE, "", LONG, false)).toFuture();
    await().until(() -> blocked() == 1);

    pair.promote();
    pair.mendReplication();
    pair.rejoin();

    assertThat(grant)
        .failsWithin(Duration.ofSeconds(20))
        .withThrowableThat()
        .havingCause()
        .isInstanceOfSatisfying(
            StoreFailure.class,
            failure -> assertThat(failure.reason()).isEqualTo(Reason.NOT_REPLICATED));
    assertThat(withRetries(store.acquire(new AcquireRequest(A, BOB, "", LONG, false))))
        .isInstanceOf(Granted.class);
  }

  @Test
  void grantSendsOneWaitCommand() {
    RedisLockStore store = store(1, LONG_WAIT);
    acquire(store, A, ALICE);
    try (CommandRecorder recorder = CommandRecorder.of(pair.primary())) {
      acquire(store, B, BOB);
      assertThat(recorder.commands("WAIT")).hasSize(1);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void waiterIsStillNotifiedAfterManyGrants(boolean fair) {
    RedisLockStore store = store(1, LONG_WAIT);
    LockStore view = store.in(new Mode(1, fair));
    AtomicInteger wakeUps = new AtomicInteger();
    Disposable waiter = view.wakeUps(key(0), null).subscribe(any -> wakeUps.incrementAndGet());
    assertThat(result(view.acquire(new AcquireRequest(key(0), ALICE, "", LONG, false))))
        .isInstanceOf(Granted.class);
    await().until(() -> result(store.health()).wakeUps().orElse(false));
    for (int i = 0; i < 80; i++) {
      assertThat(result(view.acquire(new AcquireRequest(key(0), BOB, "", LONG, false))))
          .isInstanceOf(Busy.class);
      int before = wakeUps.get();
      pair.primary().command("DEL", "key:0");
      assertThat(result(view.acquire(new AcquireRequest(key(0), ALICE, "", LONG, false))))
          .isInstanceOf(Granted.class);
      await()
          .pollDelay(Duration.ZERO)
          .pollInterval(Duration.ofMillis(5))
          .until(() -> wakeUps.get() > before);
    }
    waiter.dispose();
  }

  @Test
  void waiterThatMovesUpInQueueIsStillWoken() {
    RedisLockStore store = store(1, LONG_WAIT);
    Mode fair = new Mode(1, true);
    String next = "%022d".formatted(1);
    LockStore other = storeOn(pair.primary()).in(fair);
    result(other.acquire(new AcquireRequest(key(0), ALICE, "", LONG, false)));
    AtomicInteger wakeUps = new AtomicInteger();
    Disposable waiter = store.wakeUps(key(0), null).subscribe(any -> wakeUps.incrementAndGet());
    await().until(() -> result(store.health()).wakeUps().orElse(false));
    for (int i = 0; i < 80; i++) {
      result(
          other.acquire(
              new AcquireRequest(key(0), next, "", LONG, false).withTurn(new Turn(LONG, false))));
      assertThat(result(store.in(fair).acquire(new AcquireRequest(key(0), BOB, "", LONG, false))))
          .isInstanceOfSatisfying(Busy.class, busy -> assertThat(busy.ahead()).isOne());
      int before = wakeUps.get();
      result(other.leave(key(0), next));
      await()
          .pollDelay(Duration.ZERO)
          .pollInterval(Duration.ofMillis(5))
          .until(() -> wakeUps.get() > before);
      assertThat(result(store.in(fair).acquire(new AcquireRequest(key(0), BOB, "", LONG, false))))
          .isInstanceOfSatisfying(Busy.class, busy -> assertThat(busy.ahead()).isZero());
    }
    waiter.dispose();
  }

  @Test
  void wokenWaiterIsGrantedAfterReplication() throws Exception {
    ReactiveLocker one = locker(LONG_WAIT);
    ReactiveLocker other = locker(LONG_WAIT);
    LockOptions withoutPolling =
        OPTIONS.retry(Retry.fixedDelay(Long.MAX_VALUE, Duration.ofHours(1)));
    for (int i = 0; i < 50; i++) {
      Lock lock = one.acquire("key", OPTIONS).block(TIMEOUT);
      CompletableFuture<Lock> waiter = other.acquire("key", withoutPolling).toFuture();
      if (i % 2 == 0) {
        await()
            .until(
                () ->
                    other.activity().stream()
                        .anyMatch(any -> any.state() == LockActivity.State.WAITING));
      }
      assertThat(lock.release().block(TIMEOUT)).isTrue();
      Lock next = waiter.get(20, TimeUnit.SECONDS);
      assertThat(pair.replica().commandAsLong("EXISTS", "key")).isEqualTo(1);
      assertThat(next.release().block(TIMEOUT)).isTrue();
    }
  }

  @Test
  void waitingAcquireIsRetriedUntilReplicaRecovers() {
    ReactiveLocker locker = locker(SHORT_WAIT);
    pair.cutReplication();
    StepVerifier.create(locker.tryAcquire("key", OPTIONS))
        .expectErrorSatisfies(
            e -> {
              assertThat(e).isInstanceOf(LockStoreException.class);
              assertThat(((LockStoreException) e).reason())
                  .isEqualTo(StoreProblem.Reason.NOT_REPLICATED);
            })
        .verify(Duration.ofSeconds(20));
    await().until(() -> exists("key") == 0);
    CompletableFuture<Lock> waiter = locker.acquire("key", OPTIONS).toFuture();
    await().during(Duration.ofMillis(500)).until(() -> !waiter.isDone());

    pair.mendReplication();

    assertThat(waiter).succeedsWithin(Duration.ofSeconds(20)).matches(Lock::isValid);
    await()
        .during(Duration.ofSeconds(2))
        .atMost(Duration.ofSeconds(10))
        .until(() -> exists("key") == 1);
  }

  @Test
  @SuppressWarnings("deprecation") // Lettuce 6.6 has no replacement
  void userWithoutWaitPermissionIsRejectedAndHoldsNothing() {
    pair.primary().command("ACL", "SETUSER", "modest", "on", ">secret", "~*", "+@all", "-wait");
    RedisURI uri = uri(pair.primary());
    uri.setCredentialsProvider(
        RedisCredentialsProvider.from(
            () -> RedisCredentials.just("modest", "secret".toCharArray())));
    RedisLockStore store =
        closedAfterTest(RedisLockStore.builder(client, uri).replicas(1, SHORT_WAIT).build());

    StoreFailure failure = failure(store.acquire(new AcquireRequest(A, ALICE, "", LONG, false)));

    assertThat(failure.reason()).isEqualTo(Reason.PERMISSION);
    assertThat(failure.isTransient()).isFalse();
    assertThat(exists("lock:a")).isZero();
  }

  @Test
  void revokedWaitPermissionIsPermanentErrorInDoubt() {
    RedisLockStore store = store(1, LONG_WAIT);
    acquire(store, B, BOB);
    pair.primary().command("ACL", "SETUSER", "default", "-wait");

    StoreFailure failure = failure(store.acquire(new AcquireRequest(A, ALICE, "", LONG, false)));

    assertThat(failure.reason()).isEqualTo(Reason.NOT_REPLICATED);
    assertThat(failure.isTransient()).isFalse();
    assertThat(failure.isInDoubt()).isTrue();
    assertThat(failure).hasMessageContaining("Redis denied access");
  }

  @Test
  void warmUpAlsoOpensConnectionForGrants() {
    RedisLockStore store = store(1, LONG_WAIT);
    store.warmUp().block(TIMEOUT);
    try (CommandRecorder recorder = CommandRecorder.of(pair.primary())) {
      acquire(store, A, ALICE);
      assertThat(recorder.commands("HELLO")).isEmpty();
    }
  }

  @Test
  void grantsWaitForReplicasInCluster() {
    try (RedisCluster cluster = RedisCluster.start()) {
      RedisClusterClient client =
          RedisClusterClient.create(cluster.uris().stream().map(RedisURI::create).toList());
      RedisLockStore store =
          RedisLockStore.builder(client).replicas(1, Duration.ofSeconds(20)).build();
      for (int i = 0; i < 20; i++) {
        assertThat(withRetries(store.acquire(new AcquireRequest(key(i), ALICE, "", LONG, true))))
            .isInstanceOf(Granted.class);
      }
      SlotMigration migration =
          cluster.beginMigration(
              cluster.slotOf("key:0"),
              cluster.masters().stream()
                  .filter(node -> node != cluster.ownerOf("key:0"))
                  .findFirst()
                  .orElseThrow());
      assertThat(withRetries(store.release(new ReleaseRequest(key(0), ALICE, Duration.ZERO))))
          .isTrue();
      assertThat(withRetries(store.acquire(new AcquireRequest(key(0), BOB, "", LONG, false))))
          .isInstanceOf(Granted.class);
      migration.finish();
      assertThat(withRetries(store.acquire(new AcquireRequest(key(0), BOB, "", LONG, false))))
          .isInstanceOf(Granted.class);

      StoreFailure failure =
          failure(
              closedAfterTest(RedisLockStore.builder(client).replicas(2, SHORT_WAIT).build())
                  .acquire(new AcquireRequest(A, ALICE, "", LONG, false)));
      assertThat(failure).hasMessageContaining("1 of 2 replicas");
      store.close().block(TIMEOUT);
      client.shutdown(Duration.ZERO, Duration.ofSeconds(2));
    }
  }

  @Test
  void closeFailsThousandsOfQueuedAcquires() {
    RedisLockStore store = store(1, LONG_WAIT);
    pair.cutReplication();
    CompletableFuture<Grant> first = startBlockedGrant(store);
    List<CompletableFuture<Grant>> grants =
        IntStream.range(0, 5_000)
            .mapToObj(
                i ->
                    store
                        .acquire(new AcquireRequest(A, "%022d".formatted(i), "", LONG, false))
                        .toFuture())
            .toList();

    store.close().block(TIMEOUT);

    assertThat(first).failsWithin(Duration.ofSeconds(5));
    grants.forEach(
        grant ->
            assertThat(grant)
                .failsWithin(Duration.ofSeconds(5))
                .withThrowableThat()
                .havingCause()
                .withMessageContaining("closed"));
  }

  @Test
  void lockIsOnReplicaThroughoutLocalHandoffs() {
    ReactiveLocker locker = locker(LONG_WAIT);

    Long done =
        Flux.range(0, 200)
            .flatMap(
                i ->
                    locker.withLock(
                        "key",
                        OPTIONS,
                        lock ->
                            Mono.fromCallable(() -> pair.replica().commandAsLong("EXISTS", "key"))
                                .subscribeOn(Schedulers.boundedElastic())),
                200)
            .filter(found -> found == 1)
            .count()
            .block(Duration.ofSeconds(60));

    assertThat(done).isEqualTo(200);
  }
}
