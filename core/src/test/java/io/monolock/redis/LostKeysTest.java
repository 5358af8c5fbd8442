// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.LockType.FAIR;
import static io.monolock.redis.LockType.PERMIT;
import static io.monolock.redis.LockType.PLAIN;
import static io.monolock.redis.LockType.READER;
import static io.monolock.redis.LockType.token;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.redis.command.KeyNames;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant.Busy;
import io.monolock.store.Grant.Granted;
import io.monolock.store.Holder;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Eviction of single keys, and holders that expire without a release. */
@ExtendWith(RedisExtension.class)
class LostKeysTest extends RedisStoreTestBase {

  private final RedisServer server;
  private final RedisLockStore store;

  LostKeysTest(RedisServer server) {
    this.server = server;
    this.store = storeOn(server);
  }

  static Stream<Object[]> auxiliaryKeys() {
    return Stream.of(LockType.values())
        .flatMap(
            type ->
                Stream.of(":shared", ":about", ":queue", ":fence", KeyNames.ticket(token(1)))
                    .map(suffix -> new Object[] {type, suffix}));
  }

  @ParameterizedTest
  @MethodSource("auxiliaryKeys")
  void lossOfAnAuxiliaryKeyAdmitsNoConflictingHolder(LockType type, String suffix) {
    result(type.of(store).acquire(new AcquireRequest(A, ALICE, "", LONG, type != PERMIT)));
    type.acquire(store, A, BOB);
    FAIR.enqueue(store, A, 1);

    server.command("DEL", "lock:a" + suffix);

    assertThat(READER.enqueue(store, A, 0) instanceof Granted).isEqualTo(type.permits > 1);
    READER.release(store, A, token(0));
    for (LockType other : List.of(PLAIN, FAIR, PERMIT)) {
      assertThat(other.enqueue(store, A, 0)).as("%s", other).isInstanceOf(Busy.class);
    }
    assertThat(result(type.of(store).extend(new ExtendRequest(A, ALICE, LONG))))
        .isEqualTo(type.permits == 1 || !suffix.equals(":shared"));
    assertThat((List<?>) server.command("KEYS", "*"))
        .allMatch(key -> server.commandAsLong("PTTL", key.toString()) != -1);
  }

  @ParameterizedTest
  @EnumSource(LockType.class)
  void lossOfTheLockKeyEndsTheLockPermanently(LockType type) {
    type.acquire(store, A, ALICE);
    server.command("DEL", "lock:a");

    assertThat(result(type.of(store).extend(new ExtendRequest(A, ALICE, LONG)))).isFalse();
    assertThat(type.acquire(store, A, BOB)).isInstanceOf(Granted.class);
    assertThat(type.release(store, A, ALICE)).isFalse();
    assertThat(type.release(store, A, BOB)).isTrue();
    assertThat(server.commandAsLong("DBSIZE")).isZero();
  }

  @Test
  void unknownHoldersBlockPermitsOnlyUntilTheyExpire() {
    PERMIT.acquire(store, A, ALICE);
    server.command("DEL", "lock:a:shared");
    assertThat(PERMIT.acquire(store, A, token(0))).isInstanceOf(Busy.class);
    result(
        READER.of(store).acquire(new AcquireRequest(A, BOB, "reader", Duration.ofHours(1), false)));
    LockStore tenPermits = store.in(new Mode(10, false));

    Busy busy = (Busy) result(tenPermits.acquire(new AcquireRequest(A, token(0), "", LONG, false)));

    assertThat(busy.remaining().orElseThrow()).isBetween(LONG.minus(TIMEOUT), LONG.plusSeconds(1));
    assertThat(result(store.holders("lock:a").map(Holder::metadata).collectList()))
        .containsExactly(Optional.of("reader"), Optional.empty());
    server.command("ZADD", "lock:a:shared", "XX", "1", "monolock:unknown-owner");
    assertThat(PERMIT.acquire(store, A, token(0))).isInstanceOf(Granted.class);
  }

  @ParameterizedTest
  @EnumSource(names = {"PLAIN", "FAIR", "READER"})
  void fencingTokensIncreaseAfterLossOfTheFenceKey(LockType type) {
    Granted first =
        (Granted) result(type.of(store).acquire(new AcquireRequest(A, ALICE, "", LONG, true)));
    type.release(store, A, ALICE);
    server.command("DEL", "lock:a:fence");

    Granted second =
        (Granted) result(type.of(store).acquire(new AcquireRequest(A, BOB, "", LONG, true)));

    assertThat(second.fencingToken().orElseThrow())
        .isGreaterThan(first.fencingToken().orElseThrow());
  }

  @ParameterizedTest
  @EnumSource(names = {"PERMIT", "READER"})
  void eachGrantPrunesABoundedNumberOfExpiredHolders(LockType type) {
    type.acquire(store, A, ALICE);
    server.command(
        "EVAL",
        "for i = 1, 200 do redis.call('ZADD', KEYS[1], i, i) redis.call('HSET', KEYS[2], i, '') end",
        "2",
        "lock:a:shared",
        "lock:a:about");

    for (int expired : new int[] {72, 0}) {
      assertThat(type.acquire(store, A, BOB)).isInstanceOf(Granted.class);
      assertThat(server.commandAsLong("ZCARD", "lock:a:shared")).isEqualTo(2 + expired);
      assertThat(server.commandAsLong("HLEN", "lock:a:about")).isEqualTo(2 + expired);
    }
  }
}
