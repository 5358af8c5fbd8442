// SPDX-License-Identifier: Apache-2.0
package io.monolock.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.lettuce.core.RedisURI;
import io.monolock.LockLostException;
import io.monolock.ReactiveLocker;
import io.monolock.redis.RedisLockStore;
import io.monolock.test.RedisServer;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** Redis loses a lock's key between two refreshes, so that only the release can notice. */
class DeletedKeyTest extends LockerBehindProxy {

  DeletedKeyTest(RedisServer server) {
    super(server);
  }

  private Throwable failureOfBodyThatDeletes(ReactiveLocker owner, String redisKey) {
    Mono<Object> body =
        Mono.fromCallable(() -> server.command("DEL", redisKey))
            .subscribeOn(Schedulers.boundedElastic());
    return failure(owner.withLock("key", OPTIONS, body).toFuture());
  }

  @Test
  void onlyOneOfTwoOverlappingDepositsSucceeds() {
    AtomicInteger balance = new AtomicInteger();
    ReactiveLocker other = buildLocker(ReactiveLocker.builder(store()));
    CompletableFuture<Integer> firstRead = new CompletableFuture<>();
    CompletableFuture<Integer> first =
        hold(OPTIONS, Mono.fromFuture(firstRead).doOnNext(read -> balance.set(read + 10)));
    int readByFirst = balance.get();

    server.command("DEL", "key");
    Integer second =
        other.withLock("key", ONCE, Mono.fromSupplier(() -> balance.addAndGet(10))).block(LIMIT);
    firstRead.complete(readByFirst);

    assertThat(second).isEqualTo(10);
    assertThat(balance).hasValue(10);
    assertLost(first, LockLostException.Reason.TAKEN);
  }

  @Test
  void lossWithoutKeyPrefixSuggestsOne() {
    assertThat(failureOfBodyThatDeletes(locker, "key"))
        .isInstanceOf(LockLostException.class)
        .hasMessageContainingAll("may have changed its own key", "keyPrefix");
  }

  @Test
  void lossWithKeyPrefixHasNoHint() {
    ReactiveLocker prefixed =
        buildLocker(
            ReactiveLocker.builder(
                RedisLockStore.builder(client, RedisURI.create(proxy.uri()))
                    .keyPrefix("lock:")
                    .build()));

    assertThat(failureOfBodyThatDeletes(prefixed, "lock:key"))
        .isInstanceOf(LockLostException.class)
        .hasMessageNotContaining("keyPrefix");
  }
}
