// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.monolock.redis.RedisLockStore;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.test.RedisServer;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * What makes a server count as one that may have forgotten locks: all that may lose some, and what
 * Redis does not tell from that.
 */
class ForgottenOrNotTest {

  private static final Duration LIMIT = Duration.ofSeconds(30);
  private static final Duration TTL = Duration.ofMinutes(1);
  private static final LockKeys A = LockKeys.of("a");
  private static final String ALICE = "Alice-Alice-Alice-Alic";

  private final RedisClient client = RedisClient.create();
  private final RedisServer server =
      RedisServer.builder().persistent().config("repl-diskless-sync-delay", "0").start();
  private final RedisServer other =
      RedisServer.builder().config("repl-diskless-sync-delay", "0").start();
  private final RedisLockStore member =
      RedisLockStore.create(client, RedisURI.create(server.uri()));

  @BeforeEach
  void becomeMember() {
    member.becomeMember();
  }

  @AfterEach
  void close() {
    member.close().block(LIMIT);
    client.shutdown(Duration.ZERO, Duration.ofSeconds(2));
    server.close();
    other.close();
  }

  private void declareNew() {
    member.declareNew().block(LIMIT);
    assertThat(hasForgotten()).isFalse();
  }

  private boolean hasForgotten() {
    return age().compareTo(Duration.ofHours(1)) < 0;
  }

  /** For how long it has forgotten nothing, as the next grant says. */
  private Duration age() {
    Grant grant = member.acquire(A, ALICE, "", TTL, false).retry(20).block(LIMIT);
    return ((Grant.Granted) grant).incarnation().orElseThrow().age();
  }

  private static boolean tells(RedisServer server, String info) {
    return server.commandAsString("INFO").contains(info);
  }

  private static void follow(RedisServer replica, RedisServer primary) {
    replica.command("REPLICAOF", primary.host(), "" + primary.port());
    await().atMost(LIMIT).until(() -> tells(replica, "master_link_status:up"));
  }

  private static void promote(RedisServer replica) {
    replica.command("REPLICAOF", "NO", "ONE");
  }

  /** As {@code redis-cli --rdb} does, too. */
  private void copyToReplica() {
    follow(other, server);
    promote(other);
    await().atMost(LIMIT).until(() -> tells(server, "connected_slaves:0"));
  }

  @Test
  void aRestartWithItsDataCounts() {
    declareNew();

    server.restart();

    assertThat(hasForgotten()).isTrue();
  }

  @Test
  void beingEmptiedCounts() {
    declareNew();

    server.command("FLUSHDB");

    assertThat(hasForgotten()).isTrue();
  }

  /** The reason why a new replication id always counts: Redis forgets where it is from. */
  @Test
  @Tag("thorough")
  void havingBeenAReplicaCountsEvenWhenRedisNoLongerTells() {
    server.configure("repl-backlog-ttl", "1");
    declareNew();

    follow(other, server);
    promote(other);
    follow(server, other);
    promote(server);
    assertThat(tells(server, "second_repl_offset:-1")).isFalse();
    await().atMost(LIMIT).until(() -> tells(server, "second_repl_offset:-1"));

    assertThat(hasForgotten()).isTrue();
  }

  @Test
  void theFirstReplicaCountsThoughNothingIsLost() {
    declareNew();

    copyToReplica();

    assertThat(hasForgotten()).isTrue();
  }

  @Test
  @Tag("thorough")
  void aLaterReplicaDoesNotWhileRedisKeepsItsBacklog() {
    server.configure("repl-backlog-ttl", "0");
    copyToReplica();
    declareNew();

    copyToReplica();

    assertThat(hasForgotten()).isFalse();
  }

  @Test
  void aBackupThatTheServerWritesItselfDoesNot() {
    declareNew();

    server.command("SAVE");
    server.command("BGSAVE");
    await().atMost(LIMIT).until(() -> tells(server, "rdb_bgsave_in_progress:0"));

    assertThat(hasForgotten()).isFalse();
  }

  /** As of a host that starts with its local time for UTC. */
  @Test
  void aClockThatWasAheadAtFirstBarsItNoLongerOnceItIsPutRight() {
    age();
    String key = "monolock:beginning";
    String begun = server.commandAsString("GET", key);
    server.command("SET", key, "9" + begun.substring(1));

    await().atMost(LIMIT).until(() -> !age().isZero());
  }
}
