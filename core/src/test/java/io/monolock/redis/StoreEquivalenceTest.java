// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.memory.InMemoryLockStore;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.Holder;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.StoreFailure;
import io.monolock.store.Transfer;
import io.monolock.store.Turn;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import reactor.core.publisher.Mono;

/**
 * Random call sequences in all modes give the same results in memory and on Redis. TTLs are random
 * whole minutes, so a result shows which TTL it refers to. {@code -Dmonolock.twin.sequences} sets
 * the number of sequences.
 */
@ExtendWith(RedisExtension.class)
class StoreEquivalenceTest extends RedisStoreTestBase {

  private static final int SEQUENCES = Integer.getInteger("monolock.twin.sequences", 150);
  private static final int LENGTH = 30;

  /** After a second, a queue entry's age affects the results, and it differs between the stores. */
  private static final Duration COMPARABLE_FOR = Duration.ofMillis(950);

  private static final List<String> TOKENS =
      List.of("Alice-Alice-Alice-Alic", "Bob_Bob_Bob_Bob_Bob_Bo", "Carol_Carol_Carol_Caro");
  private static final List<LockKeys> KEYS = List.of(A, B, AB);
  private static final List<Mode> MODES =
      List.of(
          Mode.EXCLUSIVE,
          new Mode(1, true),
          new Mode(2, false),
          new Mode(3, false),
          new Mode(Mode.UNLIMITED, false));

  private final RedisServer server;

  StoreEquivalenceTest(RedisServer server) {
    this.server = server;
  }

  /** A randomly drawn call that is applied to both stores. */
  private record Call(
      int kind,
      Mode mode,
      LockKeys keys,
      String token,
      String other,
      String metadata,
      Duration ttl,
      boolean isFenced,
      Turn turn) {

    static Call draw(Random random) {
      Mode mode = MODES.get(random.nextInt(MODES.size()));
      return new Call(
          random.nextInt(18),
          mode,
          KEYS.get(random.nextInt(KEYS.size())),
          TOKENS.get(random.nextInt(TOKENS.size())),
          TOKENS.get(random.nextInt(TOKENS.size())),
          random.nextBoolean() ? "" : "of " + random.nextInt(100),
          Duration.ofMinutes(1 + random.nextInt(60)),
          mode.permits() == 1 && random.nextInt(4) == 0,
          new Turn(Duration.ofSeconds(10 * random.nextInt(6)), random.nextBoolean()));
    }

    Object on(LockStore any) {
      LockStore store = any.in(mode);
      String key = keys.asList().get(0);
      boolean isTransfer = !token.equals(other);
      return switch (kind) {
        case 0, 1, 2, 3, 4 ->
            outcome(store.acquire(new AcquireRequest(keys, token, metadata, ttl, isFenced)));
        case 5, 6, 7, 8 ->
            outcome(
                store.acquire(
                    new AcquireRequest(keys, token, metadata, ttl, isFenced).withTurn(turn)));
        case 9 -> outcome(store.extend(new ExtendRequest(keys, token, ttl)));
        case 10, 11 -> outcome(store.release(new ReleaseRequest(keys, token, Duration.ZERO)));
        case 12 -> outcome(store.release(new ReleaseRequest(keys, token, ttl)));
        case 13 -> outcome(store.remaining(keys, token));
        case 14 ->
            isTransfer
                ? outcome(
                    store.transfer(token, new AcquireRequest(keys, other, metadata, ttl, false)))
                : outcome(
                    store.inspect(key).map(Holder::remaining).defaultIfEmpty(Optional.empty()));
        case 15 ->
            isTransfer
                ? outcome(
                    store.transfer(
                        token,
                        new AcquireRequest(keys, other, metadata, ttl, false).withTurn(turn)))
                : outcome(store.leave(keys, token));
        case 16 -> outcome(store.holders(key).collectList());
        default ->
            turn.hasPlace() && turn.waited().isZero()
                ? outcome(store.forceRelease(key))
                : outcome(store.holders(key).collectList());
      };
    }
  }

  private static Object outcome(Mono<?> call) {
    try {
      return describe(call.block(TIMEOUT));
    } catch (StoreFailure e) {
      return e.reason();
    }
  }

  /**
   * Describes a result with times rounded to minutes, because the stores are read milliseconds
   * apart.
   */
  private static Object describe(Object result) {
    if (result instanceof Duration time) {
      return minutes(time);
    } else if (result instanceof Grant.Busy busy) {
      return "busy "
          + busy.ahead()
          + busy.shared()
          + busy.remaining().map(StoreEquivalenceTest::minutes);
    } else if (result instanceof Grant.Granted granted) {
      return granted.fencingToken().isPresent()
          ? "granted fenced " + granted.fresh()
          : "granted " + granted.fresh() + granted.awaited();
    } else if (result instanceof Transfer transfer) {
      return "transfer " + transfer.released() + " " + outcome(transfer.grant());
    } else if (result instanceof Holder holder) {
      return holder.metadata() + " " + holder.remaining().map(StoreEquivalenceTest::minutes);
    } else if (result instanceof Optional<?> optional) {
      return optional.map(StoreEquivalenceTest::describe).map(Object::toString).orElse("none");
    } else if (result instanceof List<?> list) {
      // Holders with the same TTL may be in any order.
      return list.stream()
          .map(StoreEquivalenceTest::describe)
          .map(Object::toString)
          .sorted()
          .collect(Collectors.joining(", "));
    }
    return result;
  }

  private static long minutes(Duration time) {
    return Math.round(time.toMillis() / 60_000.0);
  }

  @Test
  void inMemoryAndRedisStoresReturnSameResults() {
    long seed = Long.getLong("monolock.twin.seed", 1);
    Random random = new Random(seed);
    RedisLockStore redis = storeOn(server);
    int comparedCalls = 0;
    for (int i = 0; comparedCalls < SEQUENCES * LENGTH; i++) {
      server.command("FLUSHALL");
      LockStore memory = InMemoryLockStore.create();
      List<Object> history = new ArrayList<>();
      List<Call> calls = Stream.generate(() -> Call.draw(random)).limit(LENGTH).toList();
      long start = System.nanoTime();
      for (Call call : calls) {
        Object inMemory = call.on(memory);
        Object onRedis = call.on(redis);
        if (System.nanoTime() - start > COMPARABLE_FOR.toNanos()) {
          break;
        }
        comparedCalls++;
        history.add("\n" + call + " -> " + onRedis);
        assertThat(inMemory).as("seed %d, sequence %d: %s", seed, i, history).isEqualTo(onRedis);
      }
    }
  }
}
