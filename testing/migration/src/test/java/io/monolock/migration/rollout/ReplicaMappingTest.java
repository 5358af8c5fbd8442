// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.rollout;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.monolock.ReactiveLocker;
import io.monolock.redis.RedisLockStore;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.redisson.Redisson;
import org.redisson.api.RedissonClient;
import org.redisson.command.NoSyncedSlavesException;
import org.redisson.config.Config;

/** Checks that {@code replicas} replaces Redisson's default of waiting for replicas. */
@Tag("thorough")
class ReplicaMappingTest {

  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  @AutoClose
  private final RedisServer primary =
      RedisServer.builder().config("repl-diskless-sync-delay", "0").start();

  @AutoClose private final RedisServer replica = RedisServer.start();

  @AutoClose("shutdown")
  private final RedisClient client = RedisClient.create();

  @BeforeEach
  void replicate() {
    replica.command("REPLICAOF", primary.host(), "" + primary.port());
    await()
        .atMost(TIMEOUT)
        .until(
            () -> {
              primary.command("INCR", "written");
              return primary.commandAsLong("WAIT", "1", "100") == 1;
            });
  }

  @Test
  void redissonRefusesGrantThatItsReplicaDoesNotConfirm() {
    Config config = new Config();
    config.useMasterSlaveServers().setMasterAddress(primary.uri()).addSlaveAddress(replica.uri());
    RedissonClient redisson = Redisson.create(config);
    try {
      replica.pause();

      assertThatThrownBy(() -> redisson.getLock("order:42").tryLock())
          .hasRootCauseInstanceOf(NoSyncedSlavesException.class);
    } finally {
      replica.resume();
      redisson.shutdown();
    }
  }

  @Test
  void monolockRefusesThatGrantUnlessWaitingIsOff() {
    RedisURI uri = RedisURI.create(primary.uri());
    ReactiveLocker plain =
        ReactiveLocker.create(
            RedisLockStore.builder(client, uri).replicas(0, Duration.ZERO).build());
    ReactiveLocker waiting = ReactiveLocker.create(RedisLockStore.create(client, uri));
    try {
      replica.pause();

      assertThat(plain.tryAcquire("order:42").block(TIMEOUT)).isNotNull();
      assertThatThrownBy(() -> waiting.tryAcquire("order:43").block(TIMEOUT))
          .hasMessageContaining("replica");
    } finally {
      replica.resume();
      List.of(plain, waiting).forEach(locker -> locker.close().block(TIMEOUT));
    }
  }
}
