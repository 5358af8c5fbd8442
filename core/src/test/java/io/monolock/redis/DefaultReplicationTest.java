// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.Lockers.LIMIT;
import static io.monolock.redis.Lockers.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisURI;
import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.store.Transfer;
import io.monolock.store.Turn;
import io.monolock.test.CapturedLog;
import io.monolock.test.CommandProxy;
import io.monolock.test.CommandRecorder;
import io.monolock.test.FaultProxy;
import io.monolock.test.RedisCluster;
import io.monolock.test.RedisSentinels;
import io.monolock.test.RedisServer;
import io.monolock.test.ReplicaPair;
import io.monolock.test.ServerNode;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;
import reactor.core.scheduler.Schedulers;

/** With default settings, a grant waits for the replicas that the primary has. */
@Tag("thorough")
class DefaultReplicationTest {

  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofHours(1)).waitAtMost(LIMIT);

  /** Less than the time for which a last replica counts if nothing flags it as failed. */
  private static final LockOptions UNTIL_FLAGGED = OPTIONS.waitAtMost(Duration.ofSeconds(22));

  private static final String TOKEN = "Alice-Alice-Alice-Alic";
  private static final String NEXT = "Bob_Bob_Bob_Bob_Bob_Bo";
  private static final Duration HOUR = Duration.ofHours(1);

  @RegisterExtension final Lockers lockers = new Lockers();

  private ReplicaPair pair() {
    return lockers.closing(ReplicaPair.start());
  }

  private static LockStoreException refusal(Mono<?> call) {
    return assertThatExceptionOfType(LockStoreException.class).isThrownBy(() -> get(call)).actual();
  }

  private static RedisURI asUser(RedisServer server, String denied) {
    server.command(("ACL SETUSER app on >secret ~* +@all " + denied).split(" "));
    return RedisURI.builder(RedisURI.create(server.uri()))
        .withAuthentication("app", "secret")
        .build();
  }

  private RedisLockStore.Builder builder(RedisServer server) {
    return RedisLockStore.builder(lockers.client(), RedisURI.create(server.uri()));
  }

  @Test
  void grantThatTheReplicaLacksFailsAndLeavesNoKeyInAnyMode() {
    ReplicaPair pair = pair();
    ReactiveLocker locker =
        lockers.over(builder(pair.primary()).replicaTimeout(Duration.ofMillis(50)).build());
    get(locker.withLock("warm", OPTIONS, Mono.empty()));
    pair.replica().pause();

    for (LockOptions mode :
        List.of(OPTIONS, OPTIONS.fair(true), OPTIONS.shared(true), OPTIONS.permits(2))) {
      for (LockOptions options : List.of(mode, mode.token(TOKEN))) {
        assertThat(refusal(locker.tryAcquire("key", options)).reason())
            .isEqualTo(Reason.NOT_REPLICATED);
        await().atMost(LIMIT).until(() -> pair.primary().commandAsLong("EXISTS", "key") == 0);
      }
    }
  }

  @Test
  void unconfirmedReentryKeepsTheTokensLock() {
    ReplicaPair pair = pair();
    get(lockers.on(pair.primary().uri()).acquire("key", OPTIONS.token(TOKEN)));
    ReactiveLocker other = lockers.on(pair.primary().uri());
    pair.replica().pause();

    refusal(other.tryAcquire("key", OPTIONS.token(TOKEN)));
    get(other.close());

    assertThat(pair.primary().commandAsLong("EXISTS", "key")).isOne();
  }

  @Test
  void waitIsSentBeforeTheGrantHasArrived() {
    ReplicaPair pair = pair();
    FaultProxy proxy = lockers.closing(FaultProxy.before(pair.primary()));
    RedisLockStore store = RedisLockStore.create(lockers.client(), RedisURI.create(proxy.uri()));
    ReactiveLocker locker = lockers.over(store);
    get(store.warmUp().then(locker.withLock("warm", OPTIONS, Mono.empty())));
    CommandRecorder recorder = lockers.closing(CommandRecorder.of(pair.primary()));
    proxy.dropReplies(true);

    locker.tryAcquire("key", OPTIONS).subscribe(lock -> {}, closed -> {});

    await().atMost(Duration.ofSeconds(8)).until(() -> !recorder.commands("WAIT").isEmpty());
    proxy.reset();
    proxy.cut();
  }

  @Test
  void waiterParksItsAttemptAndGetsAReplicatedGrant() {
    ReplicaPair pair = pair();
    CommandRecorder recorder = lockers.closing(CommandRecorder.of(pair.primary()));
    List<Long> onReplica = new CopyOnWriteArrayList<>();
    Mono<Long> body =
        Mono.fromCallable(() -> pair.replica().commandAsLong("EXISTS", "key"))
            .subscribeOn(Schedulers.boundedElastic())
            .doOnNext(onReplica::add)
            .delayElement(Duration.ofMillis(10));

    Disposable callers =
        Flux.just(lockers.on(pair.primary().uri()), lockers.on(pair.primary().uri()))
            .flatMap(locker -> locker.withLock("key", OPTIONS.fair(true), body).retry().repeat())
            .subscribe();
    await().atMost(LIMIT).until(() -> recorder.commands("BLPOP").size() >= 20);
    List<Long> seen = List.copyOf(onReplica);
    callers.dispose();

    assertThat(seen).containsOnly(1L);
  }

  @Test
  void replicaThatAttachesLaterIsAwaited() {
    ReplicaPair pair = pair();
    pair.cutReplication();
    ReactiveLocker locker = lockers.on(pair.primary().uri());
    get(locker.withLock("warm", OPTIONS, Mono.empty()));
    pair.mendReplication();
    pair.primary().awaitReplicas(1);
    CommandRecorder recorder = lockers.closing(CommandRecorder.of(pair.primary()));
    await()
        .atMost(LIMIT)
        .until(
            () -> {
              get(locker.withLock("warm", OPTIONS, Mono.empty()));
              return !recorder.commands("WAIT").isEmpty();
            });

    pair.replica().pause();

    assertThat(refusal(locker.tryAcquire("key", OPTIONS)).reason())
        .isEqualTo(Reason.NOT_REPLICATED);
  }

  @Test
  void deadReplicaIsReportedAndStopsCountingWithoutAnyCaller() {
    ReplicaPair pair = pair();
    RedisLockStore store = builder(pair.primary()).build();
    ReactiveLocker locker = lockers.over(store);
    get(store.warmUp());
    CapturedLog log = lockers.closing(new CapturedLog());

    pair.replica().kill();

    await()
        .atMost(UNTIL_FLAGGED.waitAtMost())
        .until(
            () ->
                log.lines("WARN").stream()
                    .anyMatch(line -> line.contains(pair.primary().port() + " wait for 0 of 1")));
    assertThat(get(locker.tryAcquire("key", OPTIONS))).isNotNull();
    assertThat(get(store.warnings().collectList()))
        .singleElement()
        .asString()
        .contains("0 of 1 replicas");
  }

  @Test
  void lastReplicaStopsCountingOnceTheClusterFlagsIt() {
    RedisCluster cluster = lockers.closing(RedisCluster.start());
    ServerNode primary = cluster.ownerOf("key");
    ReactiveLocker locker = lockers.on(cluster);
    get(locker.withLock("key", OPTIONS, Mono.empty()));

    cluster.replicasOf(primary).get(0).server().pause();

    assertThat(refusal(locker.tryAcquire("key", OPTIONS)).reason())
        .isEqualTo(Reason.NOT_REPLICATED);
    assertThat(get(locker.acquire("key", UNTIL_FLAGGED))).isNotNull();
  }

  @Test
  void lastReplicaStopsCountingOnceTheSentinelsFlagIt() {
    RedisSentinels sentinels = lockers.closing(RedisSentinels.start());
    sentinels.master().server().awaitReplicas(2);
    ReactiveLocker locker = lockers.on(sentinels.uri());
    get(locker.withLock("key", OPTIONS, Mono.empty()));

    sentinels.replicas().forEach(replica -> replica.server().pause());

    assertThat(refusal(locker.tryAcquire("key", OPTIONS)).reason())
        .isEqualTo(Reason.NOT_REPLICATED);
    assertThat(get(locker.acquire("key", UNTIL_FLAGGED))).isNotNull();
  }

  @Test
  void plannedSentinelFailoverGrantsNoKeyTwice() {
    RedisSentinels sentinels = lockers.closing(RedisSentinels.start());
    sentinels.master().server().awaitReplicas(2);
    ReactiveLocker locker = lockers.on(sentinels.uri());
    List<String> granted = new CopyOnWriteArrayList<>();
    Disposable load =
        Flux.interval(Duration.ofMillis(10))
            .onBackpressureDrop()
            .map(i -> "order:" + i)
            .flatMap(
                key ->
                    locker
                        .tryAcquire(key, OPTIONS)
                        .doOnNext(lock -> granted.add(key))
                        .onErrorComplete())
            .subscribe();
    await().atMost(LIMIT).until(() -> granted.size() > 20);

    RedisServer next = sentinels.awaitNewMaster(sentinels.beginPlannedFailover()).server();
    int before = granted.size();
    await().atMost(LIMIT).until(() -> granted.size() > before + 20);
    load.dispose();

    assertThat(granted).allMatch(key -> next.commandAsLong("EXISTS", key) == 1);
  }

  @Test
  void storeThatConnectsDuringSentinelFailoverGrantsNothingOnFormerPrimary() {
    RedisSentinels sentinels = lockers.closing(RedisSentinels.start());
    ServerNode leader = sentinels.sentinels().get(0);
    RedisServer former = sentinels.master().server();
    former.awaitReplicas(2);
    // The failover stays in progress, because the Sentinel cannot promote these replicas.
    for (ServerNode replica : sentinels.replicas()) {
      String sentinelUser = "" + replica.server().command("ACL", "WHOAMI");
      replica.server().command("ACL", "SETUSER", sentinelUser, "-slaveof", "-replicaof");
    }
    leader.server().command("SENTINEL", "SET", sentinels.masterName(), "failover-timeout", "60000");
    leader.server().command("SENTINEL", "FAILOVER", sentinels.masterName());

    assertThat(refusal(lockers.on(sentinels.uri()).tryAcquire("key", OPTIONS)))
        .hasMessageContaining("2 of 3 replicas");
  }

  @Test
  void timeLimitThatEndsTheWaitForReplicasIsNoOutage() {
    ReplicaPair pair = pair();
    ReactiveLocker locker =
        lockers.over(builder(pair.primary()).replicaTimeout(LIMIT).build(), LIMIT);
    get(locker.withLock("warm", OPTIONS, Mono.empty()));
    pair.replica().pause();
    Duration limit = Duration.ofSeconds(1);

    assertThat(refusal(locker.acquire("one", OPTIONS.waitAtMost(limit))).reason())
        .isEqualTo(Reason.NOT_REPLICATED);
    assertThat(
            refusal(locker.acquire("two", OPTIONS.ttl(limit).waitAtMost(limit.multipliedBy(2))))
                .reason())
        .isEqualTo(Reason.NOT_REPLICATED);
    pair.replica().resume();
  }

  @Test
  void lagIsReportedIfTheWaitIsSentAfterTheGrant() {
    ReplicaPair pair = pair();
    pair.cutReplication();
    RedisLockStore store = builder(pair.primary()).replicaTimeout(LIMIT.multipliedBy(2)).build();
    ReactiveLocker locker = lockers.over(store, LIMIT.multipliedBy(5));
    get(locker.withLock("warm", OPTIONS, Mono.empty()));
    pair.mendReplication();
    pair.primary().awaitReplicas(1);
    // The replica keeps reporting to its primary, but applies no write.
    pair.replica().command("CLIENT", "PAUSE", "120000", "WRITE");

    // The reading that finds the replica arrives with a grant.
    Disposable caller =
        locker.withLock("key", OPTIONS, Mono.delay(Duration.ofMillis(10))).repeat().subscribe();

    await().atMost(LIMIT).until(() -> store.areReplicasLagging(LockKeys.of("key")));
    caller.dispose();
    pair.replica().command("CLIENT", "UNPAUSE");
  }

  @Test
  void lagIsReportedBetweenSlowWaitsButNotForAHungPrimary() {
    ReplicaPair pair = pair();
    RedisLockStore store = builder(pair.primary()).replicas(1, Duration.ofSeconds(3)).build();
    ReactiveLocker locker = lockers.over(store, LIMIT);
    LockKeys keys = LockKeys.of("key");
    get(locker.withLock("warm", OPTIONS, Mono.empty()));
    pair.replica().pause();

    refusal(locker.tryAcquire("key", OPTIONS));
    assertThat(store.areReplicasLagging(keys)).isTrue();

    await().atMost(LIMIT).until(() -> !store.areReplicasLagging(keys));
    pair.primary().command("SCRIPT", "FLUSH");
    pair.primary().command("SET", "unreplicated", "1");
    Disposable attempt = locker.tryAcquire("key", OPTIONS).onErrorComplete().subscribe();
    await().atMost(LIMIT).until(() -> store.areReplicasLagging(keys));
    pair.primary().pause();
    await().atMost(LIMIT).until(() -> !store.areReplicasLagging(keys));

    assertThat(attempt.isDisposed()).isFalse();
    pair.primary().resume();
    pair.replica().resume();
  }

  /** The replica stops too late for the store to know, and for longer than a scope waits. */
  @ParameterizedTest
  @CsvSource({
    "false, 1, false",
    "true, 1, false",
    "false, 2, false",
    "false, 1, true",
    "true, 1, true"
  })
  void scopeReportsItsLossIfTheReplicaHangsJustBeforeTheRelease(
      boolean fair, int permits, boolean isBehindOtherGrant) {
    ReplicaPair pair = pair();
    RedisLockStore store = builder(pair.primary()).replicaTimeout(LIMIT.multipliedBy(2)).build();
    ReactiveLocker locker =
        lockers.build(
            ReactiveLocker.builder(store)
                .commandTimeout(LIMIT.multipliedBy(5))
                .turn(Duration.ofHours(1)));
    get(store.warmUp());
    LockOptions options = OPTIONS.fair(fair).permits(permits).weight(permits);
    Sinks.One<String> work = Sinks.one();
    // The scope gets its lock from a local holder, so the next waiter expects a transfer too.
    // Reading a token rules out a local handoff.
    Lock first = get(locker.acquire("key", options));
    assertThat(first.token()).isNotEmpty();
    CompletableFuture<String> token = new CompletableFuture<>();
    CompletableFuture<String> scope =
        locker
            .withLock(
                "key", options, lock -> work.asMono().doFirst(() -> token.complete(lock.token())))
            .toFuture();
    CompletableFuture<Lock> next = locker.acquire("key", options).toFuture();
    get(first.release());
    assertThat(token).succeedsWithin(LIMIT);
    // These round trips outlast an attempt that the scope has sent beside the transfer.
    get(locker.withLock("other", OPTIONS, Mono.empty()).repeat(10).then());
    pair.primary().command("DEL", "key");
    pair.replica().pause();
    if (isBehindOtherGrant) {
      locker.tryAcquire("other", OPTIONS).onErrorComplete().subscribe();
    }

    work.tryEmitValue("done");

    assertThat(scope)
        .failsWithin(LIMIT)
        .withThrowableThat()
        .withCauseInstanceOf(LockLostException.class);
    pair.replica().resume();
    assertThat(next).succeedsWithin(LIMIT);
  }

  @Test
  void fairWaiterKeepsItsPlaceWhileTheReplicaHangs() {
    ReplicaPair pair = pair();
    RedisLockStore store = builder(pair.primary()).replicaTimeout(LIMIT.multipliedBy(2)).build();
    ReactiveLocker locker = lockers.over(store, LIMIT.multipliedBy(5));
    get(store.warmUp());
    LockKeys keys = LockKeys.of("key");
    LockStore fair = store.in(new Mode(1, true));
    get(fair.acquire(new AcquireRequest(keys, TOKEN, "", HOUR, false)));
    pair.replica().pause();
    locker.tryAcquire("other", OPTIONS).onErrorComplete().subscribe();
    await().atMost(LIMIT).until(() -> store.areReplicasLagging(keys));

    Transfer transfer =
        get(
            fair.transfer(
                TOKEN,
                new AcquireRequest(keys, NEXT, "", HOUR, false).withTurn(new Turn(HOUR, false))));

    assertThat(transfer.released()).isTrue();
    assertThat(pair.primary().commandAsString("GET", "key")).isEqualTo(NEXT);
    CompletableFuture<Grant> grant = transfer.grant().toFuture();
    assertThat(grant).isNotDone();
    pair.replica().resume();
    assertThat(grant)
        .succeedsWithin(LIMIT)
        .isEqualTo(new Grant.Granted(true, OptionalLong.empty()));
  }

  @ParameterizedTest
  @CsvSource({"false, 1", "true, 1", "false, 2"})
  void transferIsConfirmedOnAFullServer(boolean fair, int permits) {
    ReplicaPair pair = pair();
    LockStore view = warmStore(pair).in(new Mode(permits, fair));
    LockKeys keys = LockKeys.of(List.of("a", "b"));
    get(view.acquire(new AcquireRequest(keys, TOKEN, "", HOUR, false)));
    pair.primary().command("CONFIG", "SET", "maxmemory", "1");

    Grant grant =
        get(
            view.transfer(TOKEN, new AcquireRequest(keys, NEXT, "", HOUR, false))
                .flatMap(Transfer::grant));

    assertThat(grant).isEqualTo(new Grant.Granted(true, OptionalLong.empty()));
  }

  @Test
  void transferFailsInDoubtIfAKeyIsGoneBeforeItsConfirmation() {
    ReplicaPair pair = pair();
    RedisLockStore store = warmStore(pair);
    LockKeys keys = LockKeys.of(List.of("a", "b"));
    get(store.acquire(new AcquireRequest(keys, TOKEN, "", HOUR, true)));
    Transfer transfer = get(store.transfer(TOKEN, new AcquireRequest(keys, NEXT, "", HOUR, true)));
    pair.primary().command("DEL", "b");

    assertThatExceptionOfType(StoreFailure.class)
        .isThrownBy(() -> get(transfer.grant()))
        .matches(StoreFailure::isTransient)
        .matches(StoreFailure::isInDoubt);
    assertThat(pair.primary().commandAsLong("EXISTS", "b")).isZero();
  }

  /** On newer servers, WAIT returns at once unless its own connection has written. */
  @ParameterizedTest
  @CsvSource({"false, 1", "true, 1", "false, 2"})
  void transferThatTheReplicaLacksIsNotGranted(boolean fair, int permits) {
    ReplicaPair pair = pair();
    Mode mode = new Mode(permits, fair);
    LockKeys keys = LockKeys.of("key");
    get(warmStore(pair).in(mode).acquire(new AcquireRequest(keys, TOKEN, "", HOUR, false)));
    RedisLockStore store =
        lockers.store(builder(pair.primary()).replicas(1, Duration.ofMillis(50)).build());
    get(store.warmUp());
    pair.replica().pause();

    Transfer transfer =
        get(store.in(mode).transfer(TOKEN, new AcquireRequest(keys, NEXT, "", HOUR, false)));

    assertThatExceptionOfType(StoreFailure.class)
        .isThrownBy(() -> get(transfer.grant()))
        .matches(failure -> failure.reason() == Reason.NOT_REPLICATED);
  }

  private RedisLockStore warmStore(ReplicaPair pair) {
    RedisLockStore store = lockers.store(builder(pair.primary()).replicaTimeout(LIMIT).build());
    get(store.warmUp());
    return store;
  }

  @Test
  void releaseDoesNotWaitForTheNextCallersReplicas() {
    ReplicaPair pair = pair();
    RedisLockStore store = builder(pair.primary()).replicaTimeout(LIMIT.multipliedBy(2)).build();
    ReactiveLocker locker = lockers.over(store, LIMIT.multipliedBy(5));
    // Until the connection for grants is open, a WAIT blocks the one that releases use.
    get(store.warmUp());
    LockOptions fenced = OPTIONS.fenced(true);
    Lock held = get(locker.acquire("key", fenced));
    CompletableFuture<Lock> next = locker.acquire("key", fenced).toFuture();
    pair.replica().pause();
    locker.tryAcquire("other", OPTIONS).onErrorComplete().subscribe();
    await().atMost(LIMIT).until(() -> store.areReplicasLagging(LockKeys.of("key")));

    assertThat(get(held.release())).isTrue();
    assertThat(next).isNotDone();
    pair.replica().resume();
    assertThat(next).succeedsWithin(LIMIT);
  }

  @Test
  void zeroReplicasTurnsWaitingOff() {
    ReplicaPair pair = pair();
    ReactiveLocker locker =
        lockers.over(builder(pair.primary()).replicas(0, Duration.ZERO).build());
    pair.replica().pause();

    assertThat(get(locker.tryAcquire("key", OPTIONS))).isNotNull();
  }

  @Test
  void waitIsShortenedForAShortCommandTimeout() {
    ReplicaPair pair = pair();
    ReactiveLocker locker =
        lockers.over(builder(pair.primary()).replicaTimeout(LIMIT).build(), Duration.ofSeconds(3));
    get(locker.withLock("warm", OPTIONS, Mono.empty()));
    pair.replica().pause();

    assertThat(refusal(locker.tryAcquire("key", OPTIONS))).hasMessageContaining("after 1200 ms");
  }

  @ParameterizedTest
  @ValueSource(strings = {"WAIT", "INFO ROLE"})
  void serviceWithoutCommandsKeepsWorking(String missing) {
    CommandProxy.Rule rule =
        command ->
            Optional.of("-ERR unsupported command")
                .filter(any -> List.of(missing.split(" ")).contains(command.get(0)));
    CommandProxy service = lockers.closing(CommandProxy.before(pair().primary(), () -> rule));

    assertThat(get(lockers.on(service.uri()).tryAcquire("key", OPTIONS))).isNotNull();
  }

  @Test
  void userWithoutInfoCountsReplicasWithRole() {
    ReplicaPair pair = pair();
    ReactiveLocker locker = lockers.on(asUser(pair.primary(), "-info"));
    get(locker.withLock("warm", OPTIONS, Mono.empty()));
    pair.replica().pause();

    assertThat(refusal(locker.tryAcquire("key", OPTIONS)).reason())
        .isEqualTo(Reason.NOT_REPLICATED);
  }

  @ParameterizedTest
  @ValueSource(strings = {"-wait", "-info -role"})
  void userThatCannotAwaitListedReplicasIsRefusedUntilItMay(String denied) {
    ReplicaPair pair = pair();
    List<RedisURI> uris =
        Stream.of(pair.primary(), pair.replica()).map(server -> asUser(server, denied)).toList();
    ReactiveLocker locker = lockers.over(RedisLockStore.create(lockers.client(), uris));

    assertThat(refusal(locker.acquire("key", OPTIONS.token(TOKEN))))
        .hasMessageContainingAll("+info +wait", "monolock.replicas.count=0")
        .matches(e -> e.reason() == Reason.PERMISSION && !e.isTransient());
    assertThat(pair.primary().commandAsLong("EXISTS", "key")).isZero();

    pair.primary().command("ACL", "SETUSER", "app", "+info", "+wait");
    await()
        .atMost(LIMIT)
        .ignoreExceptions()
        .until(() -> get(locker.tryAcquire("key", OPTIONS)) != null);
  }

  @Test
  void clusterUserThatCannotCountReplicasIsRefused() {
    RedisCluster cluster = lockers.closing(RedisCluster.start());
    RedisURI[] seeds =
        cluster.nodes().stream()
            .map(node -> asUser(node.server(), "-info -role"))
            .toArray(RedisURI[]::new);
    ReactiveLocker locker = lockers.over(RedisLockStore.create(lockers.client(seeds)));

    assertThat(refusal(locker.acquire("key", OPTIONS))).hasMessageContaining("+info +wait");
  }
}
