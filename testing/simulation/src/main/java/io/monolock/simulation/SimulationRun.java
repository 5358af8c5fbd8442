// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.engine.LockerSnapshot;
import io.monolock.quorum.QuorumLockStore;
import io.monolock.quorum.QuorumSnapshot;
import io.monolock.simulation.check.AttemptRecorder;
import io.monolock.simulation.check.Call;
import io.monolock.simulation.check.CallRecorder;
import io.monolock.simulation.check.Checker;
import io.monolock.simulation.check.Coverage;
import io.monolock.simulation.check.Coverage.State;
import io.monolock.simulation.check.Handle;
import io.monolock.simulation.check.Load;
import io.monolock.simulation.check.Violation;
import io.monolock.simulation.world.Link;
import io.monolock.simulation.world.Server;
import io.monolock.simulation.world.SimulatedProcess;
import io.monolock.simulation.world.SimulatedStore;
import io.monolock.simulation.world.World;
import io.monolock.store.Holder;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** One execution of a plan, with its servers, processes, lockers and callers. */
final class SimulationRun {

  private static final long OLD_SERVER_AGE = 3_600_000_000_000L;
  private static final long LONGEST_WAIT = 3_000_000_000L;

  /** The time by which the initial {@code declareNew} has arrived. No fault starts earlier. */
  private static final long UNTIL_DECLARED = 1_000_000_000L;

  private static final long TICK = 10_000_000;
  private static final long SLICE = 100_000_000;

  /** A run that has sent more commands ends early. */
  private static final long MAX_COMMANDS = 2_000;

  private static final long MAX_COMMANDS_UNDER_LOAD = 10_000;

  private static final long UNTIL_QUIET = 16_000_000_000L;

  /** Longer than any TTL, because releases of keys in doubt are repeated until then. */
  private static final long UNTIL_SETTLED = 70_000_000_000L;

  private static final long UNTIL_CLOSED = 12_000_000_000L;
  private static final int MAX_REMEMBERED = 8;

  private final Plan plan;
  private final Swarm swarm;
  private final SeededRandom random;
  private final InjectedBug bug;
  private final SeededRandom bugRandom;
  private final Coverage coverage = new Coverage();
  private final List<Server> servers = new ArrayList<>();
  private final List<Instance> instances = new ArrayList<>();
  private final List<Caller> callers = new ArrayList<>();
  private final List<Handle> remembered = new ArrayList<>();
  private final List<String> keys;
  private final World world;
  private final Checker checker;
  private int started;
  private long beginsAt;
  private long faultCount;
  private boolean over;

  /** The result of a run. */
  record Outcome(
      @Nullable Violation violation,
      Set<String> toleratedSignatures,
      Coverage coverage,
      long commands,
      long faults,
      World world) {}

  private SimulationRun(Plan plan, boolean isTraced, Predicate<String> tolerated, InjectedBug bug) {
    this.plan = plan;
    this.swarm = plan.swarm();
    this.random = new SeededRandom(~plan.seed());
    this.bug = bug;
    this.bugRandom = new SeededRandom(plan.seed());
    this.keys = IntStream.range(0, swarm.keys()).mapToObj(i -> "key" + i).toList();
    this.world = new World(isTraced, this::thrown);
    this.checker =
        new Checker(
            world,
            servers,
            new Checker.Settings(
                swarm.maxSchedulingDelay(),
                swarm.tightTimeouts(),
                swarm.largestTtl(),
                swarm.servers(),
                swarm.servers() > 1 && swarm.isNew() && !swarm.isDeclared(),
                swarm.capabilities(),
                swarm.tokenAccess() == TokenAccess.READ,
                swarm.kind(),
                plan.load()),
            coverage,
            tolerated);
    for (int i = 0; i < swarm.servers(); i++) {
      Server server = new Server(world, checker, "server" + (i + 1), random.rate(), random.split());
      Load load = plan.load();
      server.limitPace(load == null ? 0 : load.serviceTime());
      if (bug == InjectedBug.WRITES_ARE_LOST) {
        server.loseEveryNthWrite(20);
      }
      if (!swarm.isNew()) {
        server.age(OLD_SERVER_AGE);
      } else if (!swarm.isDeclared()) {
        server.age(Math.max(0, swarm.largestTtl().toNanos() - random.duration(1, LONGEST_WAIT)));
      }
      servers.add(server);
    }
    for (int i = 0; i < swarm.processes(); i++) {
      instances.add(start(i));
    }
  }

  private void thrown(Throwable e) {
    checker.thrown(e);
  }

  /** Runs a plan to its end, or to the first violation. */
  static Outcome run(Plan plan, boolean isTraced, Predicate<String> tolerated, InjectedBug bug) {
    SimulationRun run = new SimulationRun(plan, isTraced, tolerated, bug);
    run.run();
    return new Outcome(
        run.checker.violation(),
        run.checker.toleratedSignatures(),
        run.coverage,
        run.commands(),
        run.faultCount,
        run.world);
  }

  /** Returns the names of all invariants that are checked. */
  static List<String> invariantNames() {
    return Stream.of(Workload.BURST, Workload.ACROSS_SLOTS)
        .map(workload -> workload.plan(new LoadPlanner(1, Catalog.of(1), new SeededRandom(1))))
        .map(plan -> new SimulationRun(plan, false, any -> false, InjectedBug.NONE))
        .flatMap(run -> run.checker.invariantNames().stream())
        .distinct()
        .toList();
  }

  private long commands() {
    return servers.stream().mapToLong(Server::commands).sum();
  }

  private Instance start(int processIndex) {
    SimulatedProcess process =
        new SimulatedProcess(
            world, "p" + ++started, random.rate(), swarm.maxSchedulingDelay(), random.split());
    Swarm.Settings settings = random.pick(swarm.settings());
    List<Link> links = new ArrayList<>();
    List<LockStore> stores = new ArrayList<>();
    for (Server server : servers) {
      Link link =
          new Link(world, process, server, checker, latencyOf(processIndex), random.split());
      links.add(link);
      SimulatedStore store =
          SimulatedStore.on(link, swarm.capabilities(), swarm.parking() == Parking.ON);
      stores.add(
          bug == InjectedBug.NONE ? store : new BuggyStore(store, bug, bugRandom, process.timer()));
    }
    LockStore store = stores.size() == 1 ? stores.get(0) : quorum(stores, process, settings);
    ReactiveLocker locker =
        ReactiveLocker.builder(new AttemptRecorder(store, checker, settings.commandTimeout()))
            .timer(process.timer())
            .publishOn(process.publishOn())
            .commandTimeout(settings.commandTimeout())
            .turn(settings.turn())
            .observer(
                new RecordingObserver(
                    coverage, checker, swarm.observerThrows(), swarm.observerThrowsChecked()))
            .build();
    return new Instance(
        processIndex,
        process,
        locker,
        new LockerSnapshot(locker, random.split()),
        links,
        memberTimeout(settings));
  }

  private Link.Latency latencyOf(int processIndex) {
    Load load = plan.load();
    if (load == null) {
      return swarm.latency();
    }
    long latency = load.latencies().get(processIndex);
    return new Link.Latency(latency * 8 / 10, latency, 0, 1, false);
  }

  private static Duration memberTimeout(Swarm.Settings settings) {
    return settings.commandTimeout().dividedBy(4);
  }

  private LockStore quorum(
      List<LockStore> stores, SimulatedProcess process, Swarm.Settings settings) {
    coverage.reached(State.QUORUM);
    QuorumLockStore.Builder builder =
        QuorumLockStore.builder(stores, swarm.largestTtl())
            .timer(process.timer())
            .memberTimeout(memberTimeout(settings));
    QuorumLockStore quorum = QuorumSnapshot.withRandom(builder, random.split()).build();
    if (beginsAt == 0 && swarm.isNew() && swarm.isDeclared()) {
      beginsAt = UNTIL_DECLARED;
      var unused = process.after(0, () -> quorum.declareNew().subscribe(any -> {}, e -> {}));
    }
    return quorum;
  }

  private void run() {
    tick();
    for (Plan.Work work : plan.work()) {
      Caller caller = new Caller(this, work.process(), work.steps());
      callers.add(caller);
      var unused = world.after(beginsAt + work.startsAt(), caller::scheduleNextStep);
    }
    for (Plan.ScheduledFault scheduled : plan.faults()) {
      var unused = world.after(beginsAt + scheduled.time(), () -> apply(scheduled));
    }
    Load load = plan.load();
    long duration = load == null ? Plan.DURATION : load.duration();
    long maxCommands = load == null ? MAX_COMMANDS : MAX_COMMANDS_UNDER_LOAD;
    while (world.now() < duration && commands() < maxCommands && isRunning()) {
      world.runUntil(world.now() + SLICE);
    }
    over = true;
    long end = world.now();
    phase(() -> callers.forEach(Caller::finish), end + UNTIL_QUIET);
    phase(checker::onQuiet, end + UNTIL_SETTLED);
    phase(
        () -> {
          checker.onSettled();
          instances.forEach(this::close);
        },
        end + UNTIL_SETTLED + UNTIL_CLOSED);
    if (isRunning()) {
      checker.onEnd();
    }
  }

  private void tick() {
    checker.tick();
    world.inBackground(over ? 10 * TICK : TICK, this::tick);
  }

  private boolean isRunning() {
    return checker.violation() == null;
  }

  private void phase(Runnable action, long end) {
    if (isRunning()) {
      var unused = world.after(0, action);
      world.runUntil(end);
    }
  }

  private void apply(Plan.ScheduledFault scheduled) {
    faultCount++;
    scheduled.fault().apply(this, new SeededRandom(scheduled.seed()));
  }

  void close(Instance instance) {
    if (!instance.isClosing() && !instance.process().isDead()) {
      if (random.oneIn(2)) {
        Call last = call(Call.Kind.INSPECT, instance, null);
        Mono<Holder> inspection = instance.locker().inspect(keys.get(0));
        CallRecorder.mono(
                Mono.fromDirect(signals(last.kind(), inspection, instance)), checker, () -> last)
            .subscribe(value -> {}, e -> {});
      }
      Call call = call(Call.Kind.CLOSE, instance, null);
      CallRecorder.mono(instance.locker().close(), checker, () -> call).subscribe();
    }
  }

  private static Call call(Call.Kind kind, Instance instance, @Nullable Handle handle) {
    LockOptions options = LockOptions.of(Duration.ofSeconds(1));
    LockKeys keys = handle == null ? LockKeys.of("all") : LockKeys.of(handle.lock().keys());
    return new Call(kind, instance, keys, options, handle, 0);
  }

  /** Releases a lock that a caller still holds. */
  void releaseHandle(Handle handle) {
    if (!handle.instance().process().isDead()) {
      CallRecorder.mono(
              handle.lock().release(),
              checker,
              () -> call(Call.Kind.RELEASE, handle.instance(), handle))
          .subscribe(value -> {}, e -> {});
    }
  }

  /** Kills a process and starts a replacement. */
  void crash(Instance instance) {
    if (!instance.process().isDead()) {
      coverage.reached(State.CRASHED);
      instance.process().kill();
      instance.links().forEach(Link::cut);
      replace(instance);
    }
  }

  /** Starts a replacement for a process after a delay. */
  void replace(Instance instance) {
    int processIndex = instance.processIndex();
    var unused =
        world.after(
            300_000_000,
            () -> {
              if (instances.get(processIndex) == instance) {
                instances.set(processIndex, start(processIndex));
                callers.stream()
                    .filter(caller -> caller.processIndex() == processIndex)
                    .forEach(Caller::scheduleNextStep);
              }
            });
  }

  /** Returns the signals of a call, as altered by the injected bug. */
  <T> Flux<T> signals(Call.Kind kind, Publisher<T> source, Instance instance) {
    return bug.signals(kind, Flux.from(source), bugRandom, instance.process());
  }

  Swarm swarm() {
    return swarm;
  }

  World world() {
    return world;
  }

  Checker checker() {
    return checker;
  }

  Coverage coverage() {
    return coverage;
  }

  List<Server> servers() {
    return servers;
  }

  /** Returns the current instance with the given process index. */
  Instance instance(int processIndex) {
    return instances.get(processIndex);
  }

  /** Returns the links between all processes and all servers. */
  List<Link> links() {
    return instances.stream().flatMap(instance -> instance.links().stream()).toList();
  }

  Instance anyInstance(SeededRandom random) {
    return random.pick(instances);
  }

  List<String> keys() {
    return keys;
  }

  /** Returns whether the run is ending, so that no new operation may start. */
  boolean isOver() {
    return over;
  }

  /** Remembers a handle so that another caller can attach to it. */
  void remember(Handle handle) {
    remembered.add(handle);
    if (remembered.size() > MAX_REMEMBERED) {
      remembered.remove(0);
    }
  }

  /** Returns a recently delivered handle, or null if there is none. */
  @Nullable Handle recentHandle(SeededRandom random) {
    return remembered.isEmpty() ? null : random.pick(remembered);
  }
}
