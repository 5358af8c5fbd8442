// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.lettuce.core.RedisURI;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.store.AcquireRequest;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;

/**
 * A server that lacks commands of Redis 6.2 is rejected before it grants a lock that it cannot
 * release.
 */
class UnsupportedRedisTest extends RedisStoreTestBase {

  private static RedisServer server;

  private RedisLockStore store;

  @BeforeAll
  static void start() {
    server = RedisServer.builder().config("rename-command", "GETEX \"\"").start();
  }

  @AfterAll
  static void stop() {
    server.close();
  }

  @BeforeEach
  void createStore() {
    server.command("FLUSHALL");
    store = storeOn(server);
  }

  private static void assertRejected(Mono<?> call) {
    StoreFailure refused = failure(call);
    assertThat(refused.reason()).isEqualTo(Reason.PERMISSION);
    assertThat(refused.isTransient()).isFalse();
    assertThat(refused).hasMessageContaining("it must be version 6.2 or newer");
  }

  @Test
  void firstAcquireIsRejectedAndWritesNothing() {
    assertRejected(store.acquire(new AcquireRequest(A, ALICE, "", LONG, false)));

    assertThat(server.command("KEYS", "*")).isEqualTo(List.of());
  }

  @Test
  void everyCallIsRejected() {
    for (Mono<?> call : exclusiveHolderCalls(store, AB)) {
      assertRejected(call);
    }
    assertThat(server.command("KEYS", "*")).isEqualTo(List.of());
  }

  /** Hardening guides suggest disabling these; locks could then not be released or extended. */
  @ParameterizedTest
  @ValueSource(strings = {"DEL", "PEXPIRE", "PTTL", "SET"})
  void serverWithDisabledBasicCommandIsRejected(String command) {
    try (RedisServer hardened =
        RedisServer.builder().config("rename-command", command + " \"\"").start()) {
      assertRejected(storeOn(hardened).acquire(new AcquireRequest(A, ALICE, "", LONG, false)));

      assertThat(hardened.command("KEYS", "*")).isEqualTo(List.of());
    }
  }

  @Test
  void serverWithoutWaitNamesTheReplicaSetting() {
    try (RedisServer managed =
        RedisServer.builder().config("rename-command", "WAIT \"\"").start()) {
      RedisLockStore replicated =
          RedisLockStore.builder(client, RedisURI.create(managed.uri())).replicas(1, LONG).build();

      assertThat(failure(replicated.acquire(new AcquireRequest(A, ALICE, "", LONG, false))))
          .hasMessageContainingAll("does not offer WAIT", "monolock.replicas.count")
          .hasMessageNotContaining("6.2")
          .matches(refused -> !refused.isTransient());
      assertThat(managed.command("KEYS", "*")).isEqualTo(List.of());
      replicated.close().block(TIMEOUT);
    }
  }

  @Test
  void waitingAcquireFailsImmediately() {
    server.command("SET", "lock:a", BOB, "PX", "60000");
    ReactiveLocker locker = ReactiveLocker.create(store);
    LockOptions options = LockOptions.of(LONG).waitAtMost(LONG);

    assertThatExceptionOfType(LockStoreException.class)
        .isThrownBy(() -> locker.acquire("lock:a", options).block(Duration.ofSeconds(30)))
        .withMessageContaining("it must be version 6.2 or newer")
        .matches(refused -> refused.reason() == StoreProblem.Reason.PERMISSION);
    locker.close().block(TIMEOUT);
  }
}
