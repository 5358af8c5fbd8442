// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant.Busy;
import io.monolock.store.Grant.Granted;
import io.monolock.store.Holder;
import io.monolock.store.LockKeys;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.store.Transfer;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What other clients see in Redis, and how the store treats what they write. */
@ExtendWith(RedisExtension.class)
class WireFormatTest extends RedisStoreTestBase {

  /**
   * The release script of redislock for Go and similar clients: deletes the key only if its value
   * starts with the token.
   */
  private static final String FOREIGN_RELEASE_SCRIPT =
      "if string.sub(redis.call('get', KEYS[1]), 1, #ARGV[1]) == ARGV[1] then"
          + " return redis.call('del', KEYS[1]) else return 0 end";

  private RedisServer server;
  private RedisLockStore store;

  @BeforeEach
  void createStore(RedisServer sharedServer) {
    server = sharedServer;
    store = storeOn(sharedServer);
  }

  private void assertForeign(String key, Duration remaining) {
    assertThat(((Busy) acquire(store, A, ALICE)).remaining().orElseThrow())
        .isBetween(remaining.minusSeconds(20), remaining);
    assertThat(acquire(store, AB, ALICE)).isInstanceOf(Busy.class);
    assertThat(result(store.extend(new ExtendRequest(A, ALICE, LONG)))).isFalse();
    assertThat(result(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO)))).isFalse();
    assertThat(result(store.remaining(A, ALICE))).isZero();
    assertThat(server.commandAsLong("EXISTS", key, "lock:b")).isOne();
  }

  @Test
  void valueIsOwnerTokenFollowedByMetadata() {
    result(store.acquire(new AcquireRequest(AB, ALICE, "", LONG, false)));
    assertThat(server.commandAsString("GET", "lock:a")).isEqualTo(ALICE);
    result(store.acquire(new AcquireRequest(AB, ALICE, "of node 7", LONG, false)));
    assertThat(server.commandAsString("GET", "lock:a")).isEqualTo(ALICE + "of node 7");
    assertThat(server.commandAsString("GET", "lock:b")).isEqualTo(ALICE + "of node 7");
    assertThat(server.commandAsLong("PTTL", "lock:b")).isBetween(40_000L, 60_000L);
    assertThat(server.commandAsLong("DBSIZE")).isEqualTo(2);
  }

  @Test
  void otherClientsCanReleaseWithTheirOwnScript() {
    result(store.acquire(new AcquireRequest(A, ALICE, "of node 7", LONG, false)));
    assertThat(server.commandAsLong("EVAL", FOREIGN_RELEASE_SCRIPT, "1", "lock:a", BOB)).isZero();
    assertThat(server.commandAsLong("EVAL", FOREIGN_RELEASE_SCRIPT, "1", "lock:a", ALICE)).isOne();
    assertThat(result(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO)))).isFalse();
  }

  @Test
  void otherClientsCannotAcquireHeldKey() {
    acquire(store, A, ALICE);
    assertThat(server.command("SET", "lock:a", BOB, "NX", "PX", "1000")).isNull();
  }

  @Test
  void lockWrittenByRedislockIsRespected() {
    server.command("SET", "lock:a", BOB + "{\"node\":7}", "NX", "PX", "30000");
    assertForeign("lock:a", Duration.ofSeconds(30));
    assertThat(result(store.inspect("lock:a")).metadata()).contains("{\"node\":7}");
  }

  /**
   * Token formats of redis-py and node-redlock: UUIDs, a UUID with a thread ID, SHA-1 and 32 bytes
   * in Base64.
   */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "0b9fd9b2dfd911f0a1e20242ac110002",
        "0B9FD9B2-DFD9-11F0-A1E2-0242AC110002",
        "0b9fd9b2-dfd9-11f0-a1e2-0242ac110002:17",
        "0123456789abcdef0123456789abcdef01234567",
        "mJ8kQ2vN5xR7tB1cD4fG6hL9pS3wZ0yAeUiOqXnVbMk="
      })
  void longerForeignTokenIsNotExposedAsMetadata(String token) {
    server.command("SET", "lock:a", token);
    assertThat(result(store.inspect("lock:a")))
        .isEqualTo(new Holder("lock:a", Optional.empty(), Optional.empty(), true));
    assertThat(result(store.forceRelease("lock:a"))).isTrue();
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "7", "host-7", "0b9fd9b2", "bm9kZSA3", "bm9kZTc=", "node 7"})
  void metadataIsReportedForAnyTokenOfStandardLength(String metadata) {
    for (String token : List.of(ALICE, "0123456789012345678942")) {
      server.command("SET", "lock:a", token + metadata, "PX", "30000");
      assertThat(result(store.inspect("lock:a")).metadata()).contains(metadata);
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"", "1", "0123456789abcdef0123456789abcdef01234567", "\u00fc\u2192\u0000"})
  void anyForeignStringIsTreatedAsBusy(String value) {
    server.command("SET", "lock:a", value, "NX", "PX", "30000");
    assertForeign("lock:a", Duration.ofSeconds(30));
  }

  @Test
  void keyWithoutTtlIsBusyIndefinitely() {
    server.command("SET", "lock:a", "data");
    assertThat(acquire(store, A, ALICE)).isEqualTo(new Busy(Optional.empty()));
    acquire(store, B, BOB);
    assertThat(acquire(store, AB, ALICE)).isEqualTo(new Busy(Optional.empty()));
    assertThat(result(store.inspect("lock:a")))
        .isEqualTo(new Holder("lock:a", Optional.empty(), Optional.empty()));
  }

  @Test
  void ownKeyWithoutTtlRegainsTtlOnExtendOrAcquire() {
    acquire(store, A, ALICE);
    server.command("PERSIST", "lock:a");
    assertThat(result(store.remaining(A, ALICE))).isZero();
    assertThat(result(store.extend(new ExtendRequest(A, ALICE, LONG)))).isTrue();
    assertThat(server.commandAsLong("PTTL", "lock:a")).isPositive();
    server.command("PERSIST", "lock:a");
    acquire(store, A, ALICE);
    assertThat(server.commandAsLong("PTTL", "lock:a")).isPositive();
  }

  @Test
  void fenceKeyStoresFencingTokenAndOwnerForOneDay() {
    Granted granted =
        (Granted) result(store.acquire(new AcquireRequest(AB, ALICE, "metadata", LONG, true)));
    long fencingToken = granted.fencingToken().orElseThrow();
    for (String key : new String[] {"lock:a:fence", "lock:b:fence"}) {
      assertThat(server.commandAsString("GET", key)).isEqualTo(fencingToken + " " + ALICE);
      assertThat(server.commandAsLong("TTL", key)).isBetween(86_300L, 86_400L);
    }
    assertThat(fencingToken / 1_000)
        .isBetween(System.currentTimeMillis() - 60_000, System.currentTimeMillis() + 60_000);
  }

  @Test
  void fencingTokenAheadOfClockIsIncrementedByOne() {
    long ahead = (1L << 52) - 10;
    server.command("SET", "lock:a:fence", ahead + " " + BOB);
    assertThat(result(store.acquire(new AcquireRequest(AB, ALICE, "", LONG, true))))
        .isEqualTo(new Granted(true, OptionalLong.of(ahead + 1)));
    assertThat(result(store.acquire(new AcquireRequest(AB, ALICE, "", LONG, true))))
        .isEqualTo(new Granted(false, OptionalLong.of(ahead + 1)));
    assertThat(
            result(
                store
                    .transfer(ALICE, new AcquireRequest(AB, BOB, "", LONG, true))
                    .flatMap(Transfer::grant)))
        .isEqualTo(new Granted(true, OptionalLong.of(ahead + 2)));
  }

  @Test
  void exhaustedFencingTokensFailAndChangeNothing() {
    server.command("SET", "lock:b:fence", ((1L << 52) - 1) + " " + BOB);
    assertThat(failure(store.acquire(new AcquireRequest(AB, ALICE, "", LONG, true))).reason())
        .isEqualTo(Reason.MISUSE);
    assertThat(server.commandAsLong("EXISTS", "lock:a", "lock:b", "lock:a:fence")).isZero();
    acquire(store, AB, ALICE);
    assertThat(failure(store.transfer(ALICE, new AcquireRequest(AB, BOB, "", LONG, true))).reason())
        .isEqualTo(Reason.MISUSE);
    assertThat(result(store.remaining(AB, ALICE))).isPositive();
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "data", "-5 x", "1.5 x", "12"})
  void foreignValueAtFenceKeyFailsAndChangesNothing(String value) {
    server.command("SET", "lock:b:fence", value);
    assertThat(failure(store.acquire(new AcquireRequest(AB, ALICE, "", LONG, true))))
        .hasMessageContaining("lock:b:fence")
        .satisfies(failure -> assertThat(failure.reason()).isEqualTo(Reason.MISUSE));
    assertThat(server.commandAsLong("EXISTS", "lock:a", "lock:b", "lock:a:fence")).isZero();
    acquire(store, AB, ALICE);
    assertThat(failure(store.transfer(ALICE, new AcquireRequest(AB, BOB, "", LONG, true))).reason())
        .isEqualTo(Reason.MISUSE);
    assertThat(failure(store.locks.memberOperations().raiseFence(AB, ALICE, 5)).reason())
        .isEqualTo(Reason.MISUSE);
    assertThat(server.commandAsLong("EXISTS", "lock:a:fence")).isZero();
  }

  @Test
  void keyOfWrongTypeIsMisuseAndNothingIsWritten() {
    server.command("RPUSH", "lock:b", "element");
    for (var call : exclusiveHolderCalls(store, B)) {
      assertThat(failure(call).reason()).isEqualTo(Reason.MISUSE);
    }
    assertThat(failure(store.acquire(new AcquireRequest(AB, ALICE, "", LONG, true))).isTransient())
        .isFalse();
    assertThat(server.commandAsLong("EXISTS", "lock:a", "lock:a:fence")).isZero();
    assertThat(server.commandAsLong("LLEN", "lock:b")).isOne();
    assertThat(result(store.inspect("lock:b")))
        .isEqualTo(new Holder("lock:b", Optional.empty(), Optional.empty()));
  }

  @Test
  void hugeForeignValueIsTruncated() {
    server.command("SET", "lock:a", ALICE + "x".repeat(1_000_000));
    assertThat(result(store.inspect("lock:a")).metadata().orElseThrow()).hasSize(64 * 1_024);
  }

  /** The composed and decomposed spellings of a character are different keys. */
  @Test
  void keysAreNotUnicodeNormalized() {
    acquire(store, LockKeys.of("\u00fc"), ALICE);
    assertThat(acquire(store, LockKeys.of("u\u0308"), BOB)).isInstanceOf(Granted.class);
    assertThat(server.commandAsLong("DBSIZE")).isEqualTo(2);
  }
}
