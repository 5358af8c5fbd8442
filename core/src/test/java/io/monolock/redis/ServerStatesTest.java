// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisURI;
import io.monolock.redis.connection.Resends;
import io.monolock.redis.connection.ScriptCall;
import io.monolock.redis.connection.Topology;
import io.monolock.redis.support.LuaScript;
import io.monolock.redis.support.ScriptRequest;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant.Busy;
import io.monolock.store.Grant.Granted;
import io.monolock.store.LockKeys;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.test.RedisServer;
import java.io.IOException;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import reactor.core.publisher.Mono;

/** Servers that reject commands with an error reply, because of their state or permissions. */
@Tag("thorough")
class ServerStatesTest extends RedisStoreTestBase {

  @RegisterExtension final Lockers lockers = new Lockers();

  private final RedisServer server =
      RedisServer.builder().config("repl-diskless-sync-delay", "0").start();
  private final RedisLockStore store = storeOn(server);

  @AfterEach
  void closeServer() {
    server.close();
  }

  private static void assertFailure(Mono<?> call, Reason reason, boolean isTransient) {
    StoreFailure failure = failure(call);
    assertThat(failure.reason()).as(failure.toString()).isEqualTo(reason);
    assertThat(failure.isTransient()).as(failure.toString()).isEqualTo(isTransient);
  }

  private void allow(String user, String... rules) {
    String[] words = new String[rules.length + 5];
    System.arraycopy(new String[] {"ACL", "SETUSER", user, "on", ">secret"}, 0, words, 0, 5);
    System.arraycopy(rules, 0, words, 5, rules.length);
    server.command(words);
  }

  private RedisLockStore storeOf(String user) {
    return storeOn(
        RedisURI.builder()
            .withHost(server.host())
            .withPort(server.port())
            .withAuthentication(user, "secret")
            .build());
  }

  @Test
  void replicaFailsEveryCallInsteadOfReportingKeyState() {
    try (RedisServer replica = RedisServer.start()) {
      replica.command("REPLICAOF", server.host(), "" + server.port());
      server.awaitReplicas(1);
      for (var keys : List.of(A, AB)) {
        assertEachCallIsRefusedBy(replica, keys);
        acquire(store, keys, BOB);
        await().until(() -> replica.commandAsLong("EXISTS", "lock:a") == 1);
        assertEachCallIsRefusedBy(replica, keys);
        result(store.release(new ReleaseRequest(keys, BOB, Duration.ZERO)));
        await().until(() -> replica.commandAsLong("EXISTS", "lock:a") == 0);
      }
    }
  }

  /** A store leaves the replica after one call, so each call uses a new store. */
  private void assertEachCallIsRefusedBy(RedisServer replica, LockKeys keys) {
    int calls = callsOn(store, keys).size();
    for (int i = 0; i < calls; i++) {
      assertFailure(callsOn(storeOn(replica), keys).get(i), Reason.SERVER_STATE, true);
    }
  }

  private static List<Mono<?>> callsOn(RedisLockStore store, LockKeys keys) {
    List<Mono<?>> calls = new ArrayList<>(exclusiveHolderCalls(store, keys));
    calls.addAll(permitHolderCalls(store, keys));
    calls.add(store.inspect("lock:a"));
    calls.add(store.holders("lock:a").collectList());
    return calls;
  }

  @Test
  void inspectOfNonStringKeyFailsOnReplica() {
    try (RedisServer replica = RedisServer.start()) {
      server.command("RPUSH", "lock:a", "element");
      replica.command("REPLICAOF", server.host(), "" + server.port());
      await().until(() -> replica.commandAsLong("EXISTS", "lock:a") == 1);

      assertFailure(storeOn(replica).inspect("lock:a"), Reason.SERVER_STATE, true);
      assertThat(result(store.inspect("lock:a")).metadata()).isEmpty();
    }
  }

  @Test
  void outOfMemoryRejectsOnlyAcquisitions() {
    acquire(store, AB, ALICE);
    server.command("CONFIG", "SET", "maxmemory", "1");
    assertThat(result(store.extend(new ExtendRequest(AB, ALICE, LONG.multipliedBy(2))))).isTrue();
    assertThat(result(store.remaining(AB, ALICE))).isGreaterThan(LONG);
    assertThat(result(store.extend(new ExtendRequest(AB, BOB, LONG)))).isFalse();
    assertThat(result(store.inspect("lock:a")).metadata()).contains("");

    for (boolean fenced : new boolean[] {false, true}) {
      assertFailure(
          store.acquire(new AcquireRequest(A, ALICE, "", LONG, fenced)), Reason.SERVER_STATE, true);
      assertFailure(
          store.acquire(new AcquireRequest(AB, ALICE, "", LONG, fenced)),
          Reason.SERVER_STATE,
          true);
    }
    assertThat(server.commandAsLong("DBSIZE")).isEqualTo(2);
    assertThat(
            result(store.transfer(ALICE, new AcquireRequest(AB, BOB, "", LONG, true))).released())
        .isTrue();
    assertThat(result(store.locks.memberOperations().raiseFence(AB, BOB, 1))).isTrue();

    assertThat(result(store.release(new ReleaseRequest(AB, BOB, Duration.ZERO)))).isTrue();
    for (boolean fenced : new boolean[] {false, true}) {
      assertFailure(
          store.acquire(new AcquireRequest(A, ALICE, "", LONG, fenced)), Reason.SERVER_STATE, true);
      assertFailure(
          store.acquire(new AcquireRequest(AB, ALICE, "", LONG, fenced)),
          Reason.SERVER_STATE,
          true);
    }
    assertThat(server.commandAsLong("EXISTS", "lock:a", "lock:b")).isZero();

    server.command("CONFIG", "SET", "maxmemory", "0");
    assertThat(acquire(store, AB, ALICE)).isInstanceOf(Granted.class);
    server.command("CONFIG", "SET", "maxmemory", "1");
    assertThat(result(store.forceRelease("lock:a"))).isTrue();
  }

  @Test
  void minReplicasToWriteFailsAsNotReplicated() {
    acquire(store, AB, ALICE);
    server.command("CONFIG", "SET", "min-replicas-to-write", "1");
    for (Mono<?> call : exclusiveHolderCalls(store, AB)) {
      assertFailure(call, Reason.NOT_REPLICATED, true);
    }
    server.command("CONFIG", "SET", "min-replicas-to-write", "0");
    assertThat(result(store.release(new ReleaseRequest(AB, ALICE, Duration.ZERO)))).isTrue();
  }

  @Test
  void busyScriptOfOtherClientIsTransientError() throws IOException {
    acquire(store, A, ALICE);
    server.command("CONFIG", "SET", "lua-time-limit", "1");
    try (Socket other = new Socket(server.host(), server.port())) {
      other
          .getOutputStream()
          .write("EVAL 'while true do end' 0\r\n".getBytes(StandardCharsets.US_ASCII));
      await()
          .untilAsserted(() -> assertFailure(store.remaining(A, ALICE), Reason.SERVER_STATE, true));
      server.command("SCRIPT", "KILL");
    }
    await().untilAsserted(() -> assertThat(result(store.remaining(A, ALICE))).isPositive());
  }

  @Test
  void everyScriptIsResentAfterScriptFlush() {
    RedisLockStore flushedStore = store;
    assertThat(afterFlush(flushedStore.acquire(new AcquireRequest(AB, ALICE, "", LONG, true))))
        .isInstanceOf(Granted.class);
    assertThat(afterFlush(flushedStore.acquire(new AcquireRequest(AB, BOB, "", LONG, true))))
        .isInstanceOf(Busy.class);
    assertThat(afterFlush(flushedStore.extend(new ExtendRequest(AB, ALICE, LONG)))).isTrue();
    assertThat(afterFlush(flushedStore.remaining(AB, ALICE))).isPositive();
    assertThat(afterFlush(flushedStore.locks.memberOperations().raiseFence(AB, ALICE, 1))).isTrue();
    assertThat(
            afterFlush(flushedStore.transfer(ALICE, new AcquireRequest(AB, BOB, "", LONG, true)))
                .released())
        .isTrue();
    assertThat(afterFlush(flushedStore.inspect("lock:a")).metadata()).contains("");
    assertThat(afterFlush(flushedStore.release(new ReleaseRequest(AB, BOB, Duration.ZERO))))
        .isTrue();
    assertThat(afterFlush(flushedStore.forceRelease("lock:a"))).isFalse();
  }

  private <T> T afterFlush(Mono<T> call) {
    server.command("SCRIPT", "FLUSH");
    return result(call);
  }

  @Test
  void scriptTextIsSentOnlyOnce() {
    for (int i = 0; i < 5; i++) {
      acquire(store, A, ALICE);
    }
    String stats = server.commandAsString("INFO", "commandstats");
    // The second EVAL is the version check on the new connection.
    assertThat(stats).contains("cmdstat_eval:calls=2,").contains("cmdstat_evalsha:calls=5,");
  }

  /** These are the permissions that the documentation lists. */
  @Test
  void documentedPermissionsAreSufficient() {
    allow(
        "modest",
        "~lock:*",
        "+evalsha",
        "+eval",
        "+set",
        "+getex",
        "+setrange",
        "+pttl",
        "+pexpire",
        "+del",
        "+time");
    RedisLockStore restricted = storeOf("modest");
    assertThat(result(restricted.acquire(new AcquireRequest(AB, ALICE, "", LONG, true))))
        .isInstanceOf(Granted.class);
    assertThat(result(restricted.acquire(new AcquireRequest(AB, BOB, "", LONG, true))))
        .isInstanceOf(Busy.class);
    for (Mono<?> call : exclusiveHolderCalls(restricted, AB)) {
      result(call);
    }
    result(restricted.inspect("lock:a"));
  }

  @Test
  void deniedEvalIsPermissionError() {
    allow("scriptless", "~*", "+@all", "-eval", "-evalsha");
    RedisLockStore scriptless = storeOf("scriptless");
    for (Mono<?> call : exclusiveHolderCalls(scriptless, AB)) {
      assertFailure(call, Reason.PERMISSION, false);
    }
  }

  @Test
  void deniedCommandInsideScriptIsPermissionError() {
    allow("reader", "~*", "+@all", "-set", "-pexpire", "-del");
    acquire(store, AB, ALICE);
    RedisLockStore reader = storeOf("reader");
    assertFailure(
        reader.acquire(new AcquireRequest(A, ALICE, "", LONG, false)), Reason.PERMISSION, false);
    assertFailure(
        reader.acquire(new AcquireRequest(AB, ALICE, "", LONG, true)), Reason.PERMISSION, false);
    assertFailure(
        reader.extend(new ExtendRequest(AB, ALICE, LONG.multipliedBy(2))),
        Reason.PERMISSION,
        false);
    assertFailure(
        reader.release(new ReleaseRequest(AB, ALICE, Duration.ZERO)), Reason.PERMISSION, false);
    assertFailure(
        reader.transfer(ALICE, new AcquireRequest(AB, BOB, "", LONG, true)),
        Reason.PERMISSION,
        false);
    assertThat(server.commandAsLong("DBSIZE")).isEqualTo(2);
  }

  @Test
  void deniedFenceKeyLeavesLockKeysUntouched() {
    allow("unfenced", "~lock:a", "~lock:b", "+@all");
    RedisLockStore unfenced = storeOf("unfenced");
    assertFailure(
        unfenced.acquire(new AcquireRequest(AB, ALICE, "", LONG, true)), Reason.PERMISSION, false);
    assertThat(server.commandAsLong("DBSIZE")).isZero();
    acquire(unfenced, AB, ALICE);
    assertFailure(
        unfenced.transfer(ALICE, new AcquireRequest(AB, BOB, "", LONG, true)),
        Reason.PERMISSION,
        false);
    assertThat(result(unfenced.remaining(AB, ALICE))).isPositive();
    assertThat(server.commandAsLong("DBSIZE")).isEqualTo(2);
  }

  @Test
  void wrongPasswordIsPermissionError() {
    allow("modest", "~*", "+@all");
    RedisURI uri =
        RedisURI.builder()
            .withHost(server.host())
            .withPort(server.port())
            .withAuthentication("modest", "wrong")
            .build();
    RedisLockStore refused = lockers.storeWithoutHandshakeRace(uri);
    assertFailure(refused.remaining(A, ALICE), Reason.PERMISSION, false);
  }

  @Test
  void missingPasswordIsPermissionError() {
    server.command("CONFIG", "SET", "requirepass", "secret");
    RedisLockStore refused = lockers.storeWithoutHandshakeRace(RedisURI.create(server.uri()));
    assertFailure(refused.remaining(A, ALICE), Reason.PERMISSION, false);
  }

  @Test
  void missingCommandIsPermissionErrorWithoutOwnerToken() {
    for (String command : List.of("GETEX", "EVALSHA")) {
      try (RedisServer old =
          RedisServer.builder().config("rename-command", command + " \"\"").start()) {
        RedisLockStore onOld = storeOn(old);
        assertFailure(onOld.remaining(A, ALICE), Reason.PERMISSION, false);
        assertThat(failure(onOld.remaining(A, ALICE)).getMessage()).doesNotContain(ALICE);
      }
    }
  }

  /** For example, when a managed service omits something that a script expects. */
  @Test
  void undecodableReplyFailsCallAsInDoubt() {
    Mono<Boolean> call =
        new ScriptCall<>(
            store.topology.route("lock:a", Topology.Purpose.ANY),
            new Resends(),
            new ScriptRequest(
                LuaScript.load("remaining"),
                ScriptRequest.ReplyType.INTEGER,
                new String[] {"lock:a"},
                ALICE),
            reply -> List.<Boolean>of().get(0));

    assertThat(failure(call).isInDoubt()).isTrue();
  }
}
