// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.LockType.token;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.Turn;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** How weights are stored, and that released versions count them. */
@ExtendWith(RedisExtension.class)
class WeightsOnRedisTest extends RedisStoreTestBase {

  private final RedisServer server;
  private final RedisLockStore store;

  WeightsOnRedisTest(RedisServer server) {
    this.server = server;
    this.store = storeOn(server);
  }

  private LockStore weighted(int weight, int limit) {
    return store.in(new Mode(limit, false)).weighted(weight);
  }

  private boolean isQueued(String token, int weight) {
    Turn turn = new Turn(Duration.ofSeconds(5), true);
    return result(
            weighted(weight, 100)
                .acquire(new AcquireRequest(A, token, "", LONG, false).withTurn(turn)))
        instanceof Grant.Busy;
  }

  private boolean format3Acquires(String token, int limit) {
    List<?> reply =
        (List<?>)
            server.command(
                "EVAL",
                PreviousVersion.script(3, "acquire_shared"),
                "5",
                "lock:a",
                "lock:a:shared",
                "lock:a:about",
                "lock:a:queue",
                "lock:a:queue:overflow",
                token,
                "",
                "" + LONG.toMillis(),
                "0",
                "0",
                "" + limit,
                "0",
                "0");
    return (Long) reply.get(0) > 0;
  }

  private void format3Releases(String token) {
    server.command(
        "EVAL",
        PreviousVersion.script(3, "release_shared"),
        "3",
        "lock:a",
        "lock:a:shared",
        "lock:a:about",
        token,
        "0");
  }

  private List<String> fields(String prefix) {
    return ((List<?>) server.command("HKEYS", "lock:a:queue"))
        .stream().map(Object::toString).filter(field -> field.startsWith(prefix)).toList();
  }

  @Test
  void releasedVersionsCountTheFullWeight() {
    result(weighted(2, 3).acquire(new AcquireRequest(A, ALICE, "", LONG, false)));

    assertThat(format3Acquires(BOB, 3)).isTrue();
    assertThat(format3Acquires(token(1), 3)).isFalse();
    assertThat(new PreviousVersion(server).acquire(LockType.PERMIT, token(1))).isFalse();
    format3Releases(BOB);
    assertThat(format3Acquires(token(1), 2)).isFalse();

    result(weighted(2, 3).release(new ReleaseRequest(A, ALICE, Duration.ZERO)));
    assertThat(server.commandAsLong("DBSIZE")).isZero();
  }

  @Test
  void overflowHasOneFieldForSimilarWeightsAndAnEmptyQueueHasNone() {
    result(weighted(100, 100).acquire(new AcquireRequest(A, ALICE, "", LONG, false)));
    List<Integer> waiters = IntStream.range(100, 116).boxed().toList();
    waiters.forEach(number -> isQueued(token(number), 50));
    List<Integer> weights = List.of(5, 8, 6, 9, 2, 3);
    weights.forEach(weight -> isQueued(token(weight), weight));

    assertThat(fields("heaviest:"))
        .containsExactlyInAnyOrder("heaviest:2", "heaviest:3", "heaviest:8", "heaviest:9");
    Stream.concat(waiters.stream(), weights.stream())
        .forEach(number -> result(weighted(2, 100).leave(A, token(number))));
    assertThat(server.commandAsLong("EXISTS", "lock:a:queue")).isZero();
  }

  @Test
  void releasedVersionAcquiresKeyWhoseWeightedLockWasDeleted() {
    result(weighted(3, 3).acquire(new AcquireRequest(A, ALICE, "", LONG, false)));
    server.command("DEL", "lock:a");

    assertThat(format3Acquires(BOB, 3)).isTrue();
  }

  @Test
  void weightFollowsATokenThatAReleasedVersionHasExtended() {
    result(weighted(3, 3).acquire(new AcquireRequest(A, ALICE, "", LONG.dividedBy(4), false)));
    new PreviousVersion(server).extend(LockType.PERMIT, ALICE);

    result(weighted(3, 3).extend(new ExtendRequest(A, ALICE, LONG.dividedBy(2))));

    Grant.Busy busy =
        (Grant.Busy)
            result(
                store.in(new Mode(3, false)).acquire(new AcquireRequest(A, BOB, "", LONG, false)));
    assertThat(busy.remaining().orElseThrow()).isGreaterThan(LONG.dividedBy(4));
  }

  @Test
  void largestWeightIsExtendedListedAndReleased() {
    LockStore heavy = weighted(10_000, 20_000);
    result(heavy.acquire(new AcquireRequest(A, ALICE, "first", LONG, false)));
    result(heavy.acquire(new AcquireRequest(A, BOB, "second", LONG, false)));
    result(heavy.extend(new ExtendRequest(A, ALICE, LONG.multipliedBy(2))));

    assertThat(result(store.holders("lock:a").collectList()))
        .extracting(holder -> holder.metadata().orElseThrow())
        .containsExactly("first", "second");
    assertThat(result(heavy.release(new ReleaseRequest(A, ALICE, Duration.ZERO)))).isTrue();
    assertThat(server.commandAsLong("ZCARD", "lock:a:shared")).isEqualTo(10_000);
    assertThat(server.commandAsLong("PTTL", "lock:a")).isLessThanOrEqualTo(LONG.toMillis());
  }

  @Test
  void permitsOfCrashedHolderAreRemovedByNextHolder() {
    LockStore heavy = weighted(1_000, 2_000);
    result(heavy.acquire(new AcquireRequest(A, ALICE, "", LONG, false)));
    result(heavy.acquire(new AcquireRequest(A, BOB, "", Duration.ofMillis(10), false)));

    await()
        .until(
            () ->
                result(heavy.acquire(new AcquireRequest(A, token(1), "", LONG, false)))
                    instanceof Grant.Granted);
    assertThat(server.commandAsLong("ZCARD", "lock:a:shared")).isEqualTo(2_000);
  }

  @Test
  void raisingAWeightFailsWithTheHeldWeightAndTheFix() {
    result(weighted(2, 5).acquire(new AcquireRequest(A, ALICE, "", LONG, false)));

    assertThat(failure(weighted(3, 5).acquire(new AcquireRequest(A, ALICE, "", LONG, false))))
        .hasMessageContaining("release its permits before asking for more")
        .hasMessageContaining("holds 2 of the permits");
  }
}
