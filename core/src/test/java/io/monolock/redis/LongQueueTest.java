// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.LockType.FAIR;
import static io.monolock.redis.LockType.PERMIT;
import static io.monolock.redis.LockType.PLAIN;
import static io.monolock.redis.LockType.READER;
import static io.monolock.redis.LockType.token;
import static io.monolock.redis.LockType.turn;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.redis.command.KeyNames;
import io.monolock.redis.connection.Commands;
import io.monolock.redis.connection.ReconnectingConnection;
import io.monolock.redis.connection.Topology;
import io.monolock.redis.waiting.QueueGate;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.Grant.Busy;
import io.monolock.store.Grant.Granted;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.Turn;
import io.monolock.test.CommandProxy;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntFunction;
import java.util.function.LongConsumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.test.scheduler.VirtualTimeScheduler;

/** The order and the cost of long queues, measured in commands and wake-ups. */
@ExtendWith(RedisExtension.class)
@Tag("thorough")
class LongQueueTest extends RedisStoreTestBase {

  private final RedisServer server;
  private final RedisLockStore store;
  private final VirtualTimeScheduler time = VirtualTimeScheduler.create();

  LongQueueTest(RedisServer server) {
    this.server = server;
    this.store = storeOn(server);
  }

  private static final String QUEUE = "lock:a:queue";
  private static final String OVERFLOW = "lock:a:queue:overflow";

  /** Delayed wake-ups of this store happen only when a test advances the time. */
  private RedisLockStore storeInVirtualTime() {
    RedisURI uri = RedisURI.create(server.uri());
    return closedAfterTest(new RedisLockStore(RedisLockStore.builder(client, uri), time));
  }

  private List<RedisLockStore> storesInVirtualTime(int count) {
    return Stream.generate(this::storeInVirtualTime).limit(count).toList();
  }

  private void fill(LockType type, int waiters) {
    acquire(store, A, ALICE);
    type.enqueue(store, A, 0);
    result(
        Flux.range(0, waiters)
            .flatMap(
                i ->
                    type.of(store)
                        .acquire(
                            new AcquireRequest(A, token(i), "", LONG, false).withTurn(turn(i))))
            .then());
  }

  /**
   * Repeats a scenario during which the machine was slow enough for entries to be renewed or
   * expire.
   */
  private void withinEntryTtl(Runnable scenario) {
    await()
        .atMost(Duration.ofMinutes(1))
        .pollInSameThread()
        .until(
            () -> {
              server.command("FLUSHALL");
              long start = System.nanoTime();
              try {
                scenario.run();
                return true;
              } catch (AssertionError e) {
                if (System.nanoTime() - start < TimeUnit.SECONDS.toNanos(1)) {
                  throw e;
                }
                return false;
              }
            });
  }

  @ParameterizedTest
  @EnumSource(names = {"FAIR", "PERMIT", "READER"})
  void workPerAttemptDoesNotDependOnTheLength(LockType type) {
    withinEntryTtl(
        () -> {
          fill(type, 300);
          long before = calls(server, ".*");

          assertThat(type.enqueue(store, A, 300)).isInstanceOf(Busy.class);

          assertThat(calls(server, ".*") - before).isLessThan(16);
          assertThat(server.commandAsLong("HLEN", QUEUE))
              .as("entries that an attempt reads")
              .isLessThanOrEqualTo(17);
          assertThat(result(store.list("lock:").single()).queued()).hasValue(301);
        });
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3})
  void randomAttemptsAreGrantedExactlyWhenTheirRankFits(int seed) {
    withinEntryTtl(
        () -> {
          Random random = new Random(seed);
          Map<Integer, LockType> queued = new TreeMap<>();
          List<LockType> types = List.of(FAIR, PERMIT, READER);
          acquire(store, A, ALICE);
          for (int i = 0; i < 70; i++) {
            int number = i + random.nextInt(20);
            queued.put(number, types.get(random.nextInt(4) == 0 ? random.nextInt(3) : seed % 3));
            queued.get(number).enqueue(store, A, number);
          }
          assertThat(server.commandAsLong("EXISTS", OVERFLOW)).isOne();
          PLAIN.release(store, A, ALICE);
          while (!queued.isEmpty()) {
            step(queued, random);
          }
          assertThat(server.command("KEYS", "*")).isEqualTo(List.of());
        });
  }

  /** One waiter leaves, or makes an attempt on the free key. */
  private void step(Map<Integer, LockType> queued, Random random) {
    int index = random.nextInt(random.nextInt(3) == 0 ? queued.size() : Math.min(2, queued.size()));
    int number = List.copyOf(queued.keySet()).get(index);
    LockType type = queued.get(number);
    if (random.nextInt(8) == 0) {
      result(queued.remove(number).of(store).leave(A, token(number)));
      return;
    }
    boolean isNext =
        queued.values().stream().limit(index).noneMatch(earlier -> type == FAIR || earlier == FAIR);
    long earlierPermits = queued.values().stream().limit(index).filter(PERMIT::equals).count();
    isNext &= type != PERMIT || earlierPermits < PERMIT.permits;
    assertThat(type.enqueue(store, A, number) instanceof Granted)
        .as("%d in %s", number, queued)
        .isEqualTo(isNext);
    if (isNext) {
      queued.remove(number).release(store, A, token(number));
    }
  }

  @Test
  void expiredOverflowEntriesAreSkipped() {
    fill(FAIR, 40);
    for (int i = 0; i < 39; i++) {
      server.command("HDEL", QUEUE, token(i));
      server.command("ZADD", OVERFLOW, "XX", "INCR", "-3000", "e:" + token(i));
    }
    PLAIN.release(store, A, ALICE);

    assertThat(FAIR.enqueue(store, A, 39)).isInstanceOf(Granted.class);
    assertThat(server.commandAsLong("EXISTS", QUEUE, OVERFLOW)).isZero();
  }

  @ParameterizedTest
  @ValueSource(strings = {QUEUE, OVERFLOW})
  void waitersRegainTheirPositionsAfterAnEviction(String evicted) {
    withinEntryTtl(
        () -> {
          fill(FAIR, 22);
          server.command("DEL", evicted);
          fill(FAIR, 22);
          PLAIN.release(store, A, ALICE);

          for (int i = 0; i < 21; i++) {
            assertThat(FAIR.enqueue(store, A, i + 1)).isInstanceOf(Busy.class);
            assertThat(FAIR.enqueue(store, A, i)).isInstanceOf(Granted.class);
            FAIR.release(store, A, token(i));
          }
        });
  }

  @ParameterizedTest
  @EnumSource(names = {"FAIR", "PERMIT"})
  void releaseWakesOnlyWaitersThatFitAndLeaveOnlyItsSuccessors(LockType type) {
    withinEntryTtl(
        () -> {
          // One store queues only two waiters for a full semaphore.
          List<RedisLockStore> waiting = storesInVirtualTime(type == FAIR ? 1 : 15);
          Set<Integer> woken = ConcurrentHashMap.newKeySet();
          Disposable waiters = subscribe(waiting, 30, woken);
          acquire(store, A, ALICE);
          // The first call of the script that tracks a ticket takes two round trips.
          waiting.forEach(LongQueueTest::receivePushes);
          IntStream.range(0, 30).forEach(i -> type.enqueue(waiting.get(i % waiting.size()), A, i));
          woken.clear();

          PLAIN.release(store, A, ALICE);
          waiting.forEach(LongQueueTest::receivePushes);
          assertThat(woken).isEqualTo(type == FAIR ? Set.of(0) : Set.of(0, 1));

          assertThat(type.enqueue(waiting.get(0), A, 0)).isInstanceOf(Granted.class);
          result(type.of(store).leave(A, token(5)));
          waiting.forEach(LongQueueTest::receivePushes);
          assertThat(woken)
              .isEqualTo(
                  type == FAIR ? Set.of(0, 1, 6, QueueGate.MAX_AHEAD) : Set.of(0, 1, 2, 6, 7));
          waiters.dispose();
        });
  }

  @ParameterizedTest
  @CsvSource({"2, 1", "4, 1", "4, 3", "18, 3"})
  void permitWaiterIsWokenAlthoughEarlierOnesAreStuck(int permits, int stuck) {
    withinEntryTtl(
        () -> {
          RedisLockStore waiting = storeInVirtualTime();
          LockStore semaphore = store.in(new Mode(permits, true));
          LockStore lastWaiterSemaphore = waiting.in(new Mode(permits, true));
          int last = permits + stuck - 1;
          AtomicInteger wakeUps = new AtomicInteger();
          Disposable waiter = subscribe(waiting, last, wakeUps);
          acquire(store, A, ALICE);
          IntFunction<Grant> attempt =
              i -> attemptsOn(i == last ? lastWaiterSemaphore : semaphore).apply(i);
          assertThat(IntStream.rangeClosed(0, last).mapToObj(attempt))
              .hasOnlyElementsOfType(Busy.class);
          // The first call of the script that tracks a ticket takes two round trips.
          receivePushes(waiting);
          receivePushes(waiting);
          wakeUps.set(0);

          PLAIN.release(store, A, ALICE);
          for (int i = stuck; i < last; i++) {
            assertThat(attempt.apply(i)).isInstanceOf(Granted.class);
            result(semaphore.release(new ReleaseRequest(A, token(i), Duration.ZERO)));
          }
          receivePushes(waiting);

          assertThat(wakeUps).hasPositiveValue();
          assertThat(attempt.apply(last)).isInstanceOf(Granted.class);
          waiter.dispose();
        });
  }

  /**
   * All earlier waiters are stuck, except the holders and the waiters from {@code from} to {@code
   * to}.
   */
  @ParameterizedTest
  @CsvSource({
    "3,  3,  0, 1,  1,  true",
    "3,  3,  0, 1,  1,  false",
    "4,  5,  0, 2,  3,  true",
    "18, 20, 0, 4,  8,  true",
    "18, 20, 0, 16, 18, false",
    "19, 19, 1, 17, 17, false"
  })
  void permitWaiterIsWokenWhicheverEarlierOnesLeave(
      int permits, int last, int holders, int from, int to, boolean takePermit) {
    withinEntryTtl(
        () -> {
          RedisLockStore waiting = storeInVirtualTime();
          LockStore semaphore = store.in(new Mode(permits, true));
          LockStore lastWaiterSemaphore = waiting.in(new Mode(permits, true));
          AtomicInteger wakeUps = new AtomicInteger();
          Disposable waiter = subscribe(waiting, last, wakeUps);
          acquire(store, A, ALICE);
          IntFunction<Grant> attempt =
              i -> attemptsOn(i == last ? lastWaiterSemaphore : semaphore).apply(i);
          assertThat(IntStream.rangeClosed(0, last).mapToObj(attempt))
              .allMatch(Busy.class::isInstance);
          PLAIN.release(store, A, ALICE);
          assertThat(IntStream.range(0, holders).mapToObj(attempt))
              .allMatch(Granted.class::isInstance);
          receivePushes(waiting);
          assertThat(attempt.apply(last)).isInstanceOf(Busy.class);
          receivePushes(waiting);
          receivePushes(waiting);
          wakeUps.set(0);

          for (int i = from; i <= to; i++) {
            if (takePermit) {
              assertThat(attempt.apply(i)).isInstanceOf(Granted.class);
              result(semaphore.release(new ReleaseRequest(A, token(i), Duration.ZERO)));
            } else {
              result(semaphore.leave(A, token(i)));
            }
          }

          receivePushes(waiting);
          assertThat(wakeUps).hasValue(0);

          time.advanceTimeBy(Duration.ofMillis(100));

          assertThat(wakeUps).hasPositiveValue();
          assertThat(attempt.apply(last)).isInstanceOf(Granted.class);
          waiter.dispose();
        });
  }

  @Test
  void releaseWakesDistantPermitWaitersLaterAndAFullSemaphoreWakesNobody() {
    withinEntryTtl(
        () -> {
          List<RedisLockStore> waiting = storesInVirtualTime(4);
          Set<Integer> woken = ConcurrentHashMap.newKeySet();
          Disposable waiters = subscribe(waiting, 8, woken);
          PERMIT.acquire(store, A, ALICE);
          PERMIT.acquire(store, A, BOB);
          IntStream.range(0, 8).forEach(i -> PERMIT.enqueue(waiting.get(i % waiting.size()), A, i));
          waiting.forEach(LongQueueTest::receivePushes);
          waiting.forEach(LongQueueTest::receivePushes);
          woken.clear();

          time.advanceTimeBy(Duration.ofMillis(100));
          assertThat(woken).isEmpty();
          PERMIT.release(store, A, ALICE);
          waiting.forEach(LongQueueTest::receivePushes);
          assertThat(woken).containsExactlyInAnyOrder(0, 1, 2, 3);
          time.advanceTimeBy(Duration.ofMillis(100));
          assertThat(woken).containsExactlyInAnyOrder(0, 1, 2, 3, 4, 5);
          waiters.dispose();
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"holder", "entry", "overflow entry"})
  void permitWaiterReceivesFirstExpiryThatCouldAdmitIt(String expiring) {
    withinEntryTtl(
        () -> {
          LockStore semaphore = store.in(new Mode(20, true));
          IntFunction<Grant> attempt = attemptsOn(semaphore);
          acquire(store, A, ALICE);
          assertThat(IntStream.rangeClosed(0, 21).mapToObj(attempt))
              .allMatch(Busy.class::isInstance);
          PLAIN.release(store, A, ALICE);
          assertThat(Stream.of(0, 1).map(attempt::apply)).allMatch(Granted.class::isInstance);
          result(semaphore.leave(A, token(20)));
          LongConsumer expireAt =
              time -> {
                switch (expiring) {
                  case "holder" -> server.command("ZADD", "lock:a:shared", "" + time, token(0));
                  case "entry" -> server.command("HSET", QUEUE, token(5), "1 " + time + " p");
                  default ->
                      server.command("ZADD", OVERFLOW, "" + ((1L << 52) + time), "e:" + token(18));
                }
              };

          expireAt.accept(System.currentTimeMillis() + 1_200);
          assertThat(((Busy) attempt.apply(21)).remaining().orElseThrow())
              .isLessThanOrEqualTo(Duration.ofMillis(1_200));

          expireAt.accept(System.currentTimeMillis() - 1);
          assertThat(attempt.apply(21)).isInstanceOf(Granted.class);
        });
  }

  private static IntFunction<Grant> attemptsOn(LockStore semaphore) {
    return i ->
        result(
            semaphore.acquire(new AcquireRequest(A, token(i), "", LONG, false).withTurn(turn(i))));
  }

  private static Disposable subscribe(RedisLockStore store, int waiter, AtomicInteger wakeUps) {
    Disposable subscription =
        store.wakeUps(A, token(waiter)).subscribe(keys -> wakeUps.incrementAndGet());
    await().until(() -> wakeUps.get() > 0);
    return subscription;
  }

  /** Subscribes the first waiters, and returns once each has had its initial wake-up. */
  private static Disposable subscribe(
      List<RedisLockStore> stores, int waiters, Set<Integer> woken) {
    Disposable subscriptions =
        Flux.range(0, waiters)
            .flatMap(i -> stores.get(i % stores.size()).wakeUps(A, token(i)).map(keys -> i))
            .subscribe(woken::add);
    await().until(() -> woken.size() == waiters);
    return subscriptions;
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 20})
  void waiterIsWokenIfItsPredecessorMovesBackBeforeItsTicketIsTracked(int waiters) {
    CompletableFuture<Void> unblocked = new CompletableFuture<>();
    String ticket = "lock:a" + KeyNames.ticket(token(waiters - 1));
    CommandProxy.Rule stallsTracking =
        command -> {
          if (command.contains(ticket)) {
            unblocked.join();
          }
          return Optional.empty();
        };
    try (CommandProxy proxy = CommandProxy.before(server, () -> stallsTracking);
        RedisClient client = RedisClient.create()) {
      RedisLockStore waiting = RedisLockStore.create(client, RedisURI.create(proxy.uri()));
      AtomicInteger wakeUps = new AtomicInteger();
      subscribe(waiting, waiters, wakeUps);
      fill(FAIR, waiters);
      FAIR.enqueue(waiting, A, waiters);
      wakeUps.set(0);

      Turn later = new Turn(Duration.ZERO, false);
      result(
          FAIR.of(store)
              .acquire(new AcquireRequest(A, token(waiters - 1), "", LONG, false).withTurn(later)));
      unblocked.complete(null);
      // The first call of the script that tracks a ticket takes two round trips.
      receivePushes(waiting);
      receivePushes(waiting);

      assertThat(wakeUps).hasPositiveValue();
      result(waiting.close());
    } finally {
      unblocked.complete(null);
    }
  }

  /** A round trip on the tracked connection, whose reply follows all earlier pushes. */
  private static void receivePushes(RedisLockStore store) {
    result(
        Commands.ping(
            (ReconnectingConnection) store.topology.route("lock:a", Topology.Purpose.ATTEMPT)));
  }

  @ParameterizedTest
  @CsvSource({"false,false", "false,true", "true,false", "true,true"})
  void manyKeySetsOrTokensCostAFewScriptsEach(boolean ownTokens, boolean fair) {
    int callers = 100;
    ReactiveLocker locker = ReactiveLocker.builder(store).commandTimeout(TIMEOUT).build();
    LockOptions options = LockOptions.of(LONG).waitAtMost(LONG).permits(fair ? 1 : 5).fair(fair);
    acquire(store, A, ALICE);
    long before = calls(server, "evalsha");
    CompletableFuture<Long> served =
        Flux.range(0, callers)
            .flatMap(
                i ->
                    ownTokens
                        ? locker.withLock("lock:a", options.token(token(i)), Mono.just(i))
                        : locker.withLock(List.of("lock:a", "user:" + i), options, Mono.just(i)))
            .count()
            .toFuture();
    await().until(() -> server.commandAsLong("EXISTS", QUEUE) == 1);

    PLAIN.release(store, A, ALICE);

    assertThat(served).succeedsWithin(LONG).isEqualTo((long) callers);
    assertThat(calls(server, "evalsha") - before).isLessThan(20L * callers);
    result(locker.close());
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 5})
  void callerBehindManyKeySetsOfItsLockerMakesNoFirstAttempt(int permits) {
    ReactiveLocker locker = ReactiveLocker.builder(store).commandTimeout(TIMEOUT).build();
    LockOptions options = LockOptions.of(LONG).waitAtMost(LONG).permits(permits).fair(true);
    IntFunction<CompletableFuture<Integer>> call =
        i -> locker.withLock(List.of("lock:a", "user:" + i), options, Mono.just(i)).toFuture();
    acquire(store, A, ALICE);
    long before = calls(server, "evalsha");
    List<CompletableFuture<Integer>> first = IntStream.range(0, 40).mapToObj(call).toList();
    // This many calls take several rounds of retries, so all of these waiters have been refused.
    await().atMost(LONG).until(() -> calls(server, "evalsha") - before > 150);
    server.command("SET", "user:40:queue", "an attempt would fail on this");

    CompletableFuture<Integer> late = call.apply(40);
    // A round trip on the connection that a first attempt uses.
    acquire(store, B, BOB);
    server.command("DEL", "user:40:queue");
    PLAIN.release(store, A, ALICE);

    assertThat(late).succeedsWithin(LONG).isEqualTo(40);
    assertThat(first).allSatisfy(future -> assertThat(future).succeedsWithin(LONG));
    result(locker.close());
  }

  @ParameterizedTest
  @EnumSource(names = {"FAIR", "PERMIT"})
  void holderThatAddsAKeyDoesNotWaitBehindItsOwnWaiters(LockType type) {
    Disposable waiters = Flux.merge(store.wakeUps(A, null), store.wakeUps(AB, null)).subscribe();
    type.acquire(store, A, token(99));
    type.acquire(store, A, BOB);
    acquire(store, B, BOB);
    IntStream.range(0, 20).forEach(i -> type.enqueue(store, A, i));
    assertThat(type.acquire(store, AB, token(99))).isInstanceOf(Busy.class);
    assertThat(type.enqueue(store, AB, 99)).isInstanceOf(Busy.class);

    PLAIN.release(store, B, BOB);

    assertThat(type.enqueue(store, AB, 99)).isInstanceOf(Granted.class);
    waiters.dispose();
  }
}
