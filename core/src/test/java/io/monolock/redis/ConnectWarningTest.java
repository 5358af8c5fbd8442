// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.Lockers.LIMIT;
import static io.monolock.redis.Lockers.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisURI;
import io.lettuce.core.cluster.RedisClusterClient;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.redis.connection.RedisUris;
import io.monolock.redis.support.SharedTimer;
import io.monolock.store.StoreFailure;
import io.monolock.test.CapturedLog;
import io.monolock.test.FaultProxy;
import io.monolock.test.RedisCluster;
import io.monolock.test.RedisSentinels;
import io.monolock.test.RedisServer;
import io.monolock.test.ServerNode;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;
import reactor.util.retry.Retry;

class ConnectWarningTest {

  private static final LockOptions WAITING = LockOptions.of(LIMIT).waitAtMost(LIMIT);

  @RegisterExtension final Lockers lockers = new Lockers();

  private final RedisServer server = lockers.closing(RedisServer.start());
  private final FaultProxy proxy = lockers.closing(FaultProxy.before(server));
  private final CapturedLog log = lockers.closing(new CapturedLog());

  private RedisLockStore storeAt(String url) {
    return lockers.store(RedisLockStore.create(url));
  }

  private static RedisURI withWrongLogin(String url) {
    return RedisURI.create(url.replace("://", "://shop:mistyped@"));
  }

  private static void failRepeatedly(RedisLockStore store) {
    for (int call = 0; call < 3; call++) {
      assertThatThrownBy(() -> get(store.inspect("a"))).isInstanceOf(StoreFailure.class);
    }
  }

  private List<String> warnings() {
    get(SharedTimer.delay(Duration.ZERO)); // That thread writes the warning.
    return log.lines("WARN").stream().filter(line -> line.contains("available for locks")).toList();
  }

  private void assertRefusedLoginWarnsOnce(RedisLockStore store) {
    failRepeatedly(store);

    assertThat(warnings())
        .singleElement()
        .asString()
        .contains("password")
        .doesNotContain("mistyped");
  }

  @Test
  void refusedLoginWarnsOnce() {
    assertRefusedLoginWarnsOnce(lockers.storeWithoutHandshakeRace(withWrongLogin(server.uri())));
  }

  @Test
  @Tag("thorough")
  void refusedLoginBehindSentinelsWarnsOnce() {
    assertRefusedLoginWarnsOnce(
        lockers.storeWithoutHandshakeRace(
            withWrongLogin(lockers.closing(RedisSentinels.start()).uri())));
  }

  @Test
  @Tag("thorough")
  void refusedLoginToClusterWarnsOnce() {
    RedisURI seed = withWrongLogin(lockers.closing(RedisCluster.start()).uris().get(0));
    HandshakeRace race = lockers.closing(new HandshakeRace());
    RedisClusterClient client = lockers.closing(RedisClusterClient.create(race.resources, seed));

    assertRefusedLoginWarnsOnce(lockers.store(RedisLockStore.create(client)));
  }

  @Test
  void eachOutageWarnsOnce() {
    RedisLockStore store = storeAt(proxy.uri());
    for (int outage = 1; outage <= 2; outage++) {
      get(store.warmUp().retry());
      proxy.refuse();
      proxy.cut();

      failRepeatedly(store);

      assertThat(warnings()).hasSize(outage);
      proxy.accept();
    }
  }

  @Test
  void outageDoesNotHideRefusedLogin() {
    RedisLockStore store = lockers.storeWithoutHandshakeRace(withWrongLogin(proxy.uri()));
    proxy.refuse();
    failRepeatedly(store);

    proxy.accept();
    failRepeatedly(store);

    assertThat(warnings()).hasSize(2).last().asString().contains("denied access");
  }

  @Test
  @Tag("thorough")
  void silentServerWarns() {
    proxy.blackHole(true);

    storeAt(proxy.uri() + "?timeout=1h").warmUp().onErrorComplete().subscribe();

    await().atMost(LIMIT).untilAsserted(() -> assertThat(warnings()).hasSize(1));
    assertThat(warnings().get(0)).contains("Redis at 127.0.0.1:" + proxy.port());
  }

  private RedisLockStore patientStore() {
    return RedisLockStore.create(proxy.uri() + "?timeout=1h");
  }

  private ReactiveLocker lockerOnSilentServer(RedisLockStore store) {
    proxy.blackHole(true);
    return lockers.over(store, Duration.ofMillis(200));
  }

  /** Returns before the store would warn about the silence itself. */
  private void timeOutWhileConnecting(ReactiveLocker locker) {
    for (int call = 0; call < 2; call++) {
      assertThatThrownBy(() -> get(locker.tryAcquire("a"))).isInstanceOf(LockStoreException.class);
    }
  }

  private List<String> lockerWarnings() {
    return log.lines("WARN").stream().filter(line -> line.contains("Acquisitions fail")).toList();
  }

  private void assertOneWarningNamesTheServer() {
    await().until(() -> !lockerWarnings().isEmpty());
    assertThat(lockerWarnings()).singleElement().asString().contains("127.0.0.1:" + proxy.port());
    assertThat(warnings()).isEmpty();
  }

  @Test
  void callThatTimesOutWhileConnectingWarnsOncePerOutage() {
    RedisLockStore store = patientStore();

    timeOutWhileConnecting(lockerOnSilentServer(store));

    assertOneWarningNamesTheServer();

    proxy.blackHole(false);
    proxy.cut();
    get(store.warmUp().retry());
    int before = warnings().size();
    proxy.refuse();
    proxy.cut();
    failRepeatedly(store);

    assertThat(warnings()).hasSize(before + 1);
  }

  @Test
  @Tag("thorough")
  void silenceIsLoggedAlthoughTheOnlyWaiterWasCancelled() {
    var waiter = lockerOnSilentServer(patientStore()).acquire("a", WAITING).subscribe();
    await().atMost(LIMIT).until(() -> proxy.accepted() > 2);

    waiter.dispose();

    await().atMost(LIMIT).untilAsserted(() -> assertThat(warnings()).hasSize(1));
  }

  @Test
  void timeoutDoesNotHideLaterError() {
    ReactiveLocker locker = lockerOnSilentServer(patientStore());
    timeOutWhileConnecting(locker);

    proxy.refuse();
    proxy.cut();
    timeOutWhileConnecting(locker);

    assertThat(lockerWarnings()).hasSize(1);
    assertThat(warnings()).singleElement().asString().contains("Could not connect");
  }

  @Test
  void waiterThatOutlastsSlowConnectIsSilent() {
    ReactiveLocker locker = lockerOnSilentServer(patientStore());
    var waiter = locker.withLock("a", WAITING, Mono.just(1)).toFuture();
    await().atMost(LIMIT).until(() -> proxy.accepted() > 3);

    proxy.blackHole(false);

    assertThat(waiter).succeedsWithin(LIMIT);
    assertThat(warnings()).isEmpty();
    assertThat(lockerWarnings()).isEmpty();
  }

  /** Connects to all primaries, and starts to move the slot of "a". Returns its new owner. */
  private static FaultProxy beginMigration(RedisCluster cluster, RedisLockStore store) {
    FailureDetection.SLOW.applyTo(cluster);
    ServerNode owner = cluster.ownerOf("a");
    ServerNode importer =
        cluster.masters().stream().filter(node -> !node.equals(owner)).findFirst().orElseThrow();
    get(store.warmUp());
    cluster.beginMigration(cluster.slotOf("a"), importer);
    return importer.proxy();
  }

  @Test
  @Tag("thorough")
  void refusalAfterAskDoesNotHideLaterOutage() {
    RedisCluster cluster = lockers.closing(RedisCluster.startBehindProxies());
    RedisLockStore store = lockers.store(RedisLockStore.create(lockers.client(cluster)));
    FaultProxy importer = beginMigration(cluster, store);
    importer.refuse();
    failRepeatedly(store);
    assertThat(warnings()).hasSize(1);

    importer.cut();

    await()
        .atMost(LIMIT)
        .untilAsserted(
            () -> {
              get(store.warmUp().onErrorComplete());
              assertThat(warnings()).hasSize(2);
            });
  }

  @Test
  @Tag("thorough")
  void waiterThatOutlastsSlowConnectAfterAskIsSilent() {
    RedisCluster cluster = lockers.closing(RedisCluster.startBehindProxies());
    RedisLockStore store = RedisLockStore.create(lockers.client(cluster));
    ReactiveLocker locker = lockers.over(store, Duration.ofMillis(200));
    FaultProxy importer = beginMigration(cluster, store);
    var held = importer.holdReplies();
    long before = importer.accepted();

    var waiter = locker.withLock("a", WAITING, Mono.just(1)).toFuture();
    await().atMost(LIMIT).until(() -> importer.accepted() > before + 8);
    held.release();

    assertThat(waiter).succeedsWithin(LIMIT);
    assertThat(warnings()).isEmpty();
    assertThat(log.lines("WARN")).noneMatch(line -> line.contains("Nothing was sent"));
  }

  @Test
  void refusalOfWaiterLogsItsEnd() {
    proxy.refuse();
    var retryWhenBack = Retry.indefinitely().doBeforeRetryAsync(signal -> acceptAgain());

    get(lockers.on(proxy.uri()).withLock("a", WAITING.retry(retryWhenBack), Mono.just(1)));

    assertThat(warnings()).hasSize(1);
    assertThat(log.lines("INFO")).anyMatch(line -> line.contains("work again"));
  }

  private Mono<Void> acceptAgain() {
    return Mono.<Void>fromRunnable(proxy::accept).subscribeOn(Schedulers.boundedElastic());
  }

  @Test
  void callThatTimesOutOnSilentSeedWarns() {
    proxy.blackHole(true);
    RedisURI seed = RedisURI.create(proxy.uri() + "?timeout=1h");

    timeOutWhileConnecting(
        lockers.over(RedisLockStore.create(lockers.client(seed)), Duration.ofMillis(200)));

    assertOneWarningNamesTheServer();
  }

  @Test
  void reconnectingAndClosingWhileConnectingDoNotWarn() {
    RedisLockStore store = storeAt(proxy.uri());
    get(store.warmUp());
    proxy.cut();
    get(store.inspect("a").retry());
    proxy.blackHole(true);
    RedisLockStore connecting = storeAt(proxy.uri());
    connecting.warmUp().onErrorComplete().subscribe();

    get(connecting.close());

    assertThat(warnings()).isEmpty();
  }

  @Test
  void callAfterClosingTheStoreDoesNotWarn() {
    RedisLockStore store = RedisLockStore.create(proxy.uri());
    ReactiveLocker locker = lockers.over(store);
    get(store.warmUp().then(store.close()));

    assertThatThrownBy(() -> get(locker.acquire("a"))).hasMessageContaining("store is closed");

    assertThat(log.lines("WARN")).noneMatch(line -> line.contains("store is closed"));
  }

  @Test
  void hostThatMayContainPasswordIsNotNamed() {
    RedisURI misparsed = new RedisURI();
    misparsed.setHost("redis://:secret@two");

    assertThat(RedisUris.addressesOf(List.of(RedisURI.create("redis://one"), misparsed)))
        .isEqualTo("one:6379, <malformed host>:0");
  }
}
