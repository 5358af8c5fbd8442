// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static java.time.Duration.ofMillis;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.InVirtualTime;
import io.monolock.store.LockKeys;
import io.monolock.store.ReleaseRequest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;

/** A call for free keys on several shards, of which one stalls, is never refused as busy. */
class StalledShardTest extends InVirtualTime {

  /** One connection per shard, which replies in order. The stall delays its first reply. */
  private final class Shard {
    private final long oneWay;
    private long stall;
    private long lastReplyAt;

    Shard(long oneWay, long stall) {
      this.oneWay = oneWay;
      this.stall = stall;
    }

    <T> Mono<T> send(Mono<T> call) {
      return call.delaySubscription(ofMillis(oneWay), time)
          .delayUntil(
              reply -> {
                long now = time.now(TimeUnit.MILLISECONDS);
                lastReplyAt = Math.max(lastReplyAt, now + oneWay + stall);
                stall = 0;
                return Mono.delay(ofMillis(lastReplyAt - now), time);
              });
    }
  }

  private final class Shards extends DelegatingLockStore {
    private final List<Shard> shards;

    Shards(List<Shard> shards) {
      super(new FirstLetterPartitionedStore(memory));
      this.shards = shards;
    }

    private <T> Mono<T> send(LockKeys keys, Mono<T> call) {
      return shards.get(keys.asList().get(0).charAt(0) - 'a').send(call);
    }

    @Override
    public Mono<Grant> acquire(AcquireRequest request) {
      return send(request.keys(), store.acquire(request));
    }

    @Override
    public Mono<Boolean> release(ReleaseRequest request) {
      return send(request.keys(), store.release(request));
    }
  }

  @Test
  void freeKeysAreNotReportedAsBusy() {
    for (int seed = 0; seed < 1_500; seed++) {
      Random random = new Random(seed * 7_919L);
      int count = 2 + random.nextInt(2);
      int stalled = random.nextInt(count);
      List<Shard> shards = new ArrayList<>();
      List<String> keys = new ArrayList<>();
      for (int i = 0; i < count; i++) {
        int oneWay = 1 + random.nextInt(random.nextBoolean() ? 20 : 400);
        shards.add(new Shard(oneWay, i == stalled ? 1_000 + random.nextInt(4_000) : 0));
        keys.add((char) ('a' + i) + ":" + seed);
      }

      var call =
          run(
              builder(new Shards(shards))
                  .build()
                  .tryWithLock(keys, LockOptions.of(Duration.ofSeconds(30)), Mono.just("locked"))
                  .onErrorReturn(LockStoreException.class, "store error")
                  .defaultIfEmpty("busy"));
      advanceTime(Duration.ofSeconds(20));

      assertThat(call.value()).as("seed %s", seed).isIn("locked", "store error");
    }
  }
}
