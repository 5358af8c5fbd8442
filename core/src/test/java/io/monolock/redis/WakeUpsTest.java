// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.InstanceOfAssertFactories.MAP;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisException;
import io.lettuce.core.RedisURI;
import io.lettuce.core.protocol.ProtocolVersion;
import io.monolock.redis.connection.ClientTracking;
import io.monolock.redis.connection.ConnectionFactory;
import io.monolock.redis.connection.PipelinedConnection;
import io.monolock.redis.connection.RedisNode;
import io.monolock.redis.connection.StoreEvents;
import io.monolock.redis.durability.GrantRules;
import io.monolock.redis.waiting.WakeUps;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.Grant.Busy;
import io.monolock.store.Grant.Granted;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.Turn;
import io.monolock.test.CapturedLog;
import io.monolock.test.CommandRecorder;
import io.monolock.test.FaultProxy;
import io.monolock.test.HeldReplies;
import io.monolock.test.RecordedCommand;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.reactivestreams.Subscription;
import reactor.core.Disposable;
import reactor.core.publisher.BaseSubscriber;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** How Redis notifies waiters that a key may be free, and how the notification reaches them. */
@ExtendWith(RedisExtension.class)
@Tag("thorough")
class WakeUpsTest extends RedisStoreTestBase {

  private static final Pattern TRACKED = Pattern.compile(" addr=(\\S+) .* flags=\\w*t");

  private RedisServer server;
  private FaultProxy proxy;
  private CommandRecorder recorder;
  private RedisLockStore store;

  @BeforeEach
  void createStore(RedisServer sharedServer) {
    server = sharedServer;
    proxy = FaultProxy.before(server);
    recorder = CommandRecorder.of(server);
    store = storeOn(RedisURI.create(proxy.uri()));
  }

  @AfterEach
  void closeProxy() {
    recorder.close();
    proxy.close();
  }

  /** A waiter for keys, with the notifications that it has received. */
  private static final class Waiter {

    final RedisLockStore store;
    final LockKeys keys;
    final List<LockKeys> notifications = new CopyOnWriteArrayList<>();
    final Disposable subscription;
    final int notifiedUponSubscription;

    Waiter(RedisLockStore store, LockKeys keys) {
      this.store = store;
      this.keys = keys;
      AtomicInteger synchronous = new AtomicInteger();
      Thread subscribing = Thread.currentThread();
      this.subscription =
          store
              .wakeUps(keys, null)
              .subscribe(
                  hint -> {
                    if (Thread.currentThread().equals(subscribing)) {
                      synchronous.incrementAndGet();
                    } else {
                      notifications.add(hint);
                    }
                  },
                  e -> notifications.add(null));
      this.notifiedUponSubscription = synchronous.get();
    }

    Grant attempt() {
      return acquire(store, keys, BOB);
    }

    void awaitNotified(int times) {
      await().untilAsserted(() -> assertThat(notifications).hasSize(times).containsOnly(keys));
    }

    void assertNotifiedNoMoreThan(int times) {
      await()
          .during(Duration.ofMillis(100))
          .untilAsserted(() -> assertThat(notifications).hasSize(times));
    }
  }

  /**
   * Returns a waiter that was refused on the tracked connection and has not been notified since.
   */
  private Waiter refusedWaiter(LockKeys keys) {
    openTracked();
    Waiter waiter = new Waiter(store, keys);
    assertThat(waiter.attempt()).isInstanceOf(Busy.class);
    return waiter;
  }

  private void openTracked() {
    if (trackedConnections().isEmpty()) {
      Waiter first = new Waiter(store, LockKeys.of("lock:first"));
      if (first.notifiedUponSubscription == 0) {
        first.awaitNotified(1);
      }
      first.subscription.dispose();
    }
  }

  private List<RecordedCommand> scripts() {
    return recorder.commands("evalsha");
  }

  /** Returns the addresses in the order of connecting. Redis 6.2 does not show their commands. */
  private List<String> trackedConnections() {
    return server
        .commandAsString("CLIENT", "LIST")
        .lines()
        .map(TRACKED::matcher)
        .filter(Matcher::find)
        .map(line -> line.group(1))
        .toList();
  }

  private String trackedConnection() {
    List<String> connections = trackedConnections();
    return connections.get(connections.size() - 1);
  }

  private long trackedKeys() {
    return info("stats", "tracking_total_keys");
  }

  private long info(String section, String name) {
    return server
        .commandAsString("INFO", section)
        .lines()
        .filter(line -> line.startsWith(name + ":"))
        .mapToLong(line -> Long.parseLong(line.substring(name.length() + 1).trim()))
        .sum();
  }

  @Test
  void releaseWakesWaiter() {
    acquire(store, A, ALICE);
    Waiter waiter = refusedWaiter(A);

    result(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO)));

    waiter.awaitNotified(1);
    assertThat(waiter.attempt()).isInstanceOf(Granted.class);
  }

  @Test
  void newWaiterIsNotifiedOnceOnSubscription() {
    openTracked();

    assertThat(new Waiter(store, A).notifiedUponSubscription).isOne();
  }

  @Test
  void expiryWakesWaiter() {
    openTracked();
    Waiter waiter = new Waiter(store, A);
    // Repeated if the key expired before the attempt could track it.
    await()
        .until(
            () -> {
              server.command("SET", "lock:a", ALICE, "PX", "300");
              waiter.notifications.clear();
              return waiter.attempt() instanceof Busy;
            });

    waiter.awaitNotified(1);

    assertThat(waiter.attempt()).isInstanceOf(Granted.class);
  }

  @Test
  void deletingKeyWakesWaiter() {
    acquire(store, A, ALICE);
    Waiter waiter = refusedWaiter(A);
    server.command("DEL", "lock:a");
    waiter.awaitNotified(1);
  }

  @Test
  void overwritingKeyWakesWaiter() {
    acquire(store, A, ALICE);
    Waiter waiter = refusedWaiter(A);
    server.command("SET", "lock:a", "data");
    waiter.awaitNotified(1);
  }

  @Test
  void extendWakesWaiterAndNextAttemptIsTrackedAgain() {
    acquire(store, A, ALICE);
    Waiter waiter = refusedWaiter(A);

    result(store.extend(new ExtendRequest(A, ALICE, LONG.multipliedBy(2))));
    waiter.awaitNotified(1);
    assertThat(waiter.attempt()).isInstanceOf(Busy.class);
    result(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO)));

    waiter.awaitNotified(2);
  }

  @Test
  void flushAllWakesAllWaiters() {
    acquire(store, A, ALICE);
    Waiter waiterA = refusedWaiter(A);
    Waiter waiterB = new Waiter(store, B);
    server.command("FLUSHALL");
    waiterA.awaitNotified(1);
    waiterB.awaitNotified(1);
  }

  @Test
  void releaseWakesWaitersOfEveryKeySetContainingKey() {
    acquire(store, A, ALICE);
    Waiter waiterA = refusedWaiter(A);
    Waiter waiterAb = refusedWaiter(AB);
    Waiter waiterB = new Waiter(store, B);

    result(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO)));

    waiterA.awaitNotified(1);
    waiterAb.awaitNotified(1);
    waiterB.assertNotifiedNoMoreThan(0);
  }

  @Test
  void multiKeyAttemptIsTracked() {
    acquire(store, B, ALICE);
    for (boolean fenced : new boolean[] {false, true}) {
      Waiter waiter = refusedWaiter(AB);
      assertThat(result(store.acquire(new AcquireRequest(AB, BOB, "", LONG, fenced))))
          .isInstanceOf(Busy.class);
      result(store.release(new ReleaseRequest(B, ALICE, Duration.ZERO)));
      waiter.awaitNotified(1);
      acquire(store, B, ALICE);
    }
  }

  @Test
  void everyWaiterOfSameKeyIsNotified() {
    acquire(store, A, ALICE);
    Waiter one = refusedWaiter(A);
    Waiter other = new Waiter(store, LockKeys.of("lock:a"));

    result(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO)));

    one.awaitNotified(1);
    other.awaitNotified(1);
  }

  @Test
  void onlyAttemptsOfWaitersUseTrackedConnection() {
    acquire(store, A, ALICE);
    Waiter waiter = refusedWaiter(A);
    assertThat(acquire(store, AB, BOB)).isInstanceOf(Busy.class);
    waiter.subscription.dispose();
    assertThat(waiter.attempt()).isInstanceOf(Busy.class);
    result(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO)));

    List<String> connections = scripts().stream().map(RecordedCommand::connection).toList();
    String tracked = trackedConnection();
    String work = connections.get(0);
    assertThat(work).isNotEqualTo(tracked);
    assertThat(connections).containsExactly(work, tracked, work, work, work);
  }

  @Test
  void noKeysAreTrackedWithoutWaiter() {
    openTracked();
    for (int i = 0; i < 100; i++) {
      acquire(store, A, ALICE);
      acquire(store, A, BOB);
      result(store.extend(new ExtendRequest(A, ALICE, LONG)));
      assertThat(trackedKeys()).isZero();
      result(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO)));
    }
    assertThat(info("clients", "tracking_clients")).isOne();
  }

  @Test
  void waiterRefusedBeforeTrackingStartedIsNotified() {
    acquire(store, A, ALICE);
    HeldReplies handshake = proxy.holdReplies();
    Waiter waiter = new Waiter(store, A);
    CompletableFuture<Grant> early =
        store.acquire(new AcquireRequest(A, BOB, "", LONG, false)).toFuture();
    handshake.close();

    assertThat(early).succeedsWithin(TIMEOUT).isInstanceOf(Busy.class);
    result(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO)));

    waiter.awaitNotified(1);
    assertThat(waiter.attempt()).isInstanceOf(Granted.class);
    assertThat(scripts().get(1).connection()).isNotEqualTo(trackedConnection());
    assertThat(scripts().get(3).connection()).isEqualTo(trackedConnection());
  }

  @Test
  void attemptsAvoidConnectionUntilTrackingIsConfirmed() {
    acquire(store, A, ALICE);
    Duration delay = Duration.ofMillis(50);
    proxy.delayReplies(delay);
    Waiter waiter = new Waiter(store, A);
    List<CompletableFuture<Grant>> attempts = new ArrayList<>();
    await()
        .pollInterval(Duration.ofMillis(2))
        .until(
            () -> {
              attempts.add(store.acquire(new AcquireRequest(A, BOB, "", LONG, false)).toFuture());
              return !waiter.notifications.isEmpty();
            });
    assertThat(waiter.attempt()).isInstanceOf(Busy.class);
    assertThat(attempts).allSatisfy(attempt -> assertThat(attempt).succeedsWithin(TIMEOUT));

    String tracked = trackedConnection();
    Instant helloSentAt = commandTimes(tracked, "hello").get(1);
    // One delay for the reply to HELLO, and one for the reply to CLIENT TRACKING.
    assertThat(commandTimes(tracked, "evalsha").get(0))
        .isAfterOrEqualTo(helloSentAt.plus(delay).plus(delay));
  }

  private List<Instant> commandTimes(String connection, String name) {
    return recorder.commands(name).stream()
        .filter(command -> command.connection().equals(connection))
        .map(RecordedCommand::time)
        .toList();
  }

  @Test
  void lostConnectionIsReplacedAndEachWaiterIsNotifiedOnce() {
    acquire(store, A, ALICE);
    Waiter waiter = refusedWaiter(A);
    Waiter other = new Waiter(store, LockKeys.of(List.of("lock:b", "lock:c")));
    String lost = trackedConnection();

    proxy.cut();

    waiter.awaitNotified(1);
    other.awaitNotified(1);
    assertThat(trackedConnection()).isNotEqualTo(lost);
    await().ignoreExceptions().until(() -> waiter.attempt() instanceof Busy);
    result(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO)));
    waiter.awaitNotified(2);
    other.assertNotifiedNoMoreThan(1);
  }

  @Test
  void attemptsContinueWhileTrackedConnectionIsDown() {
    acquire(store, A, ALICE);
    Waiter waiter = refusedWaiter(A);
    proxy.refuse();
    String tracked = trackedConnection();
    server.command("CLIENT", "KILL", "ADDR", tracked);

    for (int i = 0; i < 3; i++) {
      await().ignoreExceptions().until(() -> waiter.attempt() instanceof Busy);
    }
    proxy.accept();
    await()
        .untilAsserted(
            () -> {
              assertThat(waiter.attempt()).isInstanceOf(Busy.class);
              assertThat(waiter.notifications).isNotEmpty();
            });
    assertThat(trackedConnection()).isNotEqualTo(tracked);
  }

  @Test
  void idleWaiterIsNotifiedWhenTrackedConnectionRecovers() {
    acquire(store, A, ALICE);
    Waiter waiter = refusedWaiter(A);
    proxy.refuse();
    server.command("CLIENT", "KILL", "ADDR", trackedConnection());
    waiter.assertNotifiedNoMoreThan(0);

    proxy.accept();

    waiter.awaitNotified(1);
  }

  @Test
  void trackingResumesAfterServerRestart() {
    acquire(store, A, ALICE);
    Waiter waiter = refusedWaiter(A);
    server.restart();
    server.command("SET", "lock:a", "data");
    await()
        .ignoreExceptions()
        .untilAsserted(
            () -> {
              assertThat(waiter.attempt()).isInstanceOf(Busy.class);
              assertThat(trackedKeys()).isOne();
            });
    int before = waiter.notifications.size();

    server.command("DEL", "lock:a");

    waiter.awaitNotified(before + 1);
  }

  @Test
  void departedWaitersLeaveNoStateBehind() {
    openTracked();
    Flux<LockKeys> locks =
        Flux.range(0, 10_000).map(i -> LockKeys.of(List.of("key" + i, "other" + i, "shared")));

    locks.flatMap(this::waitAndLeave, 64).blockLast(LONG);

    assertThat(store).extracting("locks.wakeUps.bySet").asInstanceOf(MAP).isEmpty();
    assertThat(store).extracting("locks.wakeUps.byKey").asInstanceOf(MAP).isEmpty();
    // Redis tracks a key until it changes. A later refusal without a waiter must not renew that.
    assertThat(trackedKeys()).isGreaterThanOrEqualTo(10_000);
    locks
        .flatMap(
            keys ->
                store
                    .acquire(new AcquireRequest(keys, ALICE, "", LONG, false))
                    .then(store.acquire(new AcquireRequest(keys, BOB, "", LONG, false))),
            64)
        .blockLast(LONG);
    assertThat(trackedKeys()).isZero();
  }

  private Mono<Grant> waitAndLeave(LockKeys keys) {
    return Mono.using(
        () -> store.wakeUps(keys, null).subscribe(),
        waiting ->
            store
                .acquire(
                    new AcquireRequest(LockKeys.of(keys.asList().get(0)), ALICE, "", LONG, false))
                .then(store.acquire(new AcquireRequest(keys, BOB, "", LONG, false))),
        Disposable::dispose);
  }

  /** The engine bounds the attempts that these wake-ups cause; see {@code WaitingUnderLoadTest}. */
  @Test
  void everyReplacedConnectionWakesTheWaiters() {
    WakeUps wakeUps = new WakeUps();
    AtomicInteger notified = new AtomicInteger();
    Disposable waiter =
        wakeUps
            .of(A, null, new String[] {"lock:a"}, () -> false)
            .subscribe(any -> notified.incrementAndGet());
    ClientTracking tracking = new ClientTracking(wakeUps, () -> {});

    for (int i = 0; i < 200; i++) {
      int before = notified.get();
      tracking.onReady();
      tracking.onLost();
      assertThat(notified).hasValueGreaterThan(before);
    }
    waiter.dispose();
  }

  @Test
  void notificationsWithoutDemandAreCoalesced() {
    WakeUps wakeUps = new WakeUps();
    List<LockKeys> notifications = new CopyOnWriteArrayList<>();
    BaseSubscriber<LockKeys> slow =
        new BaseSubscriber<>() {
          @Override
          protected void hookOnSubscribe(Subscription subscription) {}

          @Override
          protected void hookOnNext(LockKeys keys) {
            notifications.add(keys);
          }
        };
    wakeUps.of(AB, null, new String[] {"lock:a", "lock:b"}, () -> false).subscribe(slow);
    wakeUps.onInvalidated("lock:a");
    wakeUps.onAllInvalidated();
    assertThat(notifications).isEmpty();
    slow.request(5);
    assertThat(notifications).containsExactly(AB);
    wakeUps.onInvalidated("lock:b");
    assertThat(notifications).hasSize(2);
  }

  private void assertWaitersPollWithOneWarning(RedisLockStore store, String reason) {
    try (CapturedLog log = new CapturedLog()) {
      acquire(store, A, ALICE);
      Waiter waiter = new Waiter(store, A);
      for (int i = 0; i < 5; i++) {
        assertThat(waiter.attempt()).isInstanceOf(Busy.class);
        server.command("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes");
        await()
            .ignoreExceptions()
            .until(() -> result(store.remaining(A, ALICE)).compareTo(Duration.ZERO) > 0);
        await().ignoreExceptions().until(() -> waiter.attempt() instanceof Busy);
      }
      result(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO)));
      await().ignoreExceptions().until(() -> waiter.attempt() instanceof Granted);
      assertThat(log.lines("WARN"))
          .filteredOn(line -> line.contains("Redis cannot wake"))
          .singleElement()
          .asString()
          .contains(reason);
    }
  }

  @Test
  void resp2FallsBackToPollingWithOneWarning() {
    RedisClient resp2Client = RedisClient.create(server.uri());
    resp2Client.setOptions(ClientOptions.builder().protocolVersion(ProtocolVersion.RESP2).build());
    try {
      assertWaitersPollWithOneWarning(closedAfterTest(RedisLockStore.create(resp2Client)), "RESP2");
    } finally {
      resp2Client.shutdown(Duration.ZERO, TIMEOUT);
    }
  }

  /** For example, a cluster primary that is down and has no successor. */
  @Test
  void nodeWithoutWaitersForItsKeysIsNotReconnected() {
    AtomicInteger opened = new AtomicInteger();
    ConnectionFactory down =
        attempt -> {
          opened.incrementAndGet();
          return CompletableFuture.failedFuture(new RedisException("by test"));
        };
    WakeUps wakeUps = new WakeUps();
    RedisNode node =
        new RedisNode(
            down, () -> GrantRules.DEFAULT, wakeUps, key -> false, new StoreEvents(), "down");
    Disposable waiter =
        wakeUps.of(A, null, new String[] {"lock:a"}, node::ensureTracking).subscribe();

    await().during(Duration.ofSeconds(2)).until(() -> opened.get() == 1);
    waiter.dispose();
  }

  @Test
  void trackingWarningIsLoggedOnceForAllClusterPrimaries() {
    WakeUps wakeUps = new WakeUps();
    RedisClient resp2Client = RedisClient.create(server.uri());
    resp2Client.setOptions(ClientOptions.builder().protocolVersion(ProtocolVersion.RESP2).build());
    try (CapturedLog log = new CapturedLog()) {
      for (int primary = 0; primary < 3; primary++) {
        ClientTracking tracking = new ClientTracking(wakeUps, () -> {});
        var link =
            new PipelinedConnection.Link(
                null, Runnable::run, () -> false, new CompletableFuture<>());
        assertThat(tracking.prepare(new PipelinedConnection(resp2Client.connect(), link)))
            .succeedsWithin(TIMEOUT);
      }
      assertThat(log.lines("WARN")).hasSize(1);
    } finally {
      resp2Client.shutdown(Duration.ZERO, TIMEOUT);
    }
  }

  @Test
  void missingPermissionFallsBackToPollingWithOneWarning() {
    server.command("ACL", "SETUSER", "blind", "on", ">secret", "~*", "+@all", "-client");
    RedisURI uri =
        RedisURI.builder()
            .withHost(server.host())
            .withPort(server.port())
            .withAuthentication("blind", "secret")
            .build();
    assertWaitersPollWithOneWarning(storeOn(uri), "NOPERM");
  }

  private static LockKeys wideKeys() {
    return LockKeys.of(IntStream.range(0, 200).mapToObj(i -> "lock:wide" + i).toList());
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  void queuedWaiterForManyKeysTracksOnlyItsObstacle(int permits) {
    LockStore view = store.in(new Mode(permits, true));
    LockKeys obstacle = LockKeys.of("lock:wide7");
    List<String> holders = List.of(ALICE, "Carol-Carol-Carol-Caro").subList(0, permits);
    holders.forEach(
        token -> result(view.acquire(new AcquireRequest(obstacle, token, "", LONG, false))));
    openTracked();
    long before = trackedKeys();
    Waiter waiter = new Waiter(store, wideKeys());
    Mono<Grant> attempt =
        view.acquire(
            new AcquireRequest(waiter.keys, BOB, "", LONG, false).withTurn(new Turn(LONG, false)));

    assertThat(result(attempt)).isInstanceOf(Busy.class);
    await().until(() -> !waiter.notifications.isEmpty()); // for a change before the tracking
    assertThat(result(attempt)).isInstanceOf(Busy.class);
    assertThat(trackedKeys() - before).isLessThanOrEqualTo(2);
    int notified = waiter.notifications.size();
    waiter.assertNotifiedNoMoreThan(notified);
    assertThat(result(view.release(new ReleaseRequest(obstacle, ALICE, Duration.ZERO)))).isTrue();

    await().until(() -> waiter.notifications.size() > notified);
    assertThat(result(attempt)).isInstanceOf(Grant.Granted.class);
  }

  @Test
  void defaultWaiterForManyHeldKeysReadsFewOfThemAndIsWoken() {
    assertThat(acquire(store, wideKeys(), ALICE)).isInstanceOf(Grant.Granted.class);
    long before = calls(server, "pttl");

    Waiter waiter = refusedWaiter(wideKeys());

    assertThat(calls(server, "pttl") - before).isEqualTo(16);
    assertThat(result(store.release(new ReleaseRequest(waiter.keys, ALICE, Duration.ZERO))))
        .isTrue();
    await().until(() -> !waiter.notifications.isEmpty());
  }
}
