// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.awaitility.Awaitility.await;

import io.monolock.Lock;
import io.monolock.LockActivity;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.redis.support.HashSlots;
import io.monolock.store.StoreEvent.PrimaryChanged;
import io.monolock.store.StoreHealth;
import io.monolock.test.DroppedSignals;
import io.monolock.test.RedisCluster;
import io.monolock.test.ServerNode;
import io.monolock.test.SlotMigration;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.test.StepVerifier;
import reactor.util.retry.Retry;

/** Locks in a cluster during slot migrations and failovers. */
@ExtendWith(DroppedSignals.class)
@Tag("thorough")
class ClusterTest extends ClusterTestBase {

  private static final String KEY = "order:42";
  private static final LockOptions WITHOUT_POLLING =
      LockOptions.of(Duration.ofHours(1))
          .retry(Retry.fixedDelay(Long.MAX_VALUE, Duration.ofHours(1)));

  private ReactiveLocker locker;
  private ReactiveLocker other;

  ClusterTest(RedisCluster cluster) {
    super(cluster);
  }

  @BeforeEach
  void openLockers() {
    locker = locker();
    other = locker();
  }

  private static Mono<Lock> tryAcquire(ReactiveLocker locker, String key) {
    return locker.tryAcquire(key, OPTIONS);
  }

  private CompletableFuture<Lock> startWaiter(ReactiveLocker locker, String key) {
    return startWaiter(locker, key, OPTIONS);
  }

  private CompletableFuture<Lock> startWaiter(
      ReactiveLocker locker, String key, LockOptions options) {
    CompletableFuture<Lock> waiter = locker.acquire(key, options).toFuture();
    await()
        .atMost(LIMIT)
        .until(
            () ->
                locker.activity().stream()
                    .anyMatch(
                        one ->
                            one.state() == LockActivity.State.WAITING && one.keys().contains(key)));
    return waiter;
  }

  private static Lock awaitGrant(CompletableFuture<Lock> waiter) throws Exception {
    return waiter.get(LIMIT.toSeconds(), TimeUnit.SECONDS);
  }

  @Test
  void locksAreAcquiredAndReleasedOnAllPrimaries() {
    List<String> keys = IntStream.range(0, 100).mapToObj(i -> "key:" + i).toList();

    List<Lock> locks =
        Flux.fromIterable(keys)
            .flatMap(key -> locker.acquire(key, OPTIONS))
            .collectList()
            .block(LIMIT);

    assertThat(locks).hasSize(100).allMatch(Lock::isValid);
    assertThat(cluster.masters()).allMatch(node -> node.server().commandAsLong("DBSIZE") > 0);
    assertThat(get(tryAcquire(other, "key:7"))).isNull();
    Flux.fromIterable(locks).flatMap(Lock::release).collectList().block(LIMIT);
    assertThat(cluster.masters()).allMatch(node -> node.server().commandAsLong("DBSIZE") == 0);
  }

  @ParameterizedTest
  @ValueSource(strings = {"{}a", "{a", "x}{t}", "a{b}c", "{a}{b}", "ünïcödé", "{}{a}"})
  void hashSlotMatchesRedisForAnyKey(String key) {
    assertThat(HashSlots.of(key)).isEqualTo(cluster.slotOf(key));
    assertThat(get(lock(locker, key).release())).isTrue();
  }

  @Test
  void fencedLockAcrossSlotsIsRejectedAtAssembly() {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> locker.acquire(List.of("foo", "bar"), OPTIONS.fenced(true)))
        .withMessageContaining("cannot be fenced")
        .withMessageContaining("[bar, foo] in 2 slots");
  }

  @Test
  void fencingTokensIncrease() {
    LockOptions fenced = OPTIONS.fenced(true);
    Lock first = get(locker.acquire(KEY, fenced));
    get(first.release());
    Lock second = get(other.acquire(KEY, fenced));

    assertThat(second.fencingToken().getAsLong()).isGreaterThan(first.fencingToken().getAsLong());
  }

  @Test
  void lockFollowsMigratedSlot() {
    Lock lock = lock(locker, KEY);

    cluster.migrate(cluster.slotOf(KEY), primaryNotOwning(KEY));

    assertThat(get(lock.ttl())).isPositive();
    assertThat(get(lock.extend(Duration.ofSeconds(30)).thenReturn(true))).isTrue();
    assertThat(get(tryAcquire(other, KEY))).isNull();
    assertThat(get(lock.release())).isTrue();
    assertThat(get(tryAcquire(other, KEY))).isNotNull();
  }

  @Test
  void lockIsHeldThroughEachStepOfMigration() {
    Lock lock = lock(locker, KEY);
    SlotMigration migration = cluster.beginMigration(cluster.slotOf(KEY), primaryNotOwning(KEY));

    assertThat(get(lock.ttl())).isPositive();
    assertThat(get(tryAcquire(other, KEY))).isNull();
    migration.moveKey(KEY);
    assertThat(get(lock.ttl())).isPositive();
    get(lock.extend(Duration.ofSeconds(30)));
    assertThat(get(tryAcquire(other, KEY))).isNull();
    migration.finish();
    assertThat(get(lock.ttl())).isGreaterThan(Duration.ofSeconds(20));
    assertThat(get(tryAcquire(other, KEY))).isNull();
    assertThat(get(lock.release())).isTrue();
  }

  @Test
  void keyIsAcquiredAndReleasedDuringMigration() {
    SlotMigration migration = cluster.beginMigration(cluster.slotOf(KEY), primaryNotOwning(KEY));

    Lock lock = lock(locker, KEY);

    assertThat(get(tryAcquire(other, KEY))).isNull();
    assertThat(get(lock.release())).isTrue();
    lock = lock(other, KEY);
    migration.finish();
    assertThat(get(lock.release())).isTrue();
    assertThat(isFree(KEY)).isTrue();
  }

  @Test
  void sharedLockIsExtendedAndReleasedDuringMigration() {
    LockOptions shared = OPTIONS.shared(true);
    Lock one = get(locker.acquire(KEY, shared));
    Lock two = get(other.acquire(KEY, shared.metadata("two")));
    SlotMigration migration = cluster.beginMigration(cluster.slotOf(KEY), primaryNotOwning(KEY));

    get(one.extend(Duration.ofSeconds(30)));
    assertThat(get(one.release())).isTrue();
    get(two.extend(Duration.ofSeconds(30)));
    assertThat(get(two.release())).isTrue();
    assertThat(isFree(KEY)).isTrue();
    migration.finish();
  }

  @Test
  void multiKeyAcquireDuringMigrationIsEventuallyGranted() throws Exception {
    Lock one = lock(locker, "{order}:1");
    SlotMigration migration =
        cluster.beginMigration(cluster.slotOf("{order}:1"), primaryNotOwning("{order}:1"));
    CompletableFuture<Lock> both =
        other.acquire(List.of("{order}:1", "{order}:2"), OPTIONS).toFuture();

    get(one.release());
    migration.finish();

    assertThat(awaitGrant(both).isValid()).isTrue();
  }

  @Test
  void releaseWakesWaiterAfterSlotMigration() throws Exception {
    Lock lock = get(locker.acquire(KEY, WITHOUT_POLLING));
    CompletableFuture<Lock> waiter = startWaiter(other, KEY, WITHOUT_POLLING);

    SlotMigration migration = cluster.beginMigration(cluster.slotOf(KEY), primaryNotOwning(KEY));
    migration.target().server().command("CONFIG", "RESETSTAT");
    migration.moveKey(KEY);
    await()
        .atMost(LIMIT)
        .until(
            () ->
                migration
                    .target()
                    .server()
                    .commandAsString("INFO", "commandstats")
                    .contains("cmdstat_asking"));
    migration.finish();
    get(lock.release());

    assertThat(awaitGrant(waiter).isValid()).isTrue();
  }

  @Test
  void scriptsAreReloadedAfterScriptFlush() {
    lock(locker, KEY).release().block(LIMIT);

    cluster.masters().forEach(node -> node.server().command("SCRIPT", "FLUSH"));

    assertThat(get(lock(locker, KEY).release())).isTrue();
  }

  @Test
  void lockSurvivesManualFailover() throws Exception {
    Lock lock = lock(locker, KEY);
    CompletableFuture<Lock> waiter = startWaiter(other, KEY);

    cluster.failOver(replicaOfOwnerOf(KEY));

    get(lock.extend(Duration.ofSeconds(30)));
    assertThat(waiter).isNotDone();
    assertThat(get(lock.release())).isTrue();
    assertThat(awaitGrant(waiter).isValid()).isTrue();
  }

  @Test
  void promotedReplicaIsReportedAsPrimaryChange() {
    RedisLockStore store = storeOn(client);
    get(store.warmUp());
    ServerNode replica = replicaOfOwnerOf(KEY);
    String address = replica.host() + ":" + replica.port();
    CompletableFuture<Boolean> announced =
        store
            .events()
            .ofType(PrimaryChanged.class)
            .map(PrimaryChanged::primary)
            .hasElement(address)
            .toFuture();

    cluster.failOver(replica);
    ReplicaPairTestBase.withRetries(store.inspect(KEY));

    assertThat(announced).succeedsWithin(LIMIT).isEqualTo(true);
    get(store.close());
  }

  @Test
  void lockSurvivesTakeover() throws Exception {
    Lock lock = lock(locker, KEY);
    awaitReplicated(KEY);
    CompletableFuture<Lock> waiter = startWaiter(other, KEY);

    cluster.takeOver(replicaOfOwnerOf(KEY));

    get(lock.extend(Duration.ofSeconds(30)));
    assertThat(waiter).isNotDone();
    assertThat(get(lock.release())).isTrue();
    assertThat(awaitGrant(waiter).isValid()).isTrue();
  }

  private void awaitReplicated(String key) {
    ServerNode replica = replicaOfOwnerOf(key);
    long written = offset(cluster.ownerOf(key));
    await().atMost(LIMIT).until(() -> offset(replica) >= written);
  }

  /** Returns the node's offset in its primary's replication stream. */
  private static long offset(ServerNode node) {
    return node.server()
        .commandAsString("INFO", "replication")
        .lines()
        .filter(line -> line.startsWith("master_repl_offset:"))
        .mapToLong(line -> Long.parseLong(line.substring(line.indexOf(':') + 1).trim()))
        .findFirst()
        .orElseThrow();
  }

  @Test
  void locksAndWaiterSurviveFailoverOfKilledPrimary() throws Exception {
    Lock lock = lock(locker, KEY);
    awaitReplicated(KEY);
    CompletableFuture<Lock> waiter = startWaiter(other, KEY);
    CompletableFuture<String> body =
        locker
            .withLock(
                "{order:42}:more",
                OPTIONS,
                held -> Mono.delay(Duration.ofSeconds(4)).map(any -> "done"))
            .toFuture();
    await().atMost(LIMIT).until(() -> locker.activity().size() == 2);
    awaitReplicated("{order:42}:more");

    ServerNode killed = cluster.ownerOf(KEY);
    killed.server().kill();
    cluster.awaitSettled();

    get(lock.extend(Duration.ofSeconds(30)));
    assertThat(body.get(LIMIT.toSeconds(), TimeUnit.SECONDS)).isEqualTo("done");
    assertThat(get(lock.release())).isTrue();
    assertThat(awaitGrant(waiter).isValid()).isTrue();
    cluster.restart(killed);
  }

  @Test
  void releaseWakesWaiterAfterPrimaryWasKilled() throws Exception {
    Lock lock = get(locker.acquire(KEY, WITHOUT_POLLING));
    CompletableFuture<Lock> waiter = startWaiter(other, KEY, WITHOUT_POLLING);
    Lockers.awaitTrackingClient(cluster.ownerOf(KEY).server());
    awaitReplicated(KEY);

    ServerNode killed = cluster.ownerOf(KEY);
    killed.server().kill();
    cluster.awaitSettled();
    get(lock.release());

    assertThat(awaitGrant(waiter).isValid()).isTrue();
    cluster.restart(killed);
  }

  @Test
  void acquireIsRetriedUntilHungPrimaryIsReplaced() {
    lock(locker, KEY).release().block(LIMIT);
    ServerNode hung = cluster.ownerOf(KEY);
    hung.server().pause();

    Lock lock = lock(locker, KEY);

    assertThat(lock.isValid()).isTrue();
    hung.server().resume();
    cluster.awaitSettled();
    assertThat(get(lock.release())).isTrue();
  }

  @Test
  void unresponsiveClusterIsNotReportedAsBusyLock() {
    get(lock(locker, KEY).release());
    cluster.masters().forEach(node -> node.server().pause());

    StepVerifier.create(locker.acquire(KEY, OPTIONS.waitAtMost(Duration.ofSeconds(1))))
        .expectErrorSatisfies(e -> assertThat(e).isNotInstanceOf(LockNotAcquiredException.class))
        .verify(LIMIT);

    cluster.nodes().forEach(node -> node.server().resume());
    cluster.awaitSettled();
  }

  @Test
  void acquireCancelledWhilePrimaryHangsLeavesNoKey() {
    get(lock(locker, KEY).release());
    ServerNode hung = cluster.ownerOf(KEY);
    hung.server().pause();
    for (int i = 0; i < 20; i++) {
      locker.acquire(KEY, OPTIONS).subscribe(lock -> {}, e -> {}).dispose();
    }

    hung.server().resume();
    cluster.awaitSettled();

    await().atMost(LIMIT).until(() -> locker.activity().isEmpty());
    awaitFree(KEY);
    assertThat(get(lock(other, KEY).release())).isTrue();
  }

  @Test
  void healthCheckRequiresAllPrimaries() {
    RedisLockStore store = RedisLockStore.create(client);

    assertThat(get(store.health())).isEqualTo(new StoreHealth("cluster", Optional.empty()));
    cluster.ownerOf(KEY).server().pause();
    StepVerifier.create(store.health().timeout(Duration.ofSeconds(1))).verifyError();

    get(store.close());
    cluster.nodes().forEach(node -> node.server().resume());
    cluster.awaitSettled();
  }

  @Test
  void healthCheckIgnoresReplicas() {
    RedisLockStore store = RedisLockStore.create(client);
    get(store.health());

    replicaOfOwnerOf(KEY).server().pause();

    assertThat(get(store.health())).isEqualTo(new StoreHealth("cluster", Optional.empty()));
    get(store.close());
    cluster.nodes().forEach(node -> node.server().resume());
    cluster.awaitSettled();
  }
}
