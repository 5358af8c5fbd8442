// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.Lockers.LIMIT;
import static io.monolock.redis.Lockers.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisCredentials;
import io.lettuce.core.RedisCredentialsProvider;
import io.lettuce.core.RedisURI;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.redis.support.SharedTimer;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.test.ClientJvm;
import io.monolock.test.FaultProxy;
import io.monolock.test.RedisCluster;
import io.monolock.test.RedisServer;
import io.monolock.test.Stranger;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;

/** Opening connections: command order, timeouts, credentials and the threads involved. */
@SuppressWarnings("deprecation") // Lettuce 6.6 has no replacement
@Tag("thorough")
class ConnectionOpeningTest {

  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofSeconds(30));

  private static final String ALICE = "Alice-Alice-Alice-Alic";

  private static RedisServer server;

  @RegisterExtension private final Lockers lockers = new Lockers();

  @BeforeAll
  static void start() {
    server = RedisServer.start();
    server.command("ACL", "SETUSER", "app", "on", ">secret-of-app", "~*", "+@all");
    server.command("ACL", "SETUSER", "app2", "on", ">secret-of-app2", "~*", "+@all");
  }

  @AfterAll
  static void stop() {
    server.close();
  }

  @Test
  void callsWaitingForConnectionAreSentInOrder() {
    LockKeys keys = LockKeys.of("order:1");
    RedisLockStore store =
        lockers.store(RedisLockStore.create(lockers.client(), RedisURI.create(server.uri())));

    CompletableFuture<Grant> grant =
        store.acquire(new AcquireRequest(keys, ALICE, "", Duration.ofMinutes(1), false)).toFuture();
    CompletableFuture<Boolean> released =
        store.release(new ReleaseRequest(keys, ALICE, Duration.ZERO)).toFuture();

    assertThat(grant).succeedsWithin(LIMIT).isInstanceOf(Grant.Granted.class);
    assertThat(released).as("release that was called second").succeedsWithin(LIMIT).isEqualTo(true);
    assertThat(server.commandAsLong("EXISTS", "order:1")).isZero();
  }

  @Test
  void callsWaitingForClusterTopologyAreSentInOrder() {
    RedisCluster cluster = lockers.closing(RedisCluster.start());
    RedisLockStore store = lockers.store(RedisLockStore.create(lockers.client(cluster)));

    List<CompletableFuture<?>> replies = new ArrayList<>();
    for (int i = 0; i < 20; i++) {
      LockKeys keys = LockKeys.of("order:" + i);
      replies.add(
          store
              .acquire(new AcquireRequest(keys, ALICE, "", Duration.ofMinutes(1), false))
              .toFuture());
      replies.add(store.release(new ReleaseRequest(keys, ALICE, Duration.ZERO)).toFuture());
    }

    for (int i = 0; i < replies.size(); i += 2) {
      assertThat(replies.get(i)).succeedsWithin(LIMIT).isInstanceOf(Grant.Granted.class);
      assertThat(replies.get(i + 1)).succeedsWithin(LIMIT).isEqualTo(true);
    }
  }

  @Test
  void callThatTimesOutBeforeConnectingIsNeverSent() {
    FaultProxy proxy = lockers.closing(FaultProxy.before(server));
    proxy.blackHole(true);
    RedisLockStore store =
        lockers.store(RedisLockStore.create(lockers.client(), RedisURI.create(proxy.uri())));
    CompletableFuture<Grant> grant =
        store
            .acquire(
                new AcquireRequest(LockKeys.of("order:2"), ALICE, "", Duration.ofMinutes(1), false))
            .toFuture();

    await()
        .atMost(LIMIT)
        .until(
            () -> {
              store.overdue(Duration.ofMillis(50));
              return grant.isDone();
            });
    assertThat(grant)
        .failsWithin(LIMIT)
        .withThrowableThat()
        .havingCause()
        .isInstanceOfSatisfying(
            StoreFailure.class,
            failure -> {
              assertThat(failure.reason()).isEqualTo(Reason.UNAVAILABLE);
              assertThat(failure.isInDoubt()).isFalse();
            });

    proxy.blackHole(false);
    get(store.warmUp().retry(5));
    get(store.remaining(LockKeys.of("order:3"), ALICE));
    assertThat(server.commandAsLong("EXISTS", "order:2")).isZero();
  }

  @Test
  void connectingMayTakeLongerThanCommandTimeout() {
    FaultProxy proxy = lockers.closing(FaultProxy.before(server));
    proxy.delayReplies(Duration.ofMillis(400));
    RedisLockStore store =
        lockers.store(RedisLockStore.create(lockers.client(), RedisURI.create(proxy.uri())));
    CompletableFuture<Boolean> open = store.warmUp().thenReturn(true).toFuture();

    await()
        .atMost(LIMIT)
        .until(
            () -> {
              store.overdue(Duration.ofMillis(100));
              return open.isDone() || proxy.accepted() > 8;
            });

    assertThat(open).succeedsWithin(LIMIT);
  }

  @Test
  void overdueReportsTimeSpentWithoutConnection() {
    Duration hour = Duration.ofHours(1);
    RedisLockStore store =
        lockers.store(RedisLockStore.create(lockers.client(), RedisURI.create(server.uri())));
    assertThat(store.overdue(hour)).isZero();

    get(store.warmUp());

    await()
        .atMost(LIMIT)
        .untilAsserted(() -> assertThat(store.overdue(hour)).isBetween(hour.minus(LIMIT), hour));
    await().atMost(LIMIT).until(() -> store.overdue(Duration.ofMillis(1)).isZero());
  }

  @Test
  void hangingConnectAttemptDoesNotDelayNextAttempt() {
    FaultProxy proxy = lockers.closing(FaultProxy.before(server));
    proxy.blackHole(true);
    RedisLockStore store =
        lockers.store(RedisLockStore.create(lockers.client(), RedisURI.create(proxy.uri())));
    store.warmUp().subscribe(nothing -> {}, e -> {});
    await().atMost(LIMIT).until(() -> proxy.accepted() == 1);

    // Simulates another server taking over the address while the first attempt still hangs.
    proxy.leadTo(server);
    proxy.blackHole(false);
    store.overdue(Duration.ofMillis(1));

    assertThat(
            get(
                store.acquire(
                    new AcquireRequest(
                        LockKeys.of("order:7"), ALICE, "", Duration.ofMinutes(1), false))))
        .isInstanceOf(Grant.Granted.class);
  }

  @Test
  void connectingFailsAfterUriTimeout() {
    FaultProxy proxy = lockers.closing(FaultProxy.before(server));
    proxy.blackHole(true);
    RedisURI uri = RedisURI.create(proxy.uri());
    uri.setTimeout(Duration.ofMillis(300));
    RedisLockStore store = lockers.store(RedisLockStore.create(lockers.client(), uri));

    assertThatExceptionOfType(StoreFailure.class)
        .isThrownBy(() -> get(store.warmUp()))
        .satisfies(e -> assertThat(e.reason()).isEqualTo(Reason.UNAVAILABLE));
  }

  @Test
  void passwordIsNotSentToUnknownPrimaryOfReplica() {
    RedisServer standalone = lockers.closing(RedisServer.start());
    Stranger stub = lockers.closing(Stranger.silent());
    standalone.command("ACL", "SETUSER", "app", "on", ">secret-of-app", "~*", "+@all");
    RedisURI uri =
        RedisURI.builder(RedisURI.create(standalone.uri()))
            .withAuthentication("app", "secret-of-app")
            .build();
    RedisLockStore store = RedisLockStore.create(lockers.client(), uri);
    ReactiveLocker locker = lockers.over(store, Duration.ofSeconds(1));
    await().atMost(LIMIT).until(() -> canLock(locker, "order:3"));

    standalone.command("REPLICAOF", stub.host(), "" + stub.port());
    for (int attempt = 0; attempt < 3; attempt++) {
      canLock(locker, "order:4");
    }

    assertThat(stub.received().contains("secret-of-app"))
        .as("password was sent to the unknown primary")
        .isFalse();
  }

  @Test
  void followWithCredentialsAuthenticatesAtPrimaryOfReplica() {
    RedisServer standalone = lockers.closing(RedisServer.start());
    RedisServer primary = lockers.closing(RedisServer.start());
    for (RedisServer each : List.of(standalone, primary)) {
      each.command("ACL", "SETUSER", "app", "on", ">secret-of-app", "~*", "+@all");
    }
    standalone.command("REPLICAOF", primary.host(), "" + primary.port());
    RedisURI uri =
        RedisURI.builder(RedisURI.create(standalone.uri()))
            .withAuthentication("app", "secret-of-app")
            .build();
    ReactiveLocker locker =
        lockers.over(
            RedisLockStore.builder(lockers.client(), uri).followWithCredentials(true).build());

    await().atMost(LIMIT).until(() -> canLock(locker, "order:8"));
  }

  private static boolean canLock(ReactiveLocker locker, String key) {
    return Boolean.TRUE.equals(
        locker
            .tryAcquire(key, OPTIONS)
            .flatMap(lock -> lock.release())
            .onErrorReturn(LockStoreException.class, false)
            .block(LIMIT));
  }

  @Test
  void idleConnectionReauthenticatesWithNewCredentials() {
    RotatingCredentials credentials = new RotatingCredentials();
    credentials.rotateTo("app");
    RedisClient client = lockers.client();
    client.setOptions(
        ClientOptions.builder()
            .reauthenticateBehavior(ClientOptions.ReauthenticateBehavior.ON_NEW_CREDENTIALS)
            .build());
    RedisURI uri = RedisURI.create(server.uri());
    uri.setCredentialsProvider(credentials);
    ReactiveLocker locker = lockers.over(RedisLockStore.create(client, uri));
    get(locker.acquire("order:5", OPTIONS));
    assertThat(users()).contains("app").doesNotContain("app2");

    credentials.rotateTo("app2");

    await()
        .atMost(LIMIT)
        .untilAsserted(() -> assertThat(users()).contains("app2").doesNotContain("app"));
  }

  @Test
  void slowCredentialsProviderDoesNotBlockCallerThread() {
    Sinks.One<RedisCredentials> credentials = Sinks.one();
    RedisURI uri = RedisURI.create(server.uri());
    uri.setCredentialsProvider(credentials::asMono);
    RedisCluster cluster = lockers.closing(RedisCluster.start());
    RedisURI seed = RedisURI.create(cluster.uris().get(0));
    seed.setCredentialsProvider(credentials::asMono);
    Stream<RedisLockStore> stores =
        Stream.of(
            RedisLockStore.create(lockers.client(), uri),
            RedisLockStore.create(lockers.client(), List.of(uri)),
            RedisLockStore.create(lockers.client(seed)));

    CompletableFuture<List<CompletableFuture<Duration>>> calls =
        CompletableFuture.supplyAsync(
            () ->
                stores
                    .map(lockers::store)
                    .map(store -> store.remaining(LockKeys.of("order:9"), ALICE).toFuture())
                    .toList(),
            task -> new Thread(task).start());

    assertThat(calls).succeedsWithin(LIMIT);
    get(SharedTimer.delay(Duration.ofMillis(1)));
    credentials.tryEmitValue(RedisCredentials.just("default", "any")).orThrow();
    assertThat(calls.join())
        .allSatisfy(call -> assertThat(call).succeedsWithin(LIMIT).isEqualTo(Duration.ZERO));
  }

  @Test
  void hangingCredentialsProviderOccupiesNoThreads() {
    Set<Thread> before = connectThreads();
    AtomicInteger requests = new AtomicInteger();
    RedisURI uri = RedisURI.create(server.uri());
    uri.setCredentialsProvider(
        () -> {
          requests.incrementAndGet();
          return Mono.never();
        });
    Stream.of(
            RedisLockStore.create(lockers.client(), uri),
            RedisLockStore.create(lockers.client(), List.of(uri)))
        .map(lockers::store)
        .forEach(
            store -> {
              int requestsBefore = requests.get();
              assertThat(store.remaining(LockKeys.of("order:9"), ALICE).toFuture()).isNotDone();
              await().until(() -> requests.get() > requestsBefore);
            });

    await().until(() -> before.containsAll(connectThreads()));
  }

  /** Returns the threads on which Lettuce connects. */
  private static Set<Thread> connectThreads() {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> thread.getName().equals("monolock-redis-connect"))
        .collect(Collectors.toSet());
  }

  @Test
  void clusterDiscoveryRecoversAfterCredentialsProviderHung() {
    RedisCluster cluster = lockers.closing(RedisCluster.start());
    AtomicBoolean responsive = new AtomicBoolean();
    RedisURI seed = RedisURI.create(cluster.uris().get(0));
    seed.setCredentialsProvider(
        () ->
            Mono.defer(
                () ->
                    responsive.get()
                        ? Mono.just(RedisCredentials.just("default", "any"))
                        : Mono.never()));
    RedisLockStore store =
        lockers.store(RedisLockStore.builder(lockers.client(seed), seed).build());
    ReactiveLocker locker = lockers.over(store, Duration.ofSeconds(1));
    assertThat(canLock(locker, "order:8")).isFalse();

    responsive.set(true);

    await().atMost(LIMIT).until(() -> canLock(locker, "order:8"));
  }

  @Test
  void closeDuringClusterDiscoveryFailsPendingAndLaterCalls() {
    RedisCluster cluster = lockers.closing(RedisCluster.start());
    RedisLockStore store = RedisLockStore.create(lockers.client(cluster));
    CompletableFuture<Duration> call = store.remaining(LockKeys.of("order:1"), ALICE).toFuture();

    get(store.close());

    assertThat(call).isCompletedExceptionally();
    assertThatExceptionOfType(StoreFailure.class)
        .isThrownBy(() -> get(store.remaining(LockKeys.of("order:1"), ALICE)))
        .withMessage("The store is closed");
  }

  /** Returns the ACL users of the connected clients. */
  private static List<String> users() {
    return server
        .commandAsString("CLIENT", "LIST")
        .lines()
        .map(client -> client.replaceFirst(".* user=(\\S+).*", "$1"))
        .toList();
  }

  private static final class RotatingCredentials implements RedisCredentialsProvider {
    private final Sinks.Many<RedisCredentials> all = Sinks.many().replay().latest();

    void rotateTo(String user) {
      all.tryEmitNext(RedisCredentials.just(user, ("secret-of-" + user).toCharArray())).orThrow();
    }

    @Override
    public Mono<RedisCredentials> resolveCredentials() {
      return all.asFlux().next();
    }

    @Override
    public boolean supportsStreaming() {
      return true;
    }

    @Override
    public Flux<RedisCredentials> credentials() {
      return all.asFlux();
    }
  }

  @Test
  void connectingWorksWhenCommonPoolIsExhausted() {
    Stranger silent = lockers.closing(Stranger.silent());
    ClientJvm jvm =
        lockers.closing(
            ClientJvm.start(
                // The default for three processors. With fewer, the pool is not used.
                List.of("-Djava.util.concurrent.ForkJoinPool.common.parallelism=2"),
                BlockedCommonPoolApplication.class,
                "redis://" + silent.host() + ":" + silent.port(),
                server.uri()));

    assertThat(jvm.readLine(LIMIT)).isEqualTo("locked");
  }
}
