// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.Lockers.get;
import static org.assertj.core.api.Assertions.assertThat;

import io.lettuce.core.cluster.SlotHash;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.test.RedisCluster;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import reactor.core.publisher.Mono;

/** A single attempt across slots never finds free keys busy because one shard replies slowly. */
@Tag("thorough")
class SlowShardTest {

  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofMinutes(1));

  /** In the order of their slots, on the first and the last of three shards. */
  private static final List<String> KEYS =
      Stream.of("a", "b").sorted(Comparator.comparingInt(SlotHash::getSlot)).toList();

  @RegisterExtension final Lockers lockers = new Lockers();

  @ParameterizedTest
  @CsvSource({"1800, true", "1900, true", "2100, true", "900, false", "2100, false"})
  void freeKeysAreNotReportedAsBusy(int replyMillis, boolean isConnected) {
    RedisCluster cluster = lockers.closing(RedisCluster.startBehindProxies());
    RedisLockStore store = lockers.store(RedisLockStore.create(lockers.client(cluster)));
    ReactiveLocker locker = lockers.over(store, Duration.ofSeconds(2));
    for (String key : isConnected ? KEYS : KEYS.subList(0, 1)) {
      get(locker.withLock("{" + key + "}warm-up", OPTIONS, Mono.just(key)));
    }
    cluster.ownerOf(KEYS.get(1)).proxy().delayReplies(Duration.ofMillis(replyMillis));

    String outcome =
        locker
            .tryWithLock(KEYS, OPTIONS, Mono.just("locked"))
            .onErrorReturn(LockStoreException.class, "store error")
            .defaultIfEmpty("busy")
            .block(Duration.ofMinutes(1));

    assertThat(outcome).isIn("locked", "store error");
  }
}
