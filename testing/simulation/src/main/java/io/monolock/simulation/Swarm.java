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
 * What one run is like: which of all that could be there is there. A run that had everything would
 * never reach some states.
 *
 * @param servers 1, or the members of a quorum
 * @param places how many processes
 * @param observed whether lockers have observers, which throw at times
 * @param observedSneakily whether they throw checked exceptions, too
 * @param isNew whether the quorum begins with this run
 * @param isDeclared whether a new one is declared, or else has to wait
 * @param tightTimeouts whether commands may be given up though nothing is wrong
 * @param longestHop how long a signal waits for a thread at most, in nanoseconds
 * @param modes of the locks, from which each caller draws
 * @param tokenAccess whether every caller reads its token
 * @param settings of the lockers, from which each process draws its own
 */
record Swarm(
    Catalog catalog,
    int servers,
    int places,
    int keys,
    SimulatedStore.Abilities abilities,
    boolean observed,
    boolean observedSneakily,
    boolean isNew,
    boolean isDeclared,
    boolean tightTimeouts,
    long longestHop,
    Link.Speed speed,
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

  /** Of one locker. */
  record Settings(Duration commandTimeout, Duration turn) {}

  private static Duration millis(long millis) {
    return Duration.ofMillis(millis);
  }

  /**
   * Draws one.
   *
   * @param ofModes decides the modes of locks, the access to tokens, parking and weights, and
   *     nothing else
   * @param ofSlots decides only whether the keys are in different slots
   */
  static Swarm draw(Catalog catalog, Chance random, Chance ofModes, Chance ofSlots) {
    boolean mayBeQuorum = random.oneIn(3);
    List<Mode> modes = modes(mayBeQuorum, ofModes);
    TokenAccess tokenAccess = catalog.pick(TokenAccess.READ, ofModes);
    Parking parking = catalog.pick(Parking.OFF, ofModes);
    // An attempt is parked only if many conditions hold, which independent draws rarely meet.
    boolean parksOften = parking == Parking.ON && ofModes.oneIn(4);
    boolean quorum = mayBeQuorum && !parksOften;
    boolean tight = random.oneIn(4) && !parksOften;
    Link.Speed speed = speed(random, parksOften);
    boolean partitions =
        !quorum && catalog.pick(Slots.ONE, ofSlots) == Slots.SEVERAL && ofSlots.oneIn(2);
    return new Swarm(
        catalog,
        !quorum ? 1 : random.oneIn(8) ? 5 : 3,
        random.between(2, 5),
        parksOften ? 1 : random.pick(List.of(1, 1, 2, 3, 4)),
        new SimulatedStore.Abilities(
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
        speed,
        parksOften ? withOrderedMode(modes, ofModes) : modes,
        tokenAccess,
        parking,
        catalog.pick(Weights.UNIFORM, ofModes),
        settings(tight, parksOften ? 2_000 : longestCommand(speed, quorum), random),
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

  /** Returns one server with notifications, for callers that bring their own options. */
  static Swarm forLoad(
      Catalog catalog, int processes, int keys, Link.Speed speed, Duration turn, Parking parking) {
    return new Swarm(
        catalog,
        1,
        processes,
        keys,
        new SimulatedStore.Abilities(true, true, false, false, keys > 1),
        false,
        false,
        false,
        false,
        false,
        50 * MICRO,
        speed,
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

  /** Half of all deployments have exclusive locks only. */
  private static List<Mode> modes(boolean quorum, Chance random) {
    if (random.oneIn(2)) {
      return List.of(Mode.EXCLUSIVE);
    }
    Mode shared = new Mode(Mode.UNLIMITED, false);
    Mode permits = new Mode(random.between(2, 4), false);
    Mode more = new Mode(permits.permits() + 1, false);
    Mode alone = quorum || random.oneIn(2) ? Mode.EXCLUSIVE : new Mode(1, true);
    List<List<Mode>> mixed =
        List.of(
            List.of(shared),
            List.of(shared, alone),
            List.of(shared, shared, shared, alone),
            List.of(permits),
            List.of(permits, alone),
            List.of(permits, more),
            List.of(permits, shared, alone),
            List.of(alone),
            List.of(alone, Mode.EXCLUSIVE));
    return random.pick(quorum ? mixed.subList(0, 3) : mixed);
  }

  private static List<Mode> withOrderedMode(List<Mode> modes, Chance random) {
    Mode ordered = random.oneIn(2) ? new Mode(1, true) : new Mode(2, false);
    return Stream.concat(Stream.of(ordered, ordered, ordered), modes.stream()).toList();
  }

  private static List<Fault> faults(Catalog catalog, boolean parksOften, Chance random) {
    List<Fault> faults = new ArrayList<>(random.subset(catalog.values(Fault.class), 25));
    if (parksOften) {
      faults.addAll(List.of(Fault.WHILE_PARKED, Fault.WHILE_PARKED));
    }
    return List.copyOf(faults);
  }

  /** A time within which a command is answered when nothing is wrong. */
  private static long longestCommand(Link.Speed speed, boolean quorum) {
    long roundTrip = 2 * speed.most() * speed.waitFactor() * (speed.spikes() > 0 ? 6 : 1);
    return Math.min(20_000, 300 + (quorum ? 20 : 8) * roundTrip / MILLI);
  }

  private static List<Settings> settings(boolean tight, long longest, Chance random) {
    List<Settings> settings = new ArrayList<>();
    for (int i = random.between(1, 2); i > 0; i--) {
      settings.add(
          new Settings(
              millis(tight ? 4 + random.below(60) : longest + random.below(2_000)),
              random.pick(List.of(millis(0), millis(5), millis(20), millis(100)))));
    }
    return List.copyOf(settings);
  }

  private static Link.Speed speed(Chance random, boolean isNear) {
    long drawn = random.pick(List.of(300 * MICRO, 300 * MICRO, 2 * MILLI, 20 * MILLI, 80 * MILLI));
    long most = isNear ? Math.min(drawn, 2 * MILLI) : drawn;
    int waitFactor = random.oneIn(4) ? random.between(2, 8) : 1;
    return new Link.Speed(most / 10, most, random.oneIn(3) ? 5 : 0, waitFactor, random.oneIn(8));
  }

  private static List<Ending> withWaiting(List<Ending> endings) {
    List<Ending> all = new ArrayList<>(endings);
    all.add(Ending.WAITS);
    return List.copyOf(all);
  }

  /** Which kind of store it is, in words; empty for one server without replicas. */
  String kind() {
    if (servers == 1) {
      return abilities.isReplicated() ? " with a replica" : "";
    }
    return isNew ? " in a new quorum" : " in an old quorum";
  }

  /** How long a lock may live at most. */
  Duration largestTtl() {
    Duration largest = ttls.stream().max(Duration::compareTo).orElseThrow();
    return features.contains(CallOptions.Feature.HOLD_AT_LEAST)
        ? largest.multipliedBy(CallOptions.LONGEST_HOLD)
        : largest;
  }
}
