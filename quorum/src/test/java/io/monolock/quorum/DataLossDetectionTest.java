// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.monolock.redis.RedisLockStore;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.test.RedisServer;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * The events after which a server counts as having lost data: every event that can lose locks, and
 * events that Redis does not distinguish from those.
 */
@Tag("thorough")
class DataLossDetectionTest {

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
    member.becomeMember().declareNew().block(LIMIT);
    assertThat(mayHaveLostData()).isFalse();
  }

  private boolean mayHaveLostData() {
    return age().compareTo(Duration.ofHours(1)) < 0;
  }

  /** Returns the time since the last possible data loss, as reported by the next grant. */
  private Duration age() {
    Grant grant =
        member.acquire(new AcquireRequest(A, ALICE, "", TTL, false)).retry(20).block(LIMIT);
    return ((Grant.Granted) grant).incarnation().orElseThrow().age();
  }

  private static boolean infoContains(RedisServer server, String info) {
    return server.commandAsString("INFO").contains(info);
  }

  private static void follow(RedisServer replica, RedisServer primary) {
    replica.command("REPLICAOF", primary.host(), "" + primary.port());
    await().atMost(LIMIT).until(() -> infoContains(replica, "master_link_status:up"));
  }

  private static void promote(RedisServer replica) {
    replica.command("REPLICAOF", "NO", "ONE");
  }

  /** Triggers a full sync, as {@code redis-cli --rdb} also does. */
  private void copyToReplica() {
    follow(other, server);
    promote(other);
    await().atMost(LIMIT).until(() -> infoContains(server, "connected_slaves:0"));
  }

  @Test
  void restartWithPersistedDataCountsAsDataLoss() {
    declareNew();

    server.restart();

    assertThat(mayHaveLostData()).isTrue();
  }

  @Test
  void flushCountsAsDataLoss() {
    declareNew();

    server.command("FLUSHDB");

    assertThat(mayHaveLostData()).isTrue();
  }

  /** A new replication ID always counts, because Redis eventually discards the previous ID. */
  @Test
  void timeAsReplicaCountsAsDataLossAfterBacklogExpired() {
    server.configure("repl-backlog-ttl", "1");
    declareNew();

    follow(other, server);
    promote(other);
    follow(server, other);
    promote(server);
    assertThat(infoContains(server, "second_repl_offset:-1")).isFalse();
    await().atMost(LIMIT).until(() -> infoContains(server, "second_repl_offset:-1"));

    assertThat(mayHaveLostData()).isTrue();
  }

  @Test
  void firstReplicaSyncCountsAsDataLoss() {
    declareNew();

    copyToReplica();

    assertThat(mayHaveLostData()).isTrue();
  }

  @Test
  void laterReplicaSyncIsNoDataLossWhileBacklogIsKept() {
    server.configure("repl-backlog-ttl", "0");
    copyToReplica();
    declareNew();

    copyToReplica();

    assertThat(mayHaveLostData()).isFalse();
  }

  @Test
  void saveAndBgsaveAreNoDataLoss() {
    declareNew();

    server.command("SAVE");
    server.command("BGSAVE");
    await().atMost(LIMIT).until(() -> infoContains(server, "rdb_bgsave_in_progress:0"));

    assertThat(mayHaveLostData()).isFalse();
  }

  /** For example, a host that boots with its local time as UTC. */
  @Test
  void memberStartsAgingAfterClockIsSetBack() {
    age();
    String key = "monolock:beginning";
    String begun = server.commandAsString("GET", key);
    server.command("SET", key, "9" + begun.substring(1));

    await().atMost(LIMIT).until(() -> !age().isZero());
  }
}
