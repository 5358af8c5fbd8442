// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import io.monolock.simulation.world.Link;
import io.monolock.simulation.world.SimulatedStore;
import io.monolock.store.Mode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * The configuration of one run. As in swarm testing, it enables only a random subset of the
 * features, because a run with all of them would never reach some states.
 *
 * @param servers 1, or the number of quorum members
 * @param processes the number of processes
 * @param observerThrows whether the observers throw occasionally
 * @param observerThrowsChecked whether they also throw checked exceptions
 * @param isNew whether the quorum is created at the start of this run
 * @param isDeclared whether a new quorum calls {@code declareNew}; otherwise it has to wait
 * @param tightTimeouts whether commands may time out without a fault
 * @param maxSchedulingDelay the longest scheduling delay of a signal, in nanoseconds
 * @param modes the lock modes from which each call draws
 * @param tokenAccess whether every caller reads its token
 * @param settings the locker settings from which each process draws
 */
record Swarm(
    Catalog catalog,
    int servers,
    int processes,
    int keys,
    SimulatedStore.Capabilities capabilities,
    boolean observerThrows,
    boolean observerThrowsChecked,
    boolean isNew,
    boolean isDeclared,
    boolean tightTimeouts,
    long maxSchedulingDelay,
    Link.Latency latency,
    List<Mode> modes,
    TokenAccess tokenAccess,
    Parking parking,
    Weights weights,
    List<Settings> settings,
    List<Operation> operations,
    List<Use> uses,
    List<Body> bodies,
    List<Ending> endings,
    List<CallOptions.Feature> features,
    List<Fault> faults,
    List<Duration> ttls,
    List<Duration> waits,
    List<Duration> pauses,
    List<Duration> holds) {

  private static final long MICRO = 1_000;
  private static final long MILLI = 1_000_000;

  /** The settings of one locker. */
  record Settings(Duration commandTimeout, Duration turn) {}

  private static Duration millis(long millis) {
    return Duration.ofMillis(millis);
  }

  /**
   * Draws a configuration.
   *
   * @param modeRandom decides only the lock modes, token access, parking and weights
   * @param slotRandom decides only whether the keys are in different slots
   */
  static Swarm draw(
      Catalog catalog, SeededRandom random, SeededRandom modeRandom, SeededRandom slotRandom) {
    boolean mayBeQuorum = random.oneIn(3);
    List<Mode> modes = modes(mayBeQuorum, modeRandom);
    TokenAccess tokenAccess = catalog.pick(TokenAccess.READ, modeRandom);
    Parking parking = catalog.pick(Parking.OFF, modeRandom);
    // An attempt is parked only if many conditions hold, which independent draws rarely meet.
    boolean parksOften = parking == Parking.ON && modeRandom.oneIn(4);
    boolean quorum = mayBeQuorum && !parksOften;
    boolean tight = random.oneIn(4) && !parksOften;
    Link.Latency latency = latency(random, parksOften);
    boolean partitions =
        !quorum && catalog.pick(Slots.ONE, slotRandom) == Slots.SEVERAL && slotRandom.oneIn(2);
    return new Swarm(
        catalog,
        !quorum ? 1 : random.oneIn(8) ? 5 : 3,
        random.between(2, 5),
        parksOften ? 1 : random.pick(List.of(1, 1, 2, 3, 4)),
        new SimulatedStore.Capabilities(
            !random.oneIn(3),
            !random.oneIn(4),
            !quorum && !parksOften && random.oneIn(6),
            random.oneIn(4),
            partitions),
        random.oneIn(2),
        random.oneIn(10),
        random.oneIn(2),
        !random.oneIn(3),
        tight,
        random.pick(List.of(0L, 50 * MICRO, 2 * MILLI)),
        latency,
        parksOften ? withOrderedMode(modes, modeRandom) : modes,
        tokenAccess,
        parking,
        catalog.pick(Weights.UNIFORM, modeRandom),
        settings(tight, parksOften ? 2_000 : longestCommand(latency, quorum), random),
        random.subset(catalog.values(Operation.class), 60),
        random.subset(catalog.values(Use.class), 60),
        random.subset(catalog.values(Body.class), 40),
        withWaiting(random.subset(catalog.values(Ending.class), 40)),
        random.subset(catalog.values(CallOptions.Feature.class), 25),
        faults(catalog, parksOften, random),
        parksOften
            ? random.some(millis(2_000), millis(30_000))
            : random.some(millis(20), millis(100), millis(400), millis(2_000), millis(30_000)),
        random.some(millis(5), millis(100), millis(1_000), millis(10_000)),
        random.some(millis(60), millis(300), millis(1_000), millis(20_000)),
        random.some(Duration.ZERO, millis(2), millis(30), millis(300), millis(3_000)));
  }

  /** Returns servers with notifications, for callers that bring their own options. */
  static Swarm forLoad(
      Catalog catalog,
      int servers,
      int processes,
      int keys,
      Link.Latency latency,
      Duration turn,
      Parking parking) {
    return new Swarm(
        catalog,
        servers,
        processes,
        keys,
        new SimulatedStore.Capabilities(true, true, false, false, keys > 1),
        false,
        false,
        false,
        false,
        false,
        50 * MICRO,
        latency,
        List.of(Mode.EXCLUSIVE),
        TokenAccess.UNREAD,
        parking,
        Weights.UNIFORM,
        List.of(new Settings(millis(2_000), turn)),
        List.of(),
        List.of(),
        List.of(),
        List.of(Ending.WAITS),
        List.of(),
        List.of(),
        List.of(millis(30_000)),
        List.of(),
        List.of(),
        List.of());
  }

  /** Half of all scenarios use only exclusive locks. */
  private static List<Mode> modes(boolean quorum, SeededRandom random) {
    if (random.oneIn(2)) {
      return List.of(Mode.EXCLUSIVE);
    }
    Mode shared = new Mode(Mode.UNLIMITED, false);
    Mode permits = new Mode(random.between(2, 4), false);
    Mode morePermits = new Mode(permits.permits() + 1, false);
    Mode exclusive = quorum || random.oneIn(2) ? Mode.EXCLUSIVE : new Mode(1, true);
    List<List<Mode>> mixed =
        List.of(
            List.of(shared),
            List.of(shared, exclusive),
            List.of(shared, shared, shared, exclusive),
            List.of(permits),
            List.of(permits, exclusive),
            List.of(permits, morePermits),
            List.of(permits, shared, exclusive),
            List.of(exclusive),
            List.of(exclusive, Mode.EXCLUSIVE));
    return random.pick(quorum ? mixed.subList(0, 3) : mixed);
  }

  private static List<Mode> withOrderedMode(List<Mode> modes, SeededRandom random) {
    Mode ordered = random.oneIn(2) ? new Mode(1, true) : new Mode(2, false);
    return Stream.concat(Stream.of(ordered, ordered, ordered), modes.stream()).toList();
  }

  private static List<Fault> faults(Catalog catalog, boolean parksOften, SeededRandom random) {
    List<Fault> faults = new ArrayList<>(random.subset(catalog.values(Fault.class), 25));
    if (parksOften) {
      faults.addAll(List.of(Fault.WHILE_PARKED, Fault.WHILE_PARKED));
    }
    return List.copyOf(faults);
  }

  /** Returns the longest time that a command takes without faults, in milliseconds. */
  private static long longestCommand(Link.Latency latency, boolean quorum) {
    long roundTrip =
        2 * latency.maxLatency() * latency.waitFactor() * (latency.spikes() > 0 ? 6 : 1);
    return Math.min(20_000, 300 + (quorum ? 20 : 8) * roundTrip / MILLI);
  }

  private static List<Settings> settings(boolean tight, long longest, SeededRandom random) {
    List<Settings> settings = new ArrayList<>();
    for (int i = random.between(1, 2); i > 0; i--) {
      settings.add(
          new Settings(
              millis(tight ? 4 + random.below(60) : longest + random.below(2_000)),
              random.pick(List.of(millis(0), millis(5), millis(20), millis(100)))));
    }
    return List.copyOf(settings);
  }

  private static Link.Latency latency(SeededRandom random, boolean isNear) {
    long drawn = random.pick(List.of(300 * MICRO, 300 * MICRO, 2 * MILLI, 20 * MILLI, 80 * MILLI));
    long maxLatency = isNear ? Math.min(drawn, 2 * MILLI) : drawn;
    int waitFactor = random.oneIn(4) ? random.between(2, 8) : 1;
    return new Link.Latency(
        maxLatency / 10, maxLatency, random.oneIn(3) ? 5 : 0, waitFactor, random.oneIn(8));
  }

  private static List<Ending> withWaiting(List<Ending> endings) {
    List<Ending> all = new ArrayList<>(endings);
    all.add(Ending.WAITS);
    return List.copyOf(all);
  }

  /** Describes the store for violation signatures; empty for one server without replicas. */
  String kind() {
    if (servers == 1) {
      return capabilities.isReplicated() ? " with a replica" : "";
    }
    return isNew ? " in a new quorum" : " in an old quorum";
  }

  /** Returns the longest time for which a lock can be stored without an extension. */
  Duration largestTtl() {
    Duration largest = ttls.stream().max(Duration::compareTo).orElseThrow();
    return features.contains(CallOptions.Feature.HOLD_AT_LEAST)
        ? largest.multipliedBy(CallOptions.LONGEST_HOLD)
        : largest;
  }
}
