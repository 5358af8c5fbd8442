// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import io.monolock.simulation.check.Sometimes.State;
import io.monolock.simulation.world.Command.Kind;
import io.monolock.simulation.world.Link;
import io.monolock.simulation.world.Server;
import io.monolock.simulation.world.World;
import java.util.List;
import java.util.function.BiConsumer;

/** What may go wrong. Each happens once, and chooses from its own seed where. */
enum Fault {
  /** A link loses both connections, or all links do. */
  CUT((run, random) -> cut(run, link(run, random), random)),

  /** A link loses one of its connections. */
  CUT_ONE_CONNECTION((run, random) -> link(run, random).cut(random.oneIn(2))),

  /** A link is cut right before or after a command is carried out, or all links are. */
  CUT_AT_COMMAND(
      (run, random) -> {
        Link link = link(run, random);
        ambush(run, random, () -> cut(run, link, random));
      }),

  /** Requests, answers or both are held up on a link. */
  MUTE((run, random) -> mute(run, link(run, random), random)),

  /** A link is muted right before or after a command is carried out. */
  MUTE_AT_COMMAND(
      (run, random) -> {
        Link link = link(run, random);
        ambush(run, random, () -> mute(run, link, random));
      }),

  /** A link cannot be opened for a while. */
  REFUSE((run, random) -> link(run, random).refuse(until(run, random.time(5, 3_000)))),

  /** A link is slow for a while. */
  SLOW((run, random) -> link(run, random).slowDown(random.between(3, 30), random.time(1, 2_000))),

  /** One way, or both, between a process and a server never work again; or a member hangs. */
  MUTE_FOR_EVER(
      (run, random) -> {
        run.sometimes().reached(State.NEVER_HEALED);
        int direction = random.below(3);
        Link chosen = link(run, random);
        boolean hangs = run.servers().size() > 1 && random.oneIn(2);
        for (Link link : hangs ? run.links() : List.of(chosen)) {
          if (link.leadsTo(chosen)) {
            link.mute(World.NEVER, direction != 0, direction != 1);
          }
        }
      }),

  /** A server never comes back. */
  DOWN_FOR_EVER(
      (run, random) -> {
        run.sometimes().reached(State.NEVER_HEALED);
        server(run, random).goDown(World.NEVER);
      }),

  /** A process stands still, and its host forgets it. */
  PAUSED_FOR_EVER(
      (run, random) -> {
        run.sometimes().reached(State.NEVER_HEALED);
        run.anyInstance(random).process().pause(World.NEVER - run.world().now());
      }),

  /** A server is killed, and comes back with nothing. */
  RESTART_EMPTY(
      (run, random) -> {
        run.sometimes().reached(State.FORGOTTEN);
        server(run, random).restart(random.time(1, 500), true);
      }),

  /** A server is killed, and comes back with all that it had. */
  RESTART_KEPT((run, random) -> server(run, random).restart(random.time(1, 500), false)),

  /** A server loses its scripts. */
  SCRIPTS_FLUSHED((run, random) -> server(run, random).forgetScripts()),

  /** A server loses everything between two commands. */
  FLUSH_AT_COMMAND(
      (run, random) -> {
        Server server = server(run, random);
        server.ambush(kind(run, random), random.between(1, 40), random.oneIn(2), server::flush);
      }),

  /** Another server takes over, which lacks the last writes. */
  FAIL_OVER(
      (run, random) -> {
        run.sometimes().reached(State.FORGOTTEN);
        server(run, random).failOver(random.time(1, 200), random.time(1, 300));
      }),

  /** The time of day of a server jumps; not of a member, which is a documented limit. */
  CLOCK_STEP(
      (run, random) -> {
        if (run.servers().size() == 1) {
          long step = random.time(1, 5_000);
          server(run, random).stepClock(random.oneIn(2) ? step : -step);
        }
      }),

  /** A server refuses commands for a while. */
  TROUBLE(
      (run, random) -> server(run, random).trouble(trouble(run, random), random.time(1, 2_000))),

  /** A server refuses one command. */
  REFUSE_COMMAND(
      (run, random) -> {
        Server server = server(run, random);
        Server.Trouble trouble = trouble(run, random);
        server.ambush(
            kind(run, random), random.between(1, 4), true, () -> server.trouble(trouble, 1));
      }),

  /** A process stands still for a while. */
  PAUSE(
      (run, random) -> {
        run.sometimes().reached(State.PAUSED);
        run.anyInstance(random).process().pause(random.time(1, 3_000));
      }),

  /** The host of a process is suspended for a while, and its clock stands still. */
  SUSPEND(
      (run, random) -> {
        run.sometimes().reached(State.SUSPENDED);
        run.anyInstance(random).process().suspend(random.time(10, 3_000));
      }),

  /** A process ends without notice. */
  CRASH((run, random) -> run.crash(run.anyInstance(random))),

  /** The threads for signals of a process take no tasks for a while. */
  FULL_SCHEDULER(
      (run, random) -> {
        run.sometimes().reached(State.SCHEDULER_FULL);
        run.anyInstance(random).process().fillUp(random.time(1, 300));
      }),

  /** Clients of another kind take a key when it is free, and give it back. */
  FOREIGN_CLIENT((run, random) -> poll(run, random, random.between(3, 40))),

  /** A process or its server fails, or its locker is closed, while its attempt is parked. */
  WHILE_PARKED(
      (run, random) -> {
        Instance instance = run.anyInstance(random);
        Link link = random.pick(instance.links());
        link.onNextParking(
            () -> {
              var unused =
                  run.world()
                      .after(
                          random.duration(1, 500_000), () -> strike(run, instance, link, random));
            });
      });

  @SuppressWarnings("ImmutableEnumChecker") // a lambda without state
  private final BiConsumer<SimulationRun, Chance> effect;

  Fault(BiConsumer<SimulationRun, Chance> effect) {
    this.effect = effect;
  }

  /** Lets it happen. */
  void apply(SimulationRun run, Chance random) {
    effect.accept(run, random);
  }

  private static long until(SimulationRun run, long duration) {
    return run.world().now() + duration;
  }

  private static Link link(SimulationRun run, Chance random) {
    return random.pick(run.anyInstance(random).links());
  }

  /** Cuts a link, or all at once, as when a switch restarts: many calls are in doubt then. */
  private static void cut(SimulationRun run, Link link, Chance random) {
    (random.oneIn(3) ? run.links() : List.of(link)).forEach(Link::cut);
  }

  private static Server server(SimulationRun run, Chance random) {
    return random.pick(run.servers());
  }

  private static Server.Trouble trouble(SimulationRun run, Chance random) {
    return random.pick(run.swarm().catalog().values(Server.Trouble.class));
  }

  private static Kind kind(SimulationRun run, Chance random) {
    return random.pick(run.swarm().catalog().values(Kind.class));
  }

  private static void ambush(SimulationRun run, Chance random, Runnable action) {
    server(run, random).ambush(kind(run, random), random.between(1, 4), random.oneIn(2), action);
  }

  private static void mute(SimulationRun run, Link link, Chance random) {
    int direction = random.below(3);
    link.mute(until(run, random.time(5, 4_000)), direction != 0, direction != 1);
  }

  private static void strike(SimulationRun run, Instance instance, Link link, Chance random) {
    switch (random.below(6)) {
      case 0 -> link.cut();
      case 1 -> mute(run, link, random);
      case 2 -> FAIL_OVER.apply(run, random);
      case 3 -> run.crash(instance);
      case 4 -> instance.process().pause(random.time(1, 3_000));
      default -> {
        run.close(instance);
        run.replace(instance);
      }
    }
  }

  private static void poll(SimulationRun run, Chance random, int times) {
    String key = random.pick(run.keys());
    for (Server server : run.servers()) {
      boolean forEver = random.oneIn(8);
      long hold = random.time(1, 300);
      if (server.setIfAbsent(key, "foreign", forEver ? 0 : 1 + hold / 500_000)) {
        var unused = run.world().after(hold, () -> server.deleteIf(key, "foreign"));
      }
    }
    if (times > 0) {
      var unused = run.world().after(random.time(1, 300), () -> poll(run, random, times - 1));
    }
  }
}
