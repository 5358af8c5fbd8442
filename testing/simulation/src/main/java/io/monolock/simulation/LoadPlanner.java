// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import io.monolock.LockOptions;
import io.monolock.simulation.check.Load;
import io.monolock.simulation.world.Link;
import io.monolock.store.LockKeys;
import io.monolock.store.Mode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import reactor.util.retry.Retry;

/** Draws the processes and the calls of a {@link Workload}. Times are in nanoseconds. */
final class LoadPlanner {
  private static final long MILLI = 1_000_000;
  private static final long SECOND = 1_000 * MILLI;
  private static final int MAX_CALLS = 1_600;

  /** The length of an uneven load, in holds. */
  private static final int UNEVEN_HOLDS = 16;

  /**
   * A call whose body takes a fixed time.
   *
   * @param nested the keys of each lock, outermost first
   */
  private record Hold(
      List<LockKeys> nested,
      Mode mode,
      int weight,
      boolean fenced,
      boolean suppliesToken,
      Duration waitAtMost,
      Duration firstPause,
      Duration time,
      boolean isAwaited)
      implements Caller.Action {

    @Override
    public void run(OperationContext context) {
      Retry retry =
          Retry.backoff(Long.MAX_VALUE, firstPause).maxBackoff(Duration.ofSeconds(1)).jitter(0);
      LockOptions options =
          LockOptions.of(Duration.ofSeconds(30))
              .waitAtMost(waitAtMost)
              .retry(retry)
              .permits(mode.permits())
              .weight(weight)
              .fair(mode.fair())
              .fenced(fenced && mode.permits() == 1 && nested.get(0).size() == 1);
      options = suppliesToken ? options.token(context.random().token()) : options;
      context.hold(nested, new CallOptions(options, SECOND), time);
    }
  }

  private final long seed;
  private final Catalog catalog;
  private final SeededRandom random;
  private final boolean fenced;

  /** With a long backoff, retries cannot hide a lost notification. */
  private final Duration firstPause;

  private final List<Plan.Work> work = new ArrayList<>();
  private final List<Plan.ScheduledFault> faults = new ArrayList<>();
  private List<Long> latencies;
  private int keys = 1;
  private boolean nests;
  private boolean awaitsCalls;
  private boolean isSteady;
  private Mode mode = Mode.EXCLUSIVE;
  private int maxWeight = 1;
  private boolean suppliesTokens;
  private Duration waitAtMost = Duration.ofSeconds(20);
  private long hold;
  private long duration = 4 * SECOND;
  private long clearsBy = Long.MAX_VALUE;
  private boolean isUniform = true;

  LoadPlanner(long seed, Catalog catalog, SeededRandom random) {
    this.seed = seed;
    this.catalog = catalog;
    this.random = random;
    long nearest = random.duration(MILLI / 5, 10 * MILLI);
    long farthest = nearest * random.between(1, 3);
    int processes = random.pick(List.of(1, 2, 4, 8, 16, 24, 32));
    this.latencies =
        LongStream.range(0, processes).mapToObj(i -> random.duration(nearest, farthest)).toList();
    this.fenced = random.oneIn(2);
    this.hold = random.time(5, 40);
    this.firstPause = Duration.ofMillis(random.pick(List.of(50, 1_000)));
  }

  int between(int min, int max) {
    return random.between(min, max);
  }

  /** Returns a mode that limits the number of holders. */
  Mode anyLimited() {
    return random.pick(
        List.of(Mode.EXCLUSIVE, new Mode(1, true), new Mode(random.between(2, 6), false)));
  }

  LoadPlanner mode(Mode chosen) {
    mode = chosen;
    return this;
  }

  /** Gives each call a weight from 1 to the given one. */
  LoadPlanner weights(int max) {
    maxWeight = max;
    isUniform &= max == 1;
    return this;
  }

  /** Gives each call a caller-supplied token in a third of the scenarios. */
  LoadPlanner sometimesWithTokens() {
    suppliesTokens = random.oneIn(3);
    return this;
  }

  LoadPlanner holdFor(int minMillis, int maxMillis) {
    hold = random.time(minMillis, maxMillis);
    duration = 8 * SECOND;
    return this;
  }

  LoadPlanner atMostProcesses(int max) {
    latencies = latencies.subList(0, Math.min(max, latencies.size()));
    return this;
  }

  LoadPlanner timeOutAfter(int minMillis, int maxMillis) {
    waitAtMost = Duration.ofNanos(random.time(minMillis, maxMillis));
    return this;
  }

  /** Adds callers that arrive independently of each other, at a share of the key's capacity. */
  LoadPlanner arrivals(double minShare, double maxShare) {
    double share = minShare + (maxShare - minShare) * random.below(101) / 100;
    duration = share < 1 ? 8 * SECOND : duration;
    long switching = Load.switchTime(latencies);
    // Longer bodies keep the share while they bound the number of calls.
    hold = Math.max(hold, (long) (share * mode.permits() * duration / MAX_CALLS) - switching);
    long calls = (long) (share * mode.permits() * duration / (hold + switching));
    for (int i = 0; i < calls; i++) {
      add(anyProcess(), random.below((int) (duration / 1_000)) * 1_000L, List.of(step(mode, hold)));
    }
    return this;
  }

  LoadPlanner drain() {
    add(anyProcess(), SECOND, List.of(step(Mode.EXCLUSIVE, 500 * MILLI)));
    isUniform = false;
    clearsBy = 4 * SECOND + 4 * hold;
    return this;
  }

  /** Queue entries may outlive the outage by 3 s. */
  LoadPlanner outage() {
    faults.add(new Plan.ScheduledFault(Fault.RESTART_KEPT, SECOND / 2, random.seed()));
    clearsBy = 6 * SECOND + 4 * hold;
    return this;
  }

  LoadPlanner burst(int callsPerProcess) {
    for (int i = 0; i < callsPerProcess * latencies.size(); i++) {
      add(i % latencies.size(), 0, List.of(step(mode, hold)));
    }
    return this;
  }

  /** Lasts long enough for a process among 32 to starve. */
  LoadPlanner loops() {
    duration = Math.max(duration, latencies.size() * SECOND / 2);
    for (int process = 0; process < latencies.size(); process++) {
      add(process, 0, Collections.nCopies((int) (duration / hold), step(mode, hold)));
    }
    return this;
  }

  /**
   * Adds looping callers: three for each permit in the first process, and a few in each other one.
   * Bodies vary in length, and end 5 to 14 times in the time that it takes to replace a queue
   * entry.
   */
  LoadPlanner unevenLoops() {
    drawSimilarLatencies();
    hold = mode.permits() * (Load.switchTime(latencies) + 5 * MILLI) / random.between(5, 14);
    duration = UNEVEN_HOLDS * hold;
    awaitsCalls = true;
    isSteady = true;
    for (int process = 0; process < latencies.size(); process++) {
      for (int i = process == 0 ? 3 * mode.permits() : mode.permits() / 6; i > 0; i--) {
        add(
            process,
            random.duration(1, hold),
            Stream.generate(() -> step(mode, hold / 2 + hold * random.below(100) / 100))
                .limit(UNEVEN_HOLDS)
                .toList());
      }
    }
    return this;
  }

  /** Adds groups of callers in some of the modes, each group in one process. */
  LoadPlanner mixed(List<Mode> all) {
    List<Mode> modes = random.subset(all, 60);
    for (int group = random.between(2, 12); group > 0; group--) {
      int process = anyProcess();
      long start = random.below(3_000) * MILLI;
      for (int i = random.between(1, 6); i > 0; i--) {
        add(process, start, List.of(step(random.pick(modes), random.time(5, 1_500))));
      }
    }
    isUniform = false;
    duration = 8 * SECOND;
    return this;
  }

  /** Adds groups of callers in one mode, each followed by a caller in another. */
  LoadPlanner localQueues(Mode first, Mode last) {
    for (int group = 0; group < 3; group++) {
      int process = anyProcess();
      long start = 2 * SECOND * group;
      for (int i = first.permits() + random.between(1, 2); i > 0; i--) {
        add(process, start, List.of(step(first, random.time(20, 1_500))));
      }
      add(process, start, List.of(step(last, hold)));
    }
    isUniform = false;
    duration = 8 * SECOND;
    return this;
  }

  /**
   * Adds one looping caller per process. The first locks all keys at once; each other one does the
   * same, locks one key, or nests two locks against the order of the slots.
   */
  LoadPlanner acrossSlots() {
    keys = random.between(2, 3);
    awaitsCalls = true;
    hold = random.time(30, 1_000);
    drawSimilarLatencies();
    List<String> all = IntStream.range(0, keys).mapToObj(i -> "key" + i).toList();
    boolean sharesLocker = random.oneIn(4);
    duration = 45 * SECOND;
    waitAtMost = Duration.ofMinutes(1);
    for (int caller = 0; caller < latencies.size(); caller++) {
      List<LockKeys> nested =
          switch (caller == 0 ? 0 : random.below(5)) {
            case 0 -> List.of(LockKeys.of(all));
            case 1 -> List.of(LockKeys.of(all.get(keys - 1)), LockKeys.of(all.get(0)));
            default -> List.of(LockKeys.of(random.pick(all)));
          };
      nests |= nested.size() > 1;
      Caller.Step step = step(nested, mode, hold);
      add(sharesLocker ? 0 : caller, 0, Collections.nCopies((int) (duration / hold), step));
    }
    return this;
  }

  /** Replaces the processes with a few whose latencies are within a factor of two. */
  private void drawSimilarLatencies() {
    long nearest = Collections.min(latencies);
    latencies =
        LongStream.range(0, random.between(2, 5))
            .mapToObj(i -> random.duration(nearest, 2 * nearest))
            .toList();
  }

  private int anyProcess() {
    return random.below(latencies.size());
  }

  private Caller.Step step(Mode lockMode, long time) {
    return step(List.of(LockKeys.of("key0")), lockMode, time);
  }

  private Caller.Step step(List<LockKeys> nested, Mode lockMode, long time) {
    int weight = maxWeight == 1 ? 1 : random.between(1, maxWeight);
    return new Caller.Step(
        new Hold(
            nested,
            lockMode,
            weight,
            fenced,
            suppliesTokens,
            waitAtMost,
            firstPause,
            Duration.ofNanos(time),
            awaitsCalls),
        random.seed(),
        0);
  }

  private void add(int process, long start, List<Caller.Step> steps) {
    work.add(new Plan.Work(process, start, steps));
  }

  Plan build() {
    Duration turn = Duration.ofMillis(random.pick(List.of(0, 20, 100, 100)));
    long farthest = Collections.max(latencies);
    Swarm swarm =
        Swarm.forLoad(
            catalog,
            1,
            latencies.size(),
            keys,
            new Link.Latency(farthest, farthest, 0, 1, false),
            turn,
            catalog.pick(Parking.OFF, random));
    Load load =
        new Load(
            latencies,
            isUniform ? mode : null,
            hold,
            turn.toNanos(),
            duration,
            clearsBy,
            keys,
            nests,
            isSteady,
            0);
    return new Plan(seed, swarm, List.copyOf(work), List.copyOf(faults), load);
  }
}
