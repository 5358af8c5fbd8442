// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.Grant.Busy;
import io.monolock.store.Grant.Granted;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.store.Turn;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import reactor.core.Disposable;

/** How the wait queue of a key is stored in Redis, and how it reacts to clock changes. */
@ExtendWith(RedisExtension.class)
class QueueEntriesTest extends RedisStoreTestBase {

  private static final String CAROL = "Carol_Carol_Carol_Caro";
  private static final String QUEUE = "lock:a:queue";
  private static final long HOUR = Duration.ofHours(1).toMillis();

  /** A wait that began before 1970. Its arrival time is zero, however late the attempt runs. */
  private static final Duration SINCE_EPOCH = Duration.ofDays(200 * 365);

  private RedisServer server;
  private RedisLockStore store;
  private LockStore fair;
  private LockStore shared;

  @BeforeEach
  void createStore(RedisServer sharedServer) {
    server = sharedServer;
    store = storeOn(sharedServer);
    fair = store.in(new Mode(1, true));
    shared = store.in(new Mode(Mode.UNLIMITED, false));
  }

  private Grant attempt(String token, Duration waited, boolean hasPlace) {
    return result(
        fair.acquire(
            new AcquireRequest(A, token, "", LONG, false).withTurn(new Turn(waited, hasPlace))));
  }

  private Grant attempt(String token, int seconds) {
    return attempt(token, Duration.ofSeconds(seconds), true);
  }

  private long now() {
    List<?> time = (List<?>) server.command("TIME");
    return Long.parseLong(String.valueOf(time.get(0))) * 1_000
        + Long.parseLong(String.valueOf(time.get(1))) / 1_000;
  }

  private void writeEntry(String token, long since, long end) {
    server.command("HSET", QUEUE, token, "%016d %013d x".formatted(since * 1_000, end));
  }

  private String entry(String token) {
    return server.commandAsString("HGET", QUEUE, token);
  }

  private long arrival(String token) {
    return Long.parseLong(entry(token).split(" ", -1)[0]) / 1_000;
  }

  private long expiry(String token) {
    return Long.parseLong(entry(token).split(" ", -1)[1]);
  }

  @Test
  void entryStoresArrivalTimeAndExpiresWithinSeconds() {
    acquire(store, A, ALICE);
    long before = now();
    attempt(BOB, 60);
    long queueTtl = server.commandAsLong("PTTL", QUEUE);
    long after = now();

    assertThat(arrival(BOB) + 60_000).isBetween(before, after);
    assertThat(expiry(BOB) - 3_000).isBetween(before, after);
    assertThat(entry(BOB)).endsWith(" x");
    assertThat(queueTtl).isBetween(6_000 - (after - before), 6_000L);
    result(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO)));
    attempt(BOB, 60);
    assertThat(server.commandAsLong("EXISTS", QUEUE)).isZero();
  }

  @Test
  void entryIsRenewedOnlyAfterHalfOfItsTtl() {
    acquire(store, A, ALICE);
    long inFirstHalf = now() + 2_500;
    writeEntry(BOB, 0, inFirstHalf);
    attempt(BOB, SINCE_EPOCH, true);
    // If the attempt was delayed into the second half, the renewal adds more than half of the TTL.
    assertThat(expiry(BOB) - inFirstHalf).matches(added -> added == 0 || added > 1_500);

    long inSecondHalf = now() + 1_400;
    writeEntry(BOB, 0, inSecondHalf);
    attempt(BOB, SINCE_EPOCH, true);
    assertThat(expiry(BOB) - inSecondHalf).isGreaterThan(1_500);
  }

  @Test
  void expiredEntryIsSkippedAndRemoved() {
    writeEntry(BOB, now() - 60_000, now() - 1_000);
    assertThat(attempt(CAROL, 1)).isInstanceOf(Granted.class);
    assertThat(server.commandAsLong("EXISTS", QUEUE)).isZero();
  }

  @Test
  void entryFromBeforeBackwardClockJumpBlocksNoWaiter() {
    writeEntry(BOB, now() + HOUR, now() + HOUR);
    assertThat(attempt(CAROL, 1)).isInstanceOf(Granted.class);
    result(store.release(new ReleaseRequest(A, CAROL, Duration.ZERO)));

    writeEntry(BOB, now() - 60_000, now() + HOUR);
    assertThat(attempt(CAROL, 1)).isInstanceOf(Granted.class);
  }

  @Test
  void waiterWithExpiredEntryGetsNewEntry() {
    acquire(store, A, ALICE);
    long before = now();
    writeEntry(BOB, before - HOUR, before - HOUR);
    attempt(BOB, 60);
    assertThat(arrival(BOB) + 60_000).isBetween(before, now());
  }

  @Test
  void tokenBreaksTieBetweenEqualArrivalTimes() {
    acquire(store, A, ALICE);
    writeEntry(BOB, 0, now() + 9_000);
    writeEntry(CAROL, 0, now() + 9_000);
    assertThat(((Busy) attempt(BOB, SINCE_EPOCH, true)).ahead()).isZero();
    assertThat(((Busy) attempt(CAROL, SINCE_EPOCH, true)).ahead()).isOne();
  }

  @Test
  void outOfMemoryRejectsNewEntriesButAllowsTransfer() {
    acquire(store, A, ALICE);
    server.command("CONFIG", "SET", "maxmemory", "1");
    try {
      assertThat(
              failure(
                      fair.acquire(
                          new AcquireRequest(A, BOB, "", LONG, false)
                              .withTurn(new Turn(LONG, false))))
                  .reason())
          .isEqualTo(Reason.SERVER_STATE);
      assertThat(server.commandAsLong("EXISTS", QUEUE)).isZero();
      Turn next = new Turn(LONG, true);
      assertThat(
              result(
                      fair.transfer(
                          ALICE, new AcquireRequest(A, BOB, "", LONG, false).withTurn(next)))
                  .released())
          .isTrue();
    } finally {
      server.command("CONFIG", "SET", "maxmemory", "0");
    }
    assertThat(result(fair.remaining(A, BOB))).isPositive();
  }

  @Test
  void uncontendedFairLockRunsOneExtraCommand() {
    result(fair.acquire(new AcquireRequest(A, ALICE, "", LONG, false)));
    result(fair.release(new ReleaseRequest(A, ALICE, Duration.ZERO)));
    server.command("CONFIG", "RESETSTAT");
    result(fair.acquire(new AcquireRequest(A, ALICE, "", LONG, false)));
    List<String> calls =
        server
            .commandAsString("INFO", "commandstats")
            .lines()
            .filter(line -> line.matches("cmdstat_.*") && !line.matches("cmdstat_(config|info).*"))
            .map(line -> line.replaceAll("cmdstat_([^:]+):calls=(\\d+),.*", "$1 $2"))
            .sorted()
            .toList();
    assertThat(calls).containsExactly("evalsha 1", "hgetall 1", "set 1");
  }

  @Test
  void leavingWaiterWakesItsSuccessor() {
    result(shared.acquire(new AcquireRequest(A, ALICE, "", LONG, false)));
    RedisLockStore other = storeOn(server);
    AtomicInteger woken = new AtomicInteger();
    Disposable waiter = other.wakeUps(A, null).subscribe(any -> woken.incrementAndGet());
    await().until(() -> woken.get() > 0); // the connection is now tracked
    attempt(BOB, 60);
    LockStore waiting = other.in(new Mode(Mode.UNLIMITED, false));
    Turn turn = new Turn(Duration.ofSeconds(1), false);
    assertThat(
            result(waiting.acquire(new AcquireRequest(A, CAROL, "", LONG, false).withTurn(turn))))
        .isInstanceOf(Busy.class);
    int before = woken.get();

    fair.leave(A, BOB).block(TIMEOUT);

    await().until(() -> woken.get() > before);
    assertThat(
            result(waiting.acquire(new AcquireRequest(A, CAROL, "", LONG, false).withTurn(turn))))
        .isInstanceOf(Granted.class);
    waiter.dispose();
  }

  @Test
  void applicationDataAtQueueKeyIsLeftAloneWhenKeyIsFree() {
    server.command("HSET", QUEUE, "42", "0");

    assertThat(failure(shared.acquire(new AcquireRequest(A, ALICE, "", LONG, false))).reason())
        .isEqualTo(Reason.MISUSE);
    assertThat(failure(fair.acquire(new AcquireRequest(A, ALICE, "", LONG, false))).reason())
        .isEqualTo(Reason.MISUSE);

    assertThat(entry("42")).isEqualTo("0");
    assertThat(server.commandAsLong("PTTL", QUEUE)).isEqualTo(-1);
    assertThat(server.commandAsLong("DBSIZE")).isOne();
  }

  @Test
  void applicationDataAtQueueKeyIsLeftAloneWhenKeyIsBusy() {
    acquire(store, A, ALICE);
    server.command("HSET", QUEUE, "42", "0");

    Turn turn = new Turn(Duration.ZERO, false);
    assertThat(
            failure(fair.acquire(new AcquireRequest(A, BOB, "", LONG, false).withTurn(turn)))
                .reason())
        .isEqualTo(Reason.MISUSE);

    assertThat(server.command("HGETALL", QUEUE)).hasToString("[42, 0]");
    assertThat(server.commandAsLong("PTTL", QUEUE)).isEqualTo(-1);
  }

  @Test
  void entryCreatedByADelayedAttemptMovesToTheTrueArrivalTime() {
    acquire(store, A, ALICE);
    writeEntry(BOB, now() - 59_100, now() + 3_000);

    attempt(BOB, 60);

    assertThat(arrival(BOB)).isLessThanOrEqualTo(now() - 59_990);
  }

  @Test
  void attemptThatIsLessThanASecondLateKeepsTheArrivalTime() {
    acquire(store, A, ALICE);
    long arrived = now() - 60_100;
    writeEntry(BOB, arrived, now() + 9_000);

    attempt(BOB, 60);

    // A pause of the machine can make the attempt later than that.
    assertThat(arrival(BOB) - arrived).matches(moved -> moved == 0 || moved >= 1_000);
  }
}
