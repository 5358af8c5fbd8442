// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static org.assertj.core.api.Assertions.assertThat;

import io.lettuce.core.RedisURI;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Holder;
import io.monolock.store.LockInfo;
import io.monolock.store.Mode;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import reactor.test.StepVerifier;

/** Redis-specific behavior of listing locks, beyond the store contract. */
@ExtendWith(RedisExtension.class)
class ListingTest extends RedisStoreTestBase {

  private final RedisServer server;
  private final RedisLockStore store;

  ListingTest(RedisServer server) {
    this.server = server;
    this.store = storeOn(server);
  }

  @Test
  void emptyPrefixListsOnlyLocksBelowTheKeyPrefix() {
    RedisLockStore prefixed =
        closedAfterTest(
            RedisLockStore.builder(client, RedisURI.create(server.uri())).keyPrefix("l*:").build());
    acquire(prefixed, A, ALICE);
    acquire(store, B, ALICE);
    server.command("SET", "l*:", ALICE);
    server.command("SET", "l*:cache", "a secret of the application", "PX", "60000");
    server.command("SET", "l*:stuck", ALICE + "secret");
    server.command("HSET", "l*:hash", "name", "secret");

    List<LockInfo> locks = result(prefixed.list("").collectList());

    assertThat(locks).extracting(LockInfo::key).containsExactlyInAnyOrder("lock:a", "stuck");
    assertThat(locks.toString()).doesNotContain("secret");
  }

  @Test
  void valueThatResemblesLockIsListedWithoutItsContent() {
    server.command("SET", "user:7:session", ALICE + ".secret", "PX", "60000");

    LockInfo listed = result(store.list("user:").single());

    assertThat(listed.holders()).extracting(Holder::metadata).containsExactly(Optional.empty());
  }

  @Test
  void metadataIsListedUnderKeyPrefix() {
    RedisLockStore prefixed =
        closedAfterTest(
            RedisLockStore.builder(client, RedisURI.create(server.uri()))
                .keyPrefix("app:")
                .build());
    Duration ttl = Duration.ofMinutes(1);
    result(prefixed.acquire(new AcquireRequest(A, ALICE, "writer", ttl, false)));
    result(
        prefixed
            .in(new Mode(2, false))
            .acquire(new AcquireRequest(B, ALICE, "reader", ttl, false)));

    assertThat(result(prefixed.list("").flatMapIterable(LockInfo::holders).collectList()))
        .extracting(holder -> holder.metadata().orElseThrow())
        .containsExactlyInAnyOrder("writer", "reader");
  }

  private void writeLocks(int count) {
    server.command(
        "EVAL",
        "for i = 1, ARGV[1] do redis.call('SET', 'lock:' .. i, ARGV[2], 'PX', 600000) end",
        "0",
        "" + count,
        ALICE);
  }

  @Test
  void scanCoversAllPages() {
    writeLocks(5_000);

    assertThat(result(store.list("lock:12").distinct(LockInfo::key).count())).isEqualTo(111);
  }

  @Test
  void scanStopsWithoutDemand() {
    writeLocks(10_000);
    server.command("CONFIG", "RESETSTAT");

    StepVerifier.create(store.list("lock:"), 1)
        .expectNextCount(1)
        .thenAwait(Duration.ofMillis(200))
        .thenCancel()
        .verify(TIMEOUT);

    assertThat(calls(server, "scan")).isLessThanOrEqualTo(3);
    assertThat(calls(server, "evalsha")).isLessThan(50);
  }
}
