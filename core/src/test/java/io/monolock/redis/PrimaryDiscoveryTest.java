// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisURI;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.Grant.Busy;
import io.monolock.store.Grant.Granted;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.test.CapturedLog;
import io.monolock.test.FaultProxy;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.Disposable;
import reactor.core.publisher.Mono;

/** Finding the primary among several servers, without Sentinel. */
@Tag("thorough")
class PrimaryDiscoveryTest extends ReplicaPairTestBase {

  private final RedisServer otherServer = RedisServer.start();

  @AfterEach
  void closeOtherServer() {
    otherServer.close();
  }

  private RedisLockStore storeThatAwaitsNoReplica(List<RedisURI> uris) {
    return closedAfterTest(RedisLockStore.builder(client, uris).replicas(0, LONG).build());
  }

  private RedisLockStore storeOnBoth() {
    return closedAfterTest(RedisLockStore.create(client, both()));
  }

  private RedisLockStore store(boolean allServersListed) {
    return allServersListed ? storeOnBoth() : storeOn(pair.primary());
  }

  private static long connections(RedisServer server) {
    return server
        .commandAsString("INFO", "stats")
        .lines()
        .filter(line -> line.startsWith("total_connections_received:"))
        .mapToLong(line -> Long.parseLong(line.substring(line.indexOf(':') + 1).trim()))
        .sum();
  }

  @Test
  void primaryIsFoundWhenListedAfterReplica() {
    RedisLockStore store = storeOnBoth();

    assertThat(acquire(store, A, ALICE)).isInstanceOf(Granted.class);

    assertThat(pair.primary().commandAsLong("EXISTS", "lock:a")).isEqualTo(1);
    assertThat(result(store.health()).topology()).isEqualTo("primary and replicas");
  }

  @Test
  void stoppedServerDoesNotPreventDiscovery() {
    otherServer.close();
    RedisLockStore store =
        closedAfterTest(
            RedisLockStore.create(client, List.of(uri(otherServer), uri(pair.primary()))));

    assertThat(acquire(store, A, ALICE)).isInstanceOf(Granted.class);
  }

  @Test
  void hangingServerDoesNotPreventDiscovery() {
    otherServer.command("REPLICAOF", pair.primary().host(), "" + pair.primary().port());
    otherServer.pause();
    RedisLockStore store = storeThatAwaitsNoReplica(List.of(uri(otherServer), uri(pair.primary())));

    assertThat(acquire(store, A, ALICE)).isInstanceOf(Granted.class);
  }

  @ParameterizedTest(name = "all servers known: {0}")
  @ValueSource(booleans = {true, false})
  void storeLeavesDemotedPrimaryThatKeepsConnectionsOpen(boolean allServersListed) {
    RedisLockStore store = store(allServersListed);
    acquire(store, A, ALICE);

    pair.failOver();

    assertThat(withRetries(store.extend(new ExtendRequest(A, ALICE, LONG)))).isTrue();
    assertThat(withRetries(store.acquire(new AcquireRequest(A, BOB, "", LONG, false))))
        .isInstanceOf(Busy.class);
    assertThat(withRetries(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO)))).isTrue();
    assertThat(pair.primary().commandAsLong("EXISTS", "lock:a")).isZero();
  }

  @Test
  void waiterIsWokenByNewPrimary() {
    RedisLockStore store = storeOnBoth();
    acquire(store, A, ALICE);
    AtomicInteger woken = new AtomicInteger();
    Disposable waiter = store.wakeUps(A, null).subscribe(any -> woken.incrementAndGet());
    await().until(() -> woken.get() > 0);
    assertThat(acquire(store, A, BOB)).isInstanceOf(Busy.class);

    pair.failOver();
    await()
        .ignoreExceptions()
        .until(
            () -> {
              result(store.acquire(new AcquireRequest(A, BOB, "", LONG, false)));
              return pair.primary()
                  .commandAsString("INFO", "clients")
                  .contains("tracking_clients:1");
            });
    assertThat(withRetries(store.acquire(new AcquireRequest(A, BOB, "", LONG, false))))
        .isInstanceOf(Busy.class);
    int before = woken.get();
    assertThat(withRetries(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO)))).isTrue();

    await().until(() -> woken.get() > before);
    waiter.dispose();
  }

  @Test
  void unreplicatedLockIsLostAfterFailover() {
    RedisLockStore store = storeThatAwaitsNoReplica(both());
    acquire(store, B, ALICE);
    pair.awaitInSync();
    pair.cutReplication();
    acquire(store, A, ALICE);

    pair.promote();
    pair.mendReplication();
    pair.rejoin();

    assertThat(withRetries(store.extend(new ExtendRequest(A, ALICE, LONG)))).isFalse();
    assertThat(withRetries(store.extend(new ExtendRequest(B, ALICE, LONG)))).isTrue();
  }

  @Test
  void unlistedPrimaryIsFoundThroughListedReplica() {
    RedisLockStore store =
        closedAfterTest(RedisLockStore.create(client, List.of(uri(pair.replica()))));

    assertThat(acquire(store, A, ALICE)).isInstanceOf(Granted.class);
    assertThat(pair.primary().commandAsLong("EXISTS", "lock:a")).isEqualTo(1);
  }

  @Test
  void storeOnSingleReplicaMovesToItsPrimary() {
    RedisLockStore store = storeOn(pair.replica());

    StoreFailure first = failure(store.acquire(new AcquireRequest(A, ALICE, "", LONG, false)));

    assertThat(first.reason()).isEqualTo(Reason.SERVER_STATE);
    assertThat(first.isTransient()).isTrue();
    assertThat(withRetries(store.acquire(new AcquireRequest(A, ALICE, "", LONG, false))))
        .isInstanceOf(Granted.class);
    assertThat(result(store.health()).topology()).isEqualTo("primary and replicas");
  }

  @Test
  void withoutRolePermissionOnlyListedPrimaryIsFound() {
    for (RedisServer server : List.of(pair.primary(), pair.replica())) {
      server.command("ACL", "SETUSER", "default", "-role");
    }
    try {
      assertThat(acquire(storeOnBoth(), A, ALICE)).isInstanceOf(Granted.class);
      assertThat(failure(secondAttempt(storeOn(pair.replica())))).hasMessageContaining("READONLY");
    } finally {
      pair.primary().command("ACL", "SETUSER", "default", "+role");
    }
  }

  /** Makes a first attempt, which reveals the server as a replica, and returns a second one. */
  private static Mono<?> secondAttempt(RedisLockStore store) {
    failure(store.acquire(new AcquireRequest(A, ALICE, "", LONG, false)));
    return store.acquire(new AcquireRequest(A, ALICE, "", LONG, false));
  }

  @Test
  void lockingFailsWhileTwoServersClaimToBePrimary() {
    RedisLockStore store =
        closedAfterTest(
            RedisLockStore.create(client, List.of(uri(pair.primary()), uri(otherServer))));

    StoreFailure failure = failure(store.acquire(new AcquireRequest(A, ALICE, "", LONG, false)));

    assertThat(failure.reason()).isEqualTo(Reason.SERVER_STATE);
    assertThat(failure.isTransient()).isTrue();
    assertThat(failure)
        .hasMessageContaining("claim to be the primary")
        .hasMessageContaining("if they are a cluster");
    otherServer.command("REPLICAOF", pair.primary().host(), "" + pair.primary().port());
    assertThat(withRetries(store.acquire(new AcquireRequest(A, ALICE, "", LONG, false))))
        .isInstanceOf(Granted.class);
  }

  @Test
  void errorWithoutPrimaryNamesReplicas() {
    pair.primary().kill();
    RedisLockStore store = storeOnBoth();

    assertThat(failure(store.acquire(new AcquireRequest(A, ALICE, "", LONG, false))))
        .hasMessageContaining("No reachable server is the primary")
        .hasMessageContaining("" + pair.replica().port());

    pair.promote();
    assertThat(withRetries(store.acquire(new AcquireRequest(A, ALICE, "", LONG, false))))
        .isInstanceOf(Granted.class);
  }

  @Test
  void reconnectsToReplicaWithoutPrimaryAreRateLimited() {
    RedisServer replica = pair.replica();
    RedisLockStore store = storeOn(replica);
    replica.command("REPLICAOF", "127.0.0.1", "1");
    Disposable load =
        Mono.defer(() -> store.acquire(new AcquireRequest(A, ALICE, "", LONG, false)))
            .onErrorResume(e -> Mono.empty())
            .repeat()
            .subscribe();
    await().until(() -> connections(replica) > 3);
    long before = connections(replica);

    await().pollDelay(Duration.ofSeconds(2)).until(() -> true);

    assertThat(connections(replica) - before).isLessThan(40);
    load.dispose();
  }

  /**
   * Passwords are not sent to unlisted addresses, but that needs no warning if the primary is
   * listed.
   */
  @Test
  void listedReplicaOfListedPrimaryLogsNoWarning() {
    List<RedisURI> uris =
        both().stream()
            .map(uri -> RedisURI.builder(uri).withAuthentication("app", "secret").build())
            .toList();
    for (RedisServer server : List.of(pair.primary(), pair.replica())) {
      server.command("ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all");
    }

    try (CapturedLog log = new CapturedLog()) {
      assertThat(acquire(closedAfterTest(RedisLockStore.create(client, uris)), A, ALICE))
          .isInstanceOf(Granted.class);
      // Lettuce may still warn about a server of an earlier test.
      assertThat(log.lines("WARN")).noneMatch(line -> line.contains("io.monolock"));
    }
  }

  /** A managed service may replace a server and keep its name. */
  @ParameterizedTest(name = "servers: {0}")
  @ValueSource(ints = {1, 2})
  void storeFollowsServerReplacedBehindSameAddress(int servers) {
    try (FaultProxy address = FaultProxy.before(pair.primary())) {
      List<RedisURI> uris =
          Stream.of(RedisURI.create(address.uri()), uri(pair.replica())).limit(servers).toList();
      RedisLockStore store =
          closedAfterTest(
              servers == 1
                  ? RedisLockStore.create(client, uris.get(0))
                  : RedisLockStore.create(client, uris));
      acquire(store, A, ALICE);

      address.leadTo(pair.replica());
      pair.failOver();

      assertThat(withRetries(store.extend(new ExtendRequest(A, ALICE, LONG)))).isTrue();
      assertThat(withRetries(store.acquire(new AcquireRequest(B, BOB, "", LONG, false))))
          .isInstanceOf(Granted.class);
      assertThat(pair.primary().commandAsLong("EXISTS", "lock:a", "lock:b")).isEqualTo(2);
    }
  }

  @Test
  void discoveryConnectionsAreClosed() {
    RedisLockStore store = storeThatAwaitsNoReplica(both());
    acquire(store, A, ALICE);

    // After 20 seconds, a PING would replace the last command of a leaked connection.
    var beforePing = await().atMost(Duration.ofSeconds(15));
    // One connection stays open to watch for a promotion.
    beforePing.until(() -> clients(pair.replica(), "role") <= 1);
    assertThat(clients(pair.primary(), "evalsha|eval")).isEqualTo(1);
    result(store.close());
    beforePing.until(() -> clients(pair.primary(), "evalsha|eval") == 0);
    beforePing.until(() -> clients(pair.replica(), "role") == 0);
  }

  /** Counts the clients whose last command matches the pattern. */
  private static long clients(RedisServer server, String command) {
    return server
        .commandAsString("CLIENT", "LIST")
        .lines()
        .filter(line -> line.matches(".* cmd=(" + command + ") .*"))
        .count();
  }

  @ParameterizedTest(name = "all servers known: {0}")
  @ValueSource(booleans = {true, false})
  void hangingPrimaryLeavesOnlyMonitorConnectionOnReplica(boolean allServersListed) {
    try (FaultProxy replica = FaultProxy.before(pair.replica())) {
      RedisURI uri = RedisURI.create(replica.uri());
      RedisLockStore store =
          closedAfterTest(
              allServersListed
                  ? RedisLockStore.create(client, List.of(uri(pair.primary()), uri))
                  : RedisLockStore.create(client, uri));
      if (!allServersListed) {
        // This call reveals that the server is a replica.
        result(store.acquire(new AcquireRequest(A, ALICE, "", LONG, false)).onErrorComplete());
      }
      pair.primary().pause();

      for (int round = 1; round <= 3; round++) {
        long before = roleQueries();
        CompletableFuture<Grant> call =
            store.acquire(new AcquireRequest(A, ALICE, "", LONG, false)).toFuture();
        await().until(() -> roleQueries() > before);
        store.overdue(Duration.ZERO);
        assertThat(call).isCompletedExceptionally();
      }

      await().untilAsserted(() -> assertThat(replica.connections()).isOne());
      pair.primary().resume();
    }
  }

  private long roleQueries() {
    Matcher calls =
        Pattern.compile("cmdstat_role:calls=(\\d+)")
            .matcher(pair.replica().commandAsString("INFO", "commandstats"));
    return calls.find() ? Long.parseLong(calls.group(1)) : 0;
  }

  @Test
  void emptyServerListAndSentinelUriInListAreRejected() {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> RedisLockStore.create(client, List.of()))
        .withMessageContaining("at least one server");
    assertThatIllegalArgumentException()
        .isThrownBy(
            () ->
                RedisLockStore.create(
                    client, List.of(RedisURI.create("redis-sentinel://localhost:26379#mine"))))
        .withMessageContaining("must name servers");
  }
}
