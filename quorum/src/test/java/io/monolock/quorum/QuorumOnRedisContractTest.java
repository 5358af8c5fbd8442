// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.monolock.store.AcquireRequest;
import io.monolock.store.Holder;
import io.monolock.store.LockInfo;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.LockStoreContract;
import io.monolock.store.SharingContract;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Runs the store contracts on a quorum of three real servers. */
class QuorumOnRedisContractTest implements LockStoreContract, SharingContract {

  private static QuorumServers redis;

  private LockStore store;

  @BeforeAll
  static void start() {
    redis = new QuorumServers();
  }

  @AfterAll
  static void stop() {
    redis.close();
  }

  @BeforeEach
  void createStore() {
    redis.reset();
    Lockstep lockstep = new Lockstep();
    store =
        lockstep.quorum(
            redis.store(QuorumServers.LARGEST_TTL, builder -> builder, lockstep::member));
    // Opens the connections. That takes longer than the shortest TTL, and at first may exceed a
    // timeout.
    store.inspect("some key").retry(20).block(Duration.ofSeconds(30));
  }

  @AfterEach
  void closeStore() {
    redis.closeStores();
  }

  @Override
  public LockStore store() {
    return store;
  }

  @Test
  void applicationDataIsNotReportedAsLock() {
    for (RedisServer server : redis.servers) {
      server.command("RPUSH", "data", "order", "42");
      server.command("PEXPIRE", "data", "60000");
    }
    Holder holder = store.inspect("data").block(Duration.ofSeconds(30));
    assertThat(holder.remaining()).isPresent();
    assertThat(holder.isLock()).isFalse();
  }

  @Test
  void valueThatResemblesLockIsListedWithoutItsContent() {
    for (RedisServer server : redis.servers) {
      server.command("SET", "user:7:session", VirtualQuorum.ALICE + ".secret", "PX", "60000");
    }

    LockInfo listed = store.list("user:").single().block(Duration.ofSeconds(30));

    assertThat(listed.holders()).extracting(Holder::metadata).containsExactly(Optional.empty());
  }

  @Test
  void listingOmitsTheMembersOwnKeysAndRejectsAnEmptyPrefix() {
    Duration limit = Duration.ofSeconds(30);
    store
        .acquire(
            new AcquireRequest(
                LockKeys.of("monolock:job"),
                VirtualQuorum.ALICE,
                "pod-a",
                Duration.ofHours(1),
                true))
        .block(limit);

    assertThat(store.list("monolock:").collectList().block(limit))
        .extracting(LockInfo::key)
        .containsExactly("monolock:job");
    assertThatIllegalArgumentException().isThrownBy(() -> store.list(""));
  }
}
