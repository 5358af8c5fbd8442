// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.redis;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.redis.command.KeyNames;
import io.monolock.redis.locks.ScriptStore;
import io.monolock.redis.waiting.WakeUps;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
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
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeSet;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/**
 * The same seeded store calls have the same replies and effects on the simulated and a real Redis.
 */
@ExtendWith({LuaAvailable.class, RedisExtension.class})
@Tag("thorough")
class DifferentialTest {
  private static final int SEEDS = 12;
  private static final int CALLS = 200;
  private static final List<LockKeys> KEYS =
      List.of(LockKeys.of("a"), LockKeys.of("a"), LockKeys.of("b"), LockKeys.of(Set.of("a", "b")));
  private static final List<Mode> MODES =
      List.of(
          Mode.EXCLUSIVE, new Mode(1, true), new Mode(3, false), new Mode(Mode.UNLIMITED, false));

  @Test
  void simulatedRedisMatchesRealRepliesAndKeys(RedisServer server) {
    Set<String> scripts = new TreeSet<>();
    boolean overflowed = false;
    for (int seed = 1; seed <= SEEDS; seed++) {
      server.command("FLUSHALL");
      ComparingTransport transport = new ComparingTransport(server);
      LockStore store =
          new ScriptStore(
              transport, new WakeUps(), new KeyNames("", false), Schedulers.parallel(), true);
      if (seed % 5 == 0) {
        store.becomeMember();
      }
      SplittableRandom random = new SplittableRandom(seed);
      // With few tokens, calls hit their own locks; with many, they fill the queues.
      int tokens = seed % 3 == 0 ? 100 : 4;
      for (int i = 0; i < CALLS; i++) {
        call(store, random, tokens, seed % 5 == 0).onErrorComplete(StoreFailure.class).block();

        assertThat(transport.differences).as("seed %d, call %d", seed, i).isEmpty();
        overflowed |= transport.keyspace.peek("a" + KeyNames.OVERFLOW) != null;
      }
      scripts.addAll(transport.scripts);
    }
    assertThat(overflowed).isTrue();
    assertThat(scripts)
        .contains("acquire_fair from", "acquire_shared from", "holders_of", "shares");
  }

  private static Mono<?> call(
      LockStore store, SplittableRandom random, int tokens, boolean isMember) {
    LockKeys keys = KEYS.get(random.nextInt(KEYS.size()));
    Mode mode = MODES.get(random.nextInt(MODES.size()));
    LockStore view = store.in(isMember && mode.fair() ? Mode.EXCLUSIVE : mode);
    String token = "%022d".formatted(random.nextInt(tokens));
    String next = "%022d".formatted(random.nextInt(tokens));
    Duration ttl = Duration.ofHours(1 + random.nextInt(3));
    boolean fenced = mode.permits() == 1 && random.nextInt(3) == 0;
    Turn turn =
        new Turn(Duration.ofMillis(random.nextInt(tokens > 4 ? 2 : 2_000)), random.nextBoolean());
    String key = keys.asList().get(0);
    return switch (random.nextInt(tokens > 4 ? 40 : 16)) {
      case 0, 1 -> view.acquire(new AcquireRequest(keys, token, "metadata", ttl, fenced));
      case 2 -> view.extend(new ExtendRequest(keys, token, ttl));
      case 3, 4 -> view.release(new ReleaseRequest(keys, token, Duration.ZERO));
      case 5 -> view.release(new ReleaseRequest(keys, token, ttl));
      case 6 -> view.remaining(keys, token);
      case 7 ->
          view.transfer(token, new AcquireRequest(keys, next, "", ttl, fenced).withTurn(turn))
              .flatMap(Transfer::grant);
      case 8, 9 -> view.leave(keys, token);
      case 10 ->
          ((ScriptStore) store)
              .memberOperations()
              .raiseFence(keys, token, random.nextLong(1L << 52));
      case 11 -> view.holders(key).collectList();
      case 12 -> view.forceRelease(key);
      case 13 -> view.park(new AcquireRequest(keys, token, "", ttl, fenced));
      default -> view.acquire(new AcquireRequest(keys, token, "", ttl, fenced).withTurn(turn));
    };
  }
}
