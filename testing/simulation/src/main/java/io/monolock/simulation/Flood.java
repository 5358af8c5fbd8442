// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import io.monolock.LockOptions;
import io.monolock.simulation.check.Load;
import io.monolock.simulation.world.Link;
import io.monolock.store.LockKeys;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;

/**
 * One locker asks for more locks on distinct keys than its healthy servers can grant in time, and
 * keeps each for several TTLs. Times are in nanoseconds.
 */
enum Flood {
  ONE_SERVER(1),
  QUORUM(3);

  private static final long MILLI = 1_000_000;
  private static final long SECOND = 1_000 * MILLI;
  private static final Duration TTL = Duration.ofSeconds(2);
  private static final Duration HOLD = TTL.multipliedBy(2);

  private record LongHold(String key, boolean shared, Duration waitAtMost)
      implements Caller.Action {
    @Override
    public void run(OperationContext context) {
      LockOptions options = LockOptions.of(TTL).shared(shared).waitAtMost(waitAtMost);
      context.hold(List.of(LockKeys.of(key)), new CallOptions(options, SECOND), HOLD);
    }
  }

  private final int servers;

  Flood(int servers) {
    this.servers = servers;
  }

  Plan plan(long seed, Catalog catalog, SeededRandom random) {
    long latency = random.duration(MILLI / 5, 2 * MILLI);
    long serviceTime = random.duration(3 * MILLI, 6 * MILLI);
    int calls = random.between(200, 300);
    boolean shared = random.oneIn(2);
    Duration waitAtMost = random.pick(List.of(Duration.ZERO, Duration.ofSeconds(20)));
    List<Plan.Work> work =
        IntStream.range(0, calls)
            .mapToObj(i -> new LongHold("key" + i, shared, waitAtMost))
            .map(hold -> new Plan.Work(0, 0, List.of(new Caller.Step(hold, random.seed(), 0))))
            .toList();
    Duration turn = Duration.ofMillis(100);
    Link.Latency link = new Link.Latency(latency, latency, 0, 1, false);
    Swarm swarm = Swarm.forLoad(catalog, servers, 1, 1, link, turn, Parking.OFF);
    Load load =
        new Load(
            List.of(latency),
            null,
            HOLD.toNanos(),
            turn.toNanos(),
            6 * SECOND,
            Long.MAX_VALUE,
            calls,
            false,
            false,
            serviceTime);
    return new Plan(seed, swarm, work, List.of(), load);
  }
}
