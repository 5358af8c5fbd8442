// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.Lockers.LIMIT;
import static io.monolock.redis.Lockers.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisURI;
import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.redis.command.KeyNames;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.StoreFailure;
import io.monolock.test.CommandProxy;
import io.monolock.test.FaultProxy;
import io.monolock.test.RedisCluster;
import io.monolock.test.RedisServer;
import io.monolock.test.ReplicaPair;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;
import reactor.util.retry.Retry;

/** Attempts that wait in Redis for the next release. */
@Tag("thorough")
class ParkedAttemptsTest {

  private static final String KEY = "lock:a";
  private static final LockKeys KEYS = LockKeys.of(KEY);
  private static final Duration TTL = Duration.ofMinutes(10);
  private static final LockOptions PLAIN = LockOptions.of(TTL).waitAtMost(LIMIT);
  private static final LockOptions FAIR = PLAIN.fair(true);

  @RegisterExtension private final Lockers lockers = new Lockers();
  private final RedisServer server = lockers.closing(RedisServer.start());
  private final AtomicInteger parkedGrants = new AtomicInteger();
  private final AtomicInteger parkings = new AtomicInteger();
  private final AtomicInteger served = new AtomicInteger();

  private RedisLockStore.Builder store(String uri) {
    return RedisLockStore.builder(lockers.client(), RedisURI.create(uri));
  }

  private LockStore counting(LockStore store) {
    return (LockStore)
        Proxy.newProxyInstance(
            getClass().getClassLoader(),
            new Class<?>[] {LockStore.class},
            (proxy, method, args) -> {
              Object result = method.invoke(store, args);
              if (method.getName().equals("park")) {
                parkings.incrementAndGet();
                return ((Mono<?>) result)
                    .doOnNext(grant -> parkedGrants.addAndGet(isFreshGrant(grant) ? 1 : 0));
              }
              return result instanceof LockStore view ? counting(view) : result;
            });
  }

  private static boolean isFreshGrant(Object grant) {
    return grant instanceof Grant.Granted granted && granted.fresh();
  }

  /** Lets four lockers loop on the key until the condition holds, and checks the holder limit. */
  private void contend(Supplier<LockStore> stores, LockOptions options, BooleanSupplier until) {
    List<ReactiveLocker> all =
        Stream.generate(() -> lockers.over(counting(stores.get()))).limit(4).toList();
    AtomicInteger holders = new AtomicInteger();
    Mono<Integer> body =
        Mono.fromSupplier(holders::incrementAndGet)
            .delayElement(Duration.ofMillis(5))
            .doOnNext(count -> holders.decrementAndGet())
            .doOnNext(count -> served.incrementAndGet());
    Integer maxHolders =
        get(
            Flux.fromIterable(all)
                .flatMap(
                    locker ->
                        locker.withLock(KEY, options, body).repeat(() -> !until.getAsBoolean()))
                .reduce(Math::max));

    assertThat(maxHolders).isBetween(1, options.permits());
  }

  private String commandStatistics() {
    return server.commandAsString("INFO", "commandstats");
  }

  private void awaitNoKeys() {
    await().atMost(LIMIT).until(() -> server.commandAsLong("DBSIZE") == 0);
  }

  @ParameterizedTest
  @CsvSource({"1, false", "1, true", "2, false"})
  void contendedLockIsGrantedToParkedAttempts(int permits, boolean fenced) {
    LockOptions options = FAIR.permits(permits).fenced(fenced);

    contend(() -> store(server.uri()).build(), options, () -> parkedGrants.get() >= 50);

    assertThat(commandStatistics()).contains("cmdstat_lpush");
    server.command("DEL", KEY + ":fence");
    awaitNoKeys();
  }

  @Test
  void attemptsAreParkedOnACluster() {
    RedisCluster cluster = lockers.closing(RedisCluster.start());

    contend(
        () -> RedisLockStore.create(lockers.client(cluster)), FAIR, () -> parkedGrants.get() >= 50);

    assertThat(cluster.masters())
        .anyMatch(node -> node.server().commandAsString("INFO", "commandstats").contains("lpush"));
  }

  @Test
  void parkingCanBeTurnedOff() {
    contend(() -> store(server.uri()).parkAttempts(false).build(), FAIR, () -> served.get() >= 100);

    assertThat(commandStatistics()).doesNotContain("blpop", "lpush");
  }

  @Test
  void defaultLocksAndShortTtlsDoNotPark() {
    contend(() -> store(server.uri()).build(), PLAIN, () -> served.get() >= 100);
    LockOptions brief = LockOptions.of(Duration.ofMillis(1_900)).waitAtMost(LIMIT).fair(true);
    contend(() -> store(server.uri()).build(), brief, () -> served.get() >= 200);

    assertThat(commandStatistics()).doesNotContain("blpop", "lpush");
  }

  @ParameterizedTest
  @ValueSource(strings = {"-ERR unknown subcommand", "+OK"})
  void nothingIsParkedBehindAProxyThatDoesNotPassOnTracking(String replyToTracking) {
    CommandProxy.Rule rule =
        command -> Optional.of(replyToTracking).filter(any -> command.contains("TRACKING"));
    CommandProxy proxy = lockers.closing(CommandProxy.before(server, () -> rule));

    contend(
        () -> store(proxy.uri()).build(),
        FAIR.retry(Retry.fixedDelay(Long.MAX_VALUE, Duration.ofMillis(5))),
        () -> served.get() >= 100);

    assertThat(parkings).hasPositiveValue();
    assertThat(commandStatistics()).doesNotContain("blpop", "lpush");
  }

  @Test
  void uncontendedReleaseSendsNoSignal() {
    get(lockers.on(server.uri()).withLock(KEY, FAIR, Mono.just(1)).repeat(9).last());

    assertThat(commandStatistics()).contains("cmdstat_evalsha").doesNotContain("lpush");
  }

  @ParameterizedTest
  @ValueSource(strings = {"", " +blpop", " +lpush", " +blpop +lpush"})
  void aclUserWithoutParkingPermissionsKeepsWorking(String added) {
    DocumentedUser user = new DocumentedUser(PreviousVersion.user("fair").line() + added);
    user.createOn(server);

    // This user is not notified, so it polls.
    contend(
        () -> RedisLockStore.create(lockers.client(), user.at(server.uri())),
        FAIR.retry(Retry.fixedDelay(Long.MAX_VALUE, Duration.ofMillis(5))),
        () -> served.get() >= 100);

    awaitNoKeys();
  }

  @Test
  void documentedOptionalPermissionsSuffice() {
    DocumentedUser user = new DocumentedUser(DocumentedUser.named("app").line() + " +blpop +lpush");
    user.createOn(server);

    contend(
        () -> RedisLockStore.create(lockers.client(), user.at(server.uri())),
        FAIR,
        () -> parkedGrants.get() >= 50);

    assertThat(String.valueOf(server.command("ACL", "LOG"))).doesNotContain("blpop", "lpush");
  }

  @Test
  void rejectedPopIsNotRepeatedForEveryWait() {
    AtomicInteger pops = new AtomicInteger();
    AtomicInteger signals = new AtomicInteger();
    CommandProxy.Rule rule =
        command -> {
          if (command.get(0).equals("BLPOP")) {
            pops.incrementAndGet();
            return Optional.of("-ERR unsupported command");
          }
          signals.addAndGet(command.contains(KEY + KeyNames.SIGNAL) ? 1 : 0);
          return Optional.empty();
        };
    CommandProxy proxy = lockers.closing(CommandProxy.before(server, () -> rule));

    contend(() -> store(proxy.uri()).build(), FAIR, () -> pops.get() > 0 && served.get() >= 200);

    assertThat(pops.get()).as("one for each store").isBetween(1, 4);
    assertThat(signals).hasValue(0);
    // A grant that overtakes the rejection still ends the wait of that one attempt.
    assertThat(commandStatistics()).doesNotContainPattern("lpush:calls=([5-9]|\\d\\d)");
  }

  @Test
  void parkedAttemptTakesEffectOnlyWhileItsTokenIsQueued() {
    LockType type = LockType.FAIR;
    LockStore store = notifiedStore(server.uri());

    assertThat(get(park(type.of(store), 1))).isInstanceOf(Grant.Busy.class);
    assertThat(server.commandAsLong("DBSIZE")).isZero();

    server.command("SET", KEY, "another client", "PX", "60000");
    assertThat(type.enqueue(store, KEYS, 1)).isInstanceOf(Grant.Busy.class);
    server.command("DEL", KEY);

    assertThat(get(park(type.of(store), 1))).isInstanceOf(Grant.Granted.class);
    assertThat(server.commandAsLong("EXISTS", KEY + ":queue")).isZero();
  }

  @Test
  void releaseSignalsNextPermitWaiterNotFirstToPark() {
    LockStore store = notifiedStore(server.uri());
    LockStore permits = LockType.PERMIT.of(store);
    List<String> waiters = List.of("b".repeat(22), "a".repeat(22));
    // Makes the store signal this key.
    assertThat(get(park(permits, 9))).isInstanceOf(Grant.Busy.class);
    LockType.PERMIT.acquire(store, KEYS, LockType.token(0));
    LockType.PERMIT.acquire(store, KEYS, LockType.token(1));
    for (int i = 0; i < waiters.size(); i++) {
      get(
          permits.acquire(
              new AcquireRequest(KEYS, waiters.get(i), "", TTL, false).withTurn(LockType.turn(i))));
    }
    String firstList = KEY + ":queue:monolock:signal:" + 'b' % 16;
    String secondList = KEY + ":queue:monolock:signal:" + 'a' % 16;
    var first = popFrom(firstList, 1);
    var second = popFrom(secondList, 2);

    get(permits.release(new ReleaseRequest(KEYS, LockType.token(0), Duration.ZERO)));
    assertThat(first).succeedsWithin(LIMIT);
    assertThat(server.commandAsString("INFO", "clients")).contains("blocked_clients:1");

    get(permits.release(new ReleaseRequest(KEYS, LockType.token(1), Duration.ZERO)));
    assertThat(second).succeedsWithin(LIMIT);
    assertThat(commandStatistics()).contains("cmdstat_lpush:calls=2,");
  }

  private CompletableFuture<?> popFrom(String list, int blockedClients) {
    var redis = lockers.closing(lockers.client().connect(RedisURI.create(server.uri())));
    CompletableFuture<?> signal = redis.async().blpop(0, list).toCompletableFuture();
    await()
        .atMost(LIMIT)
        .pollInterval(Duration.ofMillis(5))
        .until(
            () ->
                server
                    .commandAsString("INFO", "clients")
                    .contains("blocked_clients:" + blockedClients));
    return signal;
  }

  /** A store parks only once Redis has notified it of a change. */
  private LockStore notifiedStore(String uri) {
    LockStore store = lockers.store(store(uri).build());
    LockKeys other = LockKeys.of("lock:other");
    server.command("SET", "lock:other", "another client");
    Mono<Grant> trackedAttempt =
        Mono.defer(
            () -> store.acquire(new AcquireRequest(other, LockType.token(0), "", TTL, false)));
    get(
        store
            .wakeUps(other, null)
            .concatMap(any -> trackedAttempt)
            .publishOn(Schedulers.boundedElastic())
            .doOnNext(any -> server.command("DEL", "lock:other"))
            .filter(Grant.Granted.class::isInstance)
            .next());
    return store;
  }

  /** The store declines until it has opened a connection. */
  private static Mono<Grant> park(LockStore view, int waiter) {
    return view.park(new AcquireRequest(KEYS, LockType.token(waiter), "", TTL, false))
        .repeatWhenEmpty(declined -> declined.delayElements(Duration.ofMillis(5)));
  }

  private static void keepParked(LockStore store, RedisServer on) {
    assertThat(LockType.FAIR.enqueue(store, KEYS, 1)).isInstanceOf(Grant.Busy.class);
    var unused = park(LockType.FAIR.of(store), 1).repeat().onErrorComplete().subscribe();
    await()
        .atMost(LIMIT)
        .pollInterval(Duration.ofMillis(5))
        .until(() -> on.commandAsString("INFO", "clients").contains("blocked_clients:1"));
  }

  @Test
  void attemptOfADisconnectedProcessDoesNotRun() {
    FaultProxy proxy = lockers.closing(FaultProxy.before(server));
    server.command("SET", KEY, "another client", "PX", "60000");
    keepParked(notifiedStore(proxy.uri()), server);

    proxy.refuse();
    proxy.cut();
    await()
        .atMost(LIMIT)
        .until(() -> server.commandAsString("INFO", "clients").contains("blocked_clients:0"));
    server.command("DEL", KEY);
    server.command("LPUSH", KEY + ":queue:monolock:signal", "1");

    assertThat(server.commandAsLong("EXISTS", KEY)).isZero();
  }

  @Test
  void parkingResumesAfterAFailover() {
    ReplicaPair pair = lockers.closing(ReplicaPair.start());
    List<RedisURI> uris =
        Stream.of(pair.primary(), pair.replica()).map(node -> RedisURI.create(node.uri())).toList();
    CompletableFuture<Integer> grantsBefore =
        CompletableFuture.supplyAsync(
            () -> {
              await().atMost(LIMIT).until(() -> parkedGrants.get() >= 20);
              pair.failOver();
              return parkedGrants.get();
            });

    contend(
        () -> RedisLockStore.create(lockers.client(), uris),
        FAIR,
        () -> grantsBefore.isDone() && parkedGrants.get() >= grantsBefore.join() + 20);
  }

  @Test
  void idleConnectionsAreClosed() {
    contend(() -> store(server.uri()).build(), FAIR, () -> parkedGrants.get() >= 20);
    long busy = connections();

    await().atMost(LIMIT).until(() -> connections() < busy && connections() <= 4 * 2 + 1);
  }

  @Test
  void silentConnectionIsClosed() {
    FaultProxy proxy = lockers.closing(FaultProxy.before(server));
    LockStore fair = LockType.FAIR.of(notifiedStore(proxy.uri()));
    assertThat(get(park(fair, 1))).isInstanceOf(Grant.Busy.class);

    proxy.blackHole(true);

    assertThatThrownBy(() -> get(park(fair, 1))).isInstanceOf(StoreFailure.class);
  }

  private long connections() {
    return server.commandAsString("CLIENT", "LIST").lines().count();
  }

  /** A waiter whose parked attempt is stuck in the network until the test lets it through. */
  private final class StuckWaiter implements AutoCloseable {

    private final CompletableFuture<Void> unblocked = new CompletableFuture<>();
    private final AtomicBoolean isStuck = new AtomicBoolean();
    final ReactiveLocker locker;
    CompletableFuture<Lock> result = new CompletableFuture<>();

    StuckWaiter() {
      CommandProxy proxy = lockers.closing(CommandProxy.before(server, () -> this::stall));
      locker = lockers.over(store(proxy.uri()).build(), LIMIT.multipliedBy(2));
      server.command("SET", KEY, "another client", "PX", "600000");
      // The first waiter only makes the store open a connection.
      await()
          .atMost(LIMIT)
          .until(
              () -> {
                if (!isStuck.get()) {
                  result.cancel(false);
                  result = locker.acquire(KEY, FAIR).toFuture();
                }
                return isStuck.get();
              });
    }

    private Optional<String> stall(List<String> command) {
      if (command.get(0).equals("BLPOP")) {
        isStuck.set(true);
        unblocked.join();
      }
      return Optional.empty();
    }

    @Override
    public void close() {
      unblocked.complete(null);
    }

    void letThrough() {
      close();
      await().atMost(LIMIT).until(() -> commandStatistics().contains("blpop"));
    }
  }

  @Test
  void stuckParkedAttemptDelaysNeitherTheGrantNorTheRelease() {
    try (StuckWaiter waiter = new StuckWaiter()) {
      server.command("DEL", KEY);

      assertThat(waiter.result).succeedsWithin(LIMIT);
      assertThat(get(waiter.result.join().release())).isTrue();
      assertThat(server.commandAsLong("EXISTS", KEY)).isZero();

      waiter.letThrough();
      get(waiter.locker.close());
      assertThat(server.commandAsLong("EXISTS", KEY, KEY + ":queue")).isZero();
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void waiterThatIsCancelledOrClosedLeavesNothingBehind(boolean closes) {
    try (StuckWaiter waiter = new StuckWaiter()) {
      if (closes) {
        var unused = waiter.locker.close().subscribe();
      } else {
        waiter.result.cancel(false);
      }
      await().atMost(LIMIT).until(() -> server.commandAsLong("EXISTS", KEY + ":queue") == 0);
      server.command("DEL", KEY);

      waiter.letThrough();
      get(waiter.locker.close());

      assertThat(server.commandAsLong("EXISTS", KEY, KEY + ":queue")).isZero();
    }
  }
}
