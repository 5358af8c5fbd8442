// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.memory.InMemoryLockStore;
import io.monolock.store.Grant;
import io.monolock.store.Holder;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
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
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import reactor.core.publisher.Mono;

/**
 * Random sequences of calls in all modes have the same answers in memory as on Redis. Times to live
 * are minutes that differ, so that an answer tells which one it is about. {@code
 * -Dmonolock.twin.sequences} says how many sequences.
 */
@ExtendWith(RedisExtension.class)
class TwinStoresTest extends StoreOnRedis {

  private static final int SEQUENCES = Integer.getInteger("monolock.twin.sequences", 150);
  private static final int LENGTH = 30;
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

  TwinStoresTest(RedisServer server) {
    this.server = server;
  }

  /** A call that can be made to both, drawn once. */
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

    static Call drawn(Random random) {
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
        case 0, 1, 2, 3, 4 -> answer(store.acquire(keys, token, metadata, ttl, isFenced));
        case 5, 6, 7, 8 -> answer(store.acquire(keys, token, metadata, ttl, isFenced, turn));
        case 9 -> answer(store.extend(keys, token, ttl));
        case 10, 11 -> answer(store.release(keys, token, Duration.ZERO));
        case 12 -> answer(store.release(keys, token, ttl));
        case 13 -> answer(store.remaining(keys, token));
        case 14 ->
            isTransfer
                ? answer(store.transfer(keys, token, other, metadata, ttl, false))
                : answer(
                    store.inspect(key).map(Holder::remaining).defaultIfEmpty(Optional.empty()));
        case 15 ->
            isTransfer
                ? answer(store.transfer(keys, token, other, metadata, ttl, false, turn))
                : answer(store.leave(keys, token));
        case 16 -> answer(store.holders(key).collectList());
        default ->
            turn.hasPlace() && turn.waited().isZero()
                ? answer(store.forceRelease(key))
                : answer(store.holders(key).collectList());
      };
    }
  }

  private static Object answer(Mono<?> call) {
    try {
      return told(call.block(TIMEOUT));
    } catch (StoreFailure e) {
      return e.reason();
    }
  }

  /** What the answer says, with times in minutes, as they are read some milliseconds later. */
  private static Object told(Object answer) {
    if (answer instanceof Duration time) {
      return minutes(time);
    } else if (answer instanceof Grant.Busy busy) {
      return "busy " + busy.ahead() + busy.shared() + busy.remaining().map(TwinStoresTest::minutes);
    } else if (answer instanceof Grant.Granted granted) {
      return granted.fencingToken().isPresent()
          ? "granted fenced " + granted.fresh()
          : "granted " + granted.fresh() + granted.awaited();
    } else if (answer instanceof Transfer transfer) {
      return "transfer " + transfer.released() + " " + told(transfer.grant());
    } else if (answer instanceof Holder holder) {
      return holder.metadata() + " " + holder.remaining().map(TwinStoresTest::minutes);
    } else if (answer instanceof Optional<?> optional) {
      return optional.map(TwinStoresTest::told).map(Object::toString).orElse("none");
    } else if (answer instanceof List<?> list) {
      // holders of the same time to live are in any order
      return list.stream()
          .map(TwinStoresTest::told)
          .map(Object::toString)
          .sorted()
          .collect(Collectors.joining(", "));
    }
    return answer;
  }

  private static long minutes(Duration time) {
    return Math.round(time.toMillis() / 60_000.0);
  }

  @Test
  void theSameCallsHaveTheSameAnswers() {
    long seed = Long.getLong("monolock.twin.seed", 1);
    Random random = new Random(seed);
    RedisLockStore redis = storeOn(server);
    for (int i = 0; i < SEQUENCES; i++) {
      server.command("FLUSHALL");
      LockStore memory = InMemoryLockStore.create();
      List<Object> story = new ArrayList<>();
      for (int j = 0; j < LENGTH; j++) {
        Call call = Call.drawn(random);
        Object inMemory = call.on(memory);
        Object onRedis = call.on(redis);
        story.add("\n" + call + " -> " + onRedis);
        assertThat(inMemory).as("seed %d, sequence %d: %s", seed, i, story).isEqualTo(onRedis);
      }
    }
  }
}
