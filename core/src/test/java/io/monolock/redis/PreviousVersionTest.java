// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.LockType.PERMIT;
import static io.monolock.redis.LockType.PLAIN;
import static io.monolock.redis.LockType.token;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant.Granted;
import io.monolock.store.LockStore;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Pins the data layout, and runs this version beside the scripts of data format 2. */
@ExtendWith(RedisExtension.class)
class PreviousVersionTest extends RedisStoreTestBase {

  private final RedisServer server;
  private final RedisLockStore store;

  PreviousVersionTest(RedisServer server) {
    this.server = server;
    this.store = storeOn(server);
  }

  private PreviousVersion old() {
    return new PreviousVersion(server);
  }

  /** Describes all keys but tickets, with TTLs in minutes and timestamps replaced by their unit. */
  private List<String> layout() {
    return ((List<?>) server.command("KEYS", "*"))
        .stream()
            .map(Object::toString)
            .filter(key -> !key.contains(":queue:"))
            .sorted()
            .map(
                key ->
                    key
                        + " "
                        + content(key)
                        + " "
                        + (server.commandAsLong("PTTL", key) + 59_000) / 60_000)
            .map(
                line ->
                    line.replaceAll("\\b\\d{16}\\b", "MICROS")
                        .replaceAll("\\b\\d{13}\\b", "MILLIS")
                        .replace(ALICE, "ALICE")
                        .replace(token(0), "WAITER"))
            .toList();
  }

  private Object content(String key) {
    return switch (server.commandAsString("TYPE", key)) {
      case "hash" -> "hash" + server.command("HGETALL", key);
      case "zset" -> "zset" + server.command("ZRANGE", key, "0", "-1", "WITHSCORES");
      default -> server.commandAsString("GET", key);
    };
  }

  @ParameterizedTest
  @EnumSource(LockType.class)
  void bothVersionsStoreAHolderAlike(LockType type) {
    boolean fenced = type != PERMIT;
    List<String> expected =
        new ArrayList<>(
            type.permits == 1
                ? List.of("lock:a ALICEhost 1", "lock:a:fence MICROS ALICE 1440")
                : List.of(
                    "lock:a monolock:shared:MICROS 1",
                    "lock:a:about hash[ALICE, host] 1",
                    "lock:a:fence MICROS monolock:shared:MICROS 1440",
                    "lock:a:shared zset[ALICE, MILLIS] 1"));
    expected.removeIf(line -> !fenced && line.contains(":fence"));

    old().acquire(type, ALICE, "host", fenced);
    assertThat(layout()).isEqualTo(expected);
    assertThat(result(store.inspect("lock:a")).metadata()).contains("host");
    server.command("FLUSHALL");
    result(type.of(store).acquire(new AcquireRequest(A, ALICE, "host", LONG, fenced)));
    assertThat(layout()).isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource({"FAIR,x", "PERMIT,p", "READER,s"})
  void waiterIsStoredInTheReleasedFormat(LockType type, String kind) {
    List<String> expected =
        List.of("lock:a ALICE 1", "lock:a:queue hash[WAITER, MICROS MILLIS " + kind + "] 1");
    acquire(store, A, ALICE);

    type.enqueue(store, A, 0);
    assertThat(layout()).isEqualTo(expected);
  }

  @ParameterizedTest
  @EnumSource(LockType.class)
  void versionsExcludeEachOtherAndManageEachOthersLocks(LockType held) {
    for (LockType wanted : LockType.values()) {
      boolean compatible = held.permits > 1 && wanted.permits > 1;

      old().acquire(held, ALICE);
      assertThat(wanted.acquire(store, A, BOB) instanceof Granted).isEqualTo(compatible);
      assertThat(PERMIT.acquire(store, A, token(0)) instanceof Granted)
          .isEqualTo(held.permits > 1 && !compatible);
      PERMIT.release(store, A, token(0));
      assertThat(result(held.of(store).extend(new ExtendRequest(A, ALICE, LONG)))).isTrue();
      assertThat(held.release(store, A, ALICE)).isTrue();
      assertThat(old().release(wanted, BOB)).isEqualTo(compatible);

      held.acquire(store, A, ALICE);
      assertThat(old().acquire(wanted, BOB)).isEqualTo(compatible);
      assertThat(old().extend(held, ALICE)).isTrue();
      assertThat(old().release(held, ALICE)).isTrue();
      assertThat(wanted.release(store, A, BOB)).isEqualTo(compatible);
      assertThat(layout()).isEmpty();
    }
  }

  @ParameterizedTest
  @CsvSource({"FAIR,fair", "PERMIT,shared", "READER,shared", "FAIR,app"})
  void previouslyDocumentedUsersCanUseALongQueue(LockType type, String name) {
    DocumentedUser user = PreviousVersion.user(name);
    user.createOn(server);
    LockStore restricted = storeOn(user.at(server.uri()));
    acquire(store, A, ALICE);
    IntStream.range(0, 21).forEach(i -> type.enqueue(restricted, A, i));
    result(type.of(restricted).leave(A, token(20)));
    PLAIN.release(store, A, ALICE);

    for (int i = 0; i < 20; i++) {
      assertThat(type.enqueue(restricted, A, i)).isInstanceOf(Granted.class);
      assertThat(type.release(restricted, A, token(i))).isTrue();
    }
    await().until(() -> server.commandAsLong("DBSIZE") == 0);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"plain", "fenced", "shared", "fair", "woken", "operator", "app", "cluster"})
  void onlyListingAndChecksOfGrantsNeedAdditionalPermissions(String name) {
    assertThat(DocumentedUser.named(name).line().replace(" +scan", "").replace(" +info +wait", ""))
        .isEqualTo(PreviousVersion.user(name).line());
  }
}
