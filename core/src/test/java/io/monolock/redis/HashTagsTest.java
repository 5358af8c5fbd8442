// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.LockType.FAIR;
import static io.monolock.redis.LockType.PERMIT;
import static io.monolock.redis.LockType.token;
import static io.monolock.redis.Lockers.get;
import static io.monolock.redis.RedisStoreTestBase.ALICE;
import static io.monolock.redis.RedisStoreTestBase.LONG;
import static org.assertj.core.api.Assertions.assertThat;

import io.lettuce.core.RedisURI;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant.Busy;
import io.monolock.store.Grant.Granted;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.test.RedisCluster;
import io.monolock.test.RedisExtension;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import reactor.core.publisher.Flux;

/**
 * Auxiliary keys are in the slot of their lock, with a cluster client or behind a single address.
 */
@ExtendWith(RedisExtension.class)
@Tag("thorough")
class HashTagsTest {

  @RegisterExtension final Lockers lockers = new Lockers();

  @ParameterizedTest
  @CsvSource({"true,''", "false,''", "true,app:"})
  void keysWithAndWithoutBracesAreSeparateLocksInEveryMode(
      boolean clusterClient, String prefix, RedisCluster cluster) {
    RedisLockStore.Builder builder =
        clusterClient
            ? RedisLockStore.builder(lockers.client(cluster))
            : RedisLockStore.builder(
                    lockers.client(), RedisURI.create(cluster.ownerOf("order:5").uri()))
                .hashTagAuxiliaryKeys(true);
    LockStore store = lockers.store(builder.keyPrefix(prefix).build());
    List<LockKeys> locks =
        Stream.of("order:5", "{order:5}", "{order:5}:x").map(LockKeys::of).toList();

    for (LockType type : LockType.values()) {
      LockStore view = type.of(store);
      for (LockKeys keys : locks) {
        view.check(keys, LONG, true);
        assertThat(get(view.acquire(new AcquireRequest(keys, ALICE, "", LONG, type != PERMIT))))
            .isInstanceOf(Granted.class);
        assertThat(FAIR.enqueue(store, keys, 0)).isInstanceOf(Busy.class);
      }
      assertThat(
              get(
                  Flux.fromIterable(locks)
                      .flatMap(keys -> view.extend(new ExtendRequest(keys, ALICE, LONG)))
                      .collectList()))
          .containsOnly(true);
      for (LockKeys keys : locks) {
        assertThat(type.release(store, keys, ALICE)).isTrue();
        assertThat(FAIR.enqueue(store, keys, 0)).isInstanceOf(Granted.class);
        FAIR.release(store, keys, token(0));
      }
    }
  }
}
