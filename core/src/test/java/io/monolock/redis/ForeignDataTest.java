// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.LockType.FAIR;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant.Busy;
import io.monolock.store.Grant.Granted;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.store.Transfer;
import io.monolock.store.Turn;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Other libraries' locks and application data at the keys of a lock. */
@ExtendWith(RedisExtension.class)
class ForeignDataTest extends RedisStoreTestBase {

  private final RedisServer server;
  private final RedisLockStore store;

  ForeignDataTest(RedisServer server) {
    this.server = server;
    this.store = storeOn(server);
  }

  private void writeHash(String key) {
    server.command("HSET", key, "client:17", "1");
    server.command("PEXPIRE", key, "600000");
  }

  private void assertUnchanged(String key) {
    assertThat(server.command("HGETALL", key)).hasToString("[client:17, 1]");
    assertThat(server.commandAsLong("PTTL", key)).isBetween(500_000L, 600_000L);
  }

  @ParameterizedTest
  @EnumSource(LockType.class)
  void hashWithATtlIsABusyLock(LockType type) {
    writeHash("lock:a");
    LockStore view = type.of(store);

    for (LockKeys keys : List.of(A, AB)) {
      assertThat(((Busy) type.acquire(store, keys, ALICE)).remaining().orElseThrow())
          .isGreaterThan(LONG);
      assertThat(result(view.acquire(new AcquireRequest(keys, ALICE, "", LONG, true))))
          .isInstanceOf(Busy.class);
      assertThat(
              result(
                  view.transfer(ALICE, new AcquireRequest(keys, BOB, "", LONG, false))
                      .flatMap(Transfer::grant)))
          .isInstanceOf(Busy.class);
      assertThat(result(view.extend(new ExtendRequest(keys, ALICE, LONG)))).isFalse();
      assertThat(result(view.remaining(keys, ALICE))).isZero();
      assertThat(type.release(store, keys, ALICE)).isFalse();
    }
    assertThat(type.enqueue(store, A, 0)).isInstanceOf(Busy.class);
    assertThat(result(store.inspect("lock:a")).isLock()).isTrue();
    assertThat(failure(store.forceRelease("lock:a")).reason()).isEqualTo(Reason.MISUSE);
    assertUnchanged("lock:a");

    server.command("DEL", "lock:a");
    assertThat(type.enqueue(store, A, 0)).isInstanceOf(Granted.class);
  }

  @Test
  void aclUserWithoutTypeCommandSeesHashAsBusy() {
    writeHash("lock:a");
    DocumentedUser user = DocumentedUser.named("plain");
    user.createOn(server);

    assertThat(acquire(storeOn(user.at(server.uri())), A, ALICE)).isInstanceOf(Busy.class);
  }

  @ParameterizedTest
  @EnumSource(LockType.class)
  void hashWithoutATtlAndOtherTypesAreMisuse(LockType type) {
    server.command("HSET", "lock:a", "name", "value");
    server.command("RPUSH", "lock:b", "element");
    server.command("PEXPIRE", "lock:b", "600000");

    for (LockKeys keys : List.of(A, B)) {
      assertThat(
              failure(type.of(store).acquire(new AcquireRequest(keys, ALICE, "", LONG, false)))
                  .reason())
          .isEqualTo(Reason.MISUSE);
    }
  }

  @ParameterizedTest
  @CsvSource({"FAIR,:queue", "PERMIT,:queue", "READER,:queue", "READER,:about", "PERMIT,:shared"})
  void applicationHashAtAnAuxiliaryKeyKeepsItsContentAndTtl(LockType type, String suffix) {
    writeHash("lock:a" + suffix);

    StoreFailure failure =
        failure(
            type.of(store)
                .acquire(
                    new AcquireRequest(A, ALICE, "", LONG, false).withTurn(new Turn(LONG, false))));
    result(type.of(store).leave(A, ALICE));

    assertThat(failure).hasMessageContaining("lock:a" + suffix);
    assertThat(failure.reason()).isEqualTo(Reason.MISUSE);
    assertUnchanged("lock:a" + suffix);
    assertThat(server.commandAsLong("DBSIZE")).isOne();
  }

  @Test
  void applicationDataAtTheOverflowKeyIsLeftAlone() {
    server.command("ZADD", "lock:a:queue:overflow", "1", "job");
    acquire(store, A, ALICE);

    for (int i = 0; i < 20; i++) {
      assertThat(FAIR.enqueue(store, A, i)).isInstanceOf(Busy.class);
    }

    assertThat(server.command("ZRANGE", "lock:a:queue:overflow", "0", "-1")).hasToString("[job]");
    assertThat(server.commandAsLong("PTTL", "lock:a:queue:overflow")).isEqualTo(-1);
  }
}
