// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import io.monolock.simulation.check.Coverage.State;
import io.monolock.simulation.world.Command.Kind;
import io.monolock.simulation.world.Link;
import io.monolock.simulation.world.Server;
import io.monolock.simulation.world.World;
import java.util.List;
import java.util.function.BiConsumer;

/** The faults that a scenario can inject. Each occurrence picks its target with its own seed. */
enum Fault {
  /** Closes the connections of one link, or of all links. */
  CUT((run, random) -> cut(run, link(run, random), random)),

  /** Closes one connection of a link. */
  CUT_ONE_CONNECTION((run, random) -> link(run, random).cut(random.oneIn(2))),

  /** Cuts one link, or all links, right before or after a command executes. */
  CUT_AT_COMMAND(
      (run, random) -> {
        Link link = link(run, random);
        addCommandHook(run, random, () -> cut(run, link, random));
      }),

  /** Holds back requests, replies or both on a link. */
  MUTE((run, random) -> mute(run, link(run, random), random)),

  /** Mutes a link right before or after a command executes. */
  MUTE_AT_COMMAND(
      (run, random) -> {
        Link link = link(run, random);
        addCommandHook(run, random, () -> mute(run, link, random));
      }),

  /** Refuses connections on a link for a while. */
  REFUSE((run, random) -> link(run, random).refuse(until(run, random.time(5, 3_000)))),

  /** Increases the latency of a link for a while. */
  SLOW((run, random) -> link(run, random).slowDown(random.between(3, 30), random.time(1, 2_000))),

  /** Permanently mutes a link in one or both directions, or all links to a quorum member. */
  MUTE_PERMANENTLY(
      (run, random) -> {
        run.coverage().reached(State.PERMANENT_FAULT);
        int direction = random.below(3);
        Link chosen = link(run, random);
        boolean hangs = run.servers().size() > 1 && random.oneIn(2);
        for (Link link : hangs ? run.links() : List.of(chosen)) {
          if (link.leadsTo(chosen)) {
            link.mute(World.NEVER, direction != 0, direction != 1);
          }
        }
      }),

  /** Stops a server permanently. */
  DOWN_PERMANENTLY(
      (run, random) -> {
        run.coverage().reached(State.PERMANENT_FAULT);
        server(run, random).goDown(World.NEVER);
      }),

  /** Pauses a process permanently. */
  PAUSED_PERMANENTLY(
      (run, random) -> {
        run.coverage().reached(State.PERMANENT_FAULT);
        run.anyInstance(random).process().pause(World.NEVER - run.world().now());
      }),

  /** Restarts a server without its data. */
  RESTART_EMPTY(
      (run, random) -> {
        run.coverage().reached(State.DATA_LOST);
        server(run, random).restart(random.time(1, 500), true);
      }),

  /** Restarts a server with all its data. */
  RESTART_KEPT((run, random) -> server(run, random).restart(random.time(1, 500), false)),

  /** Flushes the script cache of a server. */
  SCRIPTS_FLUSHED((run, random) -> server(run, random).flushScripts()),

  /** Flushes all data of a server between two commands. */
  FLUSH_AT_COMMAND(
      (run, random) -> {
        Server server = server(run, random);
        server.addCommandHook(
            kind(run, random), random.between(1, 40), random.oneIn(2), server::flush);
      }),

  /** Fails over to a replica that lacks the latest writes. */
  FAILOVER(
      (run, random) -> {
        run.coverage().reached(State.DATA_LOST);
        server(run, random).failOver(random.time(1, 200), random.time(1, 300));
      }),

  /** Steps a server's wall clock. Skips quorum members, for which this is a documented limit. */
  CLOCK_STEP(
      (run, random) -> {
        if (run.servers().size() == 1) {
          long step = random.time(1, 5_000);
          server(run, random).stepClock(random.oneIn(2) ? step : -step);
        }
      }),

  /** Makes a server reject commands for a while. */
  ERROR_STATE(
      (run, random) ->
          server(run, random).enterErrorState(errorState(run, random), random.time(1, 2_000))),

  /** Makes a server reject one command. */
  REFUSE_COMMAND(
      (run, random) -> {
        Server server = server(run, random);
        Server.ErrorState errorState = errorState(run, random);
        server.addCommandHook(
            kind(run, random),
            random.between(1, 4),
            true,
            () -> server.enterErrorState(errorState, 1));
      }),

  /** Pauses a process for a while. */
  PAUSE(
      (run, random) -> {
        run.coverage().reached(State.PAUSED);
        run.anyInstance(random).process().pause(random.time(1, 3_000));
      }),

  /** Suspends the host of a process for a while, which also stops its clock. */
  SUSPEND(
      (run, random) -> {
        run.coverage().reached(State.SUSPENDED);
        run.anyInstance(random).process().suspend(random.time(10, 3_000));
      }),

  /** Kills a process. */
  CRASH((run, random) -> run.crash(run.anyInstance(random))),

  /** Makes the {@code publishOn} scheduler of a process reject tasks for a while. */
  FULL_SCHEDULER(
      (run, random) -> {
        run.coverage().reached(State.SCHEDULER_FULL);
        run.anyInstance(random).process().saturateScheduler(random.time(1, 300));
      }),

  /** Lets a client other than Monolock repeatedly take a free key and delete it again. */
  FOREIGN_CLIENT((run, random) -> runForeignClient(run, random, random.between(3, 40))),

  /** Fails a process or its server, or closes its locker, while its attempt is parked. */
  WHILE_PARKED(
      (run, random) -> {
        Instance instance = run.anyInstance(random);
        Link link = random.pick(instance.links());
        link.onNextParking(
            () -> {
              var unused =
                  run.world()
                      .after(
                          random.duration(1, 500_000),
                          () -> disruptParkedAttempt(run, instance, link, random));
            });
      });

  @SuppressWarnings("ImmutableEnumChecker") // a lambda without state
  private final BiConsumer<SimulationRun, SeededRandom> effect;

  Fault(BiConsumer<SimulationRun, SeededRandom> effect) {
    this.effect = effect;
  }

  /** Injects this fault. */
  void apply(SimulationRun run, SeededRandom random) {
    effect.accept(run, random);
  }

  private static long until(SimulationRun run, long duration) {
    return run.world().now() + duration;
  }

  private static Link link(SimulationRun run, SeededRandom random) {
    return random.pick(run.anyInstance(random).links());
  }

  /** Cuts one link, or all links like a restarting switch, which leaves many commands in doubt. */
  private static void cut(SimulationRun run, Link link, SeededRandom random) {
    (random.oneIn(3) ? run.links() : List.of(link)).forEach(Link::cut);
  }

  private static Server server(SimulationRun run, SeededRandom random) {
    return random.pick(run.servers());
  }

  private static Server.ErrorState errorState(SimulationRun run, SeededRandom random) {
    return random.pick(run.swarm().catalog().values(Server.ErrorState.class));
  }

  private static Kind kind(SimulationRun run, SeededRandom random) {
    return random.pick(run.swarm().catalog().values(Kind.class));
  }

  private static void addCommandHook(SimulationRun run, SeededRandom random, Runnable action) {
    server(run, random)
        .addCommandHook(kind(run, random), random.between(1, 4), random.oneIn(2), action);
  }

  private static void mute(SimulationRun run, Link link, SeededRandom random) {
    int direction = random.below(3);
    link.mute(until(run, random.time(5, 4_000)), direction != 0, direction != 1);
  }

  private static void disruptParkedAttempt(
      SimulationRun run, Instance instance, Link link, SeededRandom random) {
    switch (random.below(6)) {
      case 0 -> link.cut();
      case 1 -> mute(run, link, random);
      case 2 -> FAILOVER.apply(run, random);
      case 3 -> run.crash(instance);
      case 4 -> instance.process().pause(random.time(1, 3_000));
      default -> {
        run.close(instance);
        run.replace(instance);
      }
    }
  }

  private static void runForeignClient(SimulationRun run, SeededRandom random, int times) {
    String key = random.pick(run.keys());
    for (Server server : run.servers()) {
      boolean withoutTtl = random.oneIn(8);
      long hold = random.time(1, 300);
      if (server.setIfAbsent(key, "foreign", withoutTtl ? 0 : 1 + hold / 500_000)) {
        var unused = run.world().after(hold, () -> server.deleteIf(key, "foreign"));
      }
    }
    if (times > 0) {
      var unused =
          run.world().after(random.time(1, 300), () -> runForeignClient(run, random, times - 1));
    }
  }
}
