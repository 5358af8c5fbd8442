// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.LockType.token;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisURI;
import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.ReleaseRequest;
import io.monolock.test.CommandProxy;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntFunction;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** The work that semaphores cause in Redis is bounded, whatever their waiters and weights. */
@ExtendWith(RedisExtension.class)
@Tag("thorough")
class SemaphoreLoadTest extends RedisStoreTestBase {

  private static final int HOLDERS = 20;
  private static final int WEIGHT = 5_000;
  private static final Mode BUDGET = new Mode(HOLDERS * WEIGHT, false);
  private static final LockOptions OPTIONS = LockOptions.of(LONG).waitAtMost(LONG);

  private final RedisServer server;
  private final RedisLockStore store;

  SemaphoreLoadTest(RedisServer server) {
    this.server = server;
    this.store = storeOn(server);
  }

  private static List<Boolean> forAllHolders(IntFunction<Mono<Boolean>> call) {
    return result(Flux.range(0, HOLDERS).flatMap(call::apply).collectList());
  }

  private void acquireAll() {
    LockStore heavy = store.in(BUDGET).weighted(WEIGHT);
    forAllHolders(
        i -> heavy.acquire(new AcquireRequest(A, token(i), "", LONG, false)).thenReturn(true));
    assertThat(server.commandAsLong("ZCARD", "lock:a:shared")).isEqualTo(HOLDERS * WEIGHT);
  }

  @Test
  void batchesOfHeavyHoldersAreLimitedByWeight() {
    acquireAll();
    AtomicLong maxTokensPerScript = new AtomicLong();
    CommandProxy.Rule countsTokens =
        command -> {
          long tokens = command.stream().filter(word -> word.startsWith("waiter-")).count();
          maxTokensPerScript.accumulateAndGet(tokens, Math::max);
          return Optional.empty();
        };
    try (CommandProxy proxy = CommandProxy.before(server, () -> countsTokens)) {
      RedisLockStore observed =
          closedAfterTest(RedisLockStore.create(client, RedisURI.create(proxy.uri())));
      result(observed.warmUp());
      LockStore heavy = observed.in(BUDGET).weighted(WEIGHT);

      assertThat(forAllHolders(i -> heavy.extend(new ExtendRequest(A, token(i), LONG))))
          .containsOnly(true);
      assertThat(forAllHolders(i -> heavy.release(new ReleaseRequest(A, token(i), Duration.ZERO))))
          .containsOnly(true);
    }

    assertThat(maxTokensPerScript).hasValueBetween(1, 3);
    assertThat(server.commandAsLong("DBSIZE")).isZero();
  }

  @Test
  void scriptsLimitBatchesWhenSenderDoesNotKnowWeights() {
    acquireAll();
    LockStore unweighted = store.in(BUDGET);
    long before = calls(server, "evalsha");

    assertThat(forAllHolders(i -> unweighted.extend(new ExtendRequest(A, token(i), LONG))))
        .containsOnly(true);
    long afterExtensions = calls(server, "evalsha");
    assertThat(
            forAllHolders(i -> unweighted.release(new ReleaseRequest(A, token(i), Duration.ZERO))))
        .containsOnly(true);

    assertThat(afterExtensions - before).isGreaterThanOrEqualTo(HOLDERS / 3);
    assertThat(calls(server, "evalsha") - afterExtensions).isGreaterThanOrEqualTo(HOLDERS / 3);
    assertThat(server.commandAsLong("DBSIZE")).isZero();
  }

  private ReactiveLocker lockerOver(RedisLockStore redis) {
    return closedAfterTest(ReactiveLocker.builder(redis).commandTimeout(TIMEOUT));
  }

  private long entries() {
    return result(store.list("lock:a").single()).queued().orElseThrow();
  }

  @ParameterizedTest
  @ValueSource(strings = {"one key", "own tokens", "own key sets"})
  void lockerKeepsTwoEntriesInAFullSemaphoreAndServesAllLater(String callers) {
    ReactiveLocker locker = lockerOver(store);
    LockOptions permit = OPTIONS.permits(32);
    Lock all = result(locker.acquire("lock:a", permit.weight(32)));
    IntFunction<Mono<Integer>> call =
        i ->
            switch (callers) {
              case "own tokens" -> locker.withLock("lock:a", permit.token(token(i)), Mono.just(i));
              case "own key sets" ->
                  locker.withLock(List.of("lock:a", "user:" + i), permit, Mono.just(i));
              default -> locker.withLock("lock:a", permit, Mono.just(i));
            };
    CompletableFuture<Long> served = Flux.range(0, 100).flatMap(call::apply).count().toFuture();

    await().atMost(TIMEOUT).during(Duration.ofMillis(500)).until(() -> entries() == 2);
    result(all.release());

    assertThat(served).succeedsWithin(TIMEOUT).isEqualTo(100L);
  }

  // Windows widen with the round trip, so other JVMs on the same cores would raise the count.
  @Tag("alone")
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void scriptsPerGrantDoNotGrowWithBacklog(boolean suppliesTokens) {
    int lockers = 16;
    int callers = 1_000;
    List<ReactiveLocker> fleet =
        Stream.generate(() -> lockerOver(storeOn(server))).limit(lockers).toList();
    LockOptions permit = OPTIONS.permits(32);
    IntFunction<Mono<Long>> call =
        i ->
            fleet
                .get(i % lockers)
                .withLock(
                    "lock:a",
                    suppliesTokens ? permit.token(token(i)) : permit,
                    Mono.delay(Duration.ofMillis(50 + i % 100)));
    long before = calls(server, "evalsha");

    Flux.range(0, callers).flatMap(call::apply, callers).blockLast(LONG);

    assertThat(calls(server, "evalsha") - before).isLessThan(15L * callers);
  }

  @Test
  void waitersThatLackAnotherKeyDoNotHoldBackLaterOnes() {
    ReactiveLocker locker = lockerOver(store);
    LockOptions permit = OPTIONS.permits(32);
    result(locker.acquire("lock:a", permit));
    for (int i = 0; i < 4; i++) {
      server.command("SET", "user:" + i, "another client");
      var unused = locker.acquire(List.of("lock:a", "user:" + i), permit).toFuture();
    }
    server.command("SET", "user:last", "another client");
    var last = locker.acquire(List.of("lock:a", "user:last"), permit).toFuture();
    await().atMost(TIMEOUT).during(Duration.ofMillis(1_200)).until(() -> entries() == 5);

    server.command("DEL", "user:last");

    assertThat(last).succeedsWithin(TIMEOUT);
  }
}
