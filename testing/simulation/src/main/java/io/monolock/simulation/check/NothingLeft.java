// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.simulation.Instance;
import io.monolock.simulation.world.Command;
import io.monolock.simulation.world.Entry;
import io.monolock.simulation.world.Server;
import io.monolock.simulation.world.SimulatedProcess;
import io.monolock.simulation.world.World;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;

/**
 * When all callers have come to an end, no key and no place in a queue is left but for a reason
 * that is documented, and no locker has lines, leases or timers.
 */
final class NothingLeft extends Rule {

  /** When each process last had a caller that waited for a lock. */
  private final Map<SimulatedProcess, Long> waitedAt = new HashMap<>();

  NothingLeft(Checker checker) {
    super(checker);
  }

  @Override
  void delivered(Handle handle) {
    waitedAt.put(handle.instance().process(), checker.world.now());
  }

  /** A queue entry expires within seconds, so it must be looked for soon after its waiter left. */
  @Override
  void ended(Call call) {
    if (call.wantsLock() && !call.hasLock() && checker.servers.size() == 1) {
      long leftAt = checker.world.now();
      waitedAt.put(call.instance.process(), leftAt);
      checker.world.inBackground(
          Load.idleBound(call.instance.usualDelay()), () -> checkPlaces(call, leftAt));
    }
  }

  private void checkPlaces(Call departed, long leftAt) {
    Instance instance = departed.instance;
    if (waitedAt.getOrDefault(instance.process(), leftAt) > leftAt
        || !checker.isAwakeSince(instance, leftAt)
        || instance.wasLateSince(departed.askedAt)
        || checker.calls.stream()
            .anyMatch(
                call ->
                    call.instance.equals(instance)
                        && call.wantsLock()
                        && !call.isOver()
                        && !call.hasLock())) {
      return;
    }
    Server server = checker.servers.get(0);
    for (String key : departed.keys.asList()) {
      server.data().waitersFor(key).stream()
          .filter(token -> checker.facts(token).process == instance.process())
          .filter(token -> !checker.facts(token).isUsers)
          .forEach(token -> checkPlace(server, key, token));
    }
  }

  @Override
  void whenQuiet() {
    for (Server server : checker.servers) {
      for (String key : server.data().keys()) {
        Entry entry = server.data().get(key);
        if (entry != null) {
          entry.shares().forEach(share -> check(server, key, share));
        }
      }
      for (String key : server.data().queuedKeys()) {
        server.data().waitersFor(key).forEach(token -> checkPlace(server, key, token));
      }
    }
  }

  private void checkPlace(Server server, String key, String token) {
    TokenFacts facts = checker.facts(token);
    SimulatedProcess process = facts.process;
    if (process != null
        && !checker.settings.tightTimeouts()
        && !process.isDead()
        && !checker.isClosing(process)
        && checker.isCalm(server, process, facts.firstAskedAt)
        && (!facts.isUsers || instances().stream().allMatch(one -> isCalmSince(one, facts)))
        && !hasCrashed(token)
        && checker.calls.stream().noneMatch(call -> mayComeLate(call, process))) {
      broken("a place", token, "for " + key + " at " + server);
    }
  }

  /** A token that is a user's may have waited in a process that has crashed, too. */
  private boolean hasCrashed(String token) {
    return checker.calls.stream()
        .filter(call -> call.options.token().filter(token::equals).isPresent())
        .anyMatch(call -> call.instance.process().isDead());
  }

  /** Several processes may have waited with a token that is a user's. */
  private boolean isCalmSince(Instance instance, TokenFacts facts) {
    return checker.isUntroubled(instance, facts.firstAskedAt);
  }

  private void check(Server server, String key, Entry.Share share) {
    TokenFacts facts = checker.facts(share.token());
    if (!hasReason(server, key, facts)) {
      broken(kind(server, facts), share.token(), key + " at " + server + " of " + share);
    }
  }

  /** An attempt that is given up may take a place after the waiter has left. */
  private static boolean mayComeLate(Call call, SimulatedProcess process) {
    return call.instance.process() == process && call.isTooShort();
  }

  @Override
  void whenSettled() {
    for (Instance instance : instances()) {
      if (!instance.isClosing() && !checker.settings.tightTimeouts() && isUntroubled(instance)) {
        int held = heldIn(instance);
        left("lines", instance.snapshot().lines() - held, instance);
        left("leases", instance.snapshot().leases() - held, instance);
      }
    }
  }

  private boolean isUntroubled(Instance instance) {
    return checker.isUntroubled(instance, checker.world.now());
  }

  private String kind(Server server, TokenFacts facts) {
    if (checker.servers.size() == 1) {
      return "a key";
    }
    Command last = facts.writtenBy.get(server);
    boolean isPart = last != null && last.keys().size() < facts.keys.size();
    return isPart ? "a key at a member, by an extension of some" : "a key at a member";
  }

  /** How many locks are held yet, which end by their ttl. */
  private int heldIn(Instance instance) {
    return (int) checker.open.stream().filter(one -> one.instance().equals(instance)).count();
  }

  private void left(String what, int number, Instance instance) {
    if (number > 0) {
      broken(what, "", number + " " + what + " in " + instance);
    }
  }

  private Set<Instance> instances() {
    Set<Instance> alive = new LinkedHashSet<>();
    for (Call call : checker.calls) {
      if (!call.instance.process().isDead()) {
        alive.add(call.instance);
      }
    }
    return alive;
  }

  /** Whether it is documented that such a key ends by its ttl only. */
  private boolean hasReason(Server server, String key, TokenFacts facts) {
    SimulatedProcess process = facts.process;
    return process == null
        || process.isDead()
        || checker.isClosing(process)
        || facts.isUsers
        || facts.denied
        || facts.wasNotFreed(server)
        || isReleasedAgain(server, facts)
        || hasOutlastedRepeats(server, process, facts)
        || !checker.isCalm(server, process, checker.world.now())
        || wasLost(key, facts)
        || (checker.servers.size() > 1 && facts.keys.stream().anyMatch(one -> wasLost(one, facts)))
        || facts.handles.stream().anyMatch(handle -> isLeftToItsTtl(facts, handle));
  }

  /**
   * A command that arrives after the release is undone by repeating the release. If the token was
   * read, a repetition that a fault defeats is not retried.
   */
  private boolean hasOutlastedRepeats(Server server, SimulatedProcess process, TokenFacts facts) {
    long writtenAt = facts.writtenAt.getOrDefault(server, -1L);
    return checker.settings.readsTokens()
        && checker.servers.size() == 1
        && facts.releaseSentAt > writtenAt
        && !facts.handles.isEmpty()
        && facts.freedAt.getOrDefault(server, World.NEVER) < writtenAt
        && !checker.isCalm(server, process, writtenAt);
  }

  /** A quorum releases what came to a member after its release, at half of its ttl. */
  private boolean isReleasedAgain(Server server, TokenFacts facts) {
    long writtenAt = facts.writtenAt.getOrDefault(server, -1L);
    Command last = facts.writtenBy.get(server);
    return checker.servers.size() > 1
        && last != null
        && (facts.notFreedAt.getOrDefault(server, World.NEVER) < writtenAt
            || facts.freedAt.getOrDefault(server, World.NEVER) < writtenAt)
        && checker.world.now() < writtenAt + last.time().toNanos() / 2;
  }

  /**
   * A server that has lost a release has the key again. At a quorum the token seems to be in use
   * then, and what is in doubt at other members is left to its ttl.
   */
  private boolean wasLost(String key, TokenFacts facts) {
    return checker.servers.stream()
        .anyMatch(server -> checker.losses.isLost(key, server, facts.firstAskedAt));
  }

  private boolean isLeftToItsTtl(TokenFacts facts, Handle handle) {
    long least = handle.call.options.holdAtLeast().toNanos();
    return !handle.released
        || (least > 0 && checker.world.now() < facts.grantedAt + 2 * least + 1_000_000_000);
  }

  @Override
  void atEnd() {
    for (Instance instance : instances()) {
      if (!isUntroubled(instance)) {
        continue;
      }
      left("lines after close", instance.snapshot().lines(), instance);
      left("leases after close", instance.snapshot().leases(), instance);
      left("tasks after close", instance.snapshot().tasks(), instance);
      left("commands after close", instance.commandsUnderWay(), instance);
    }
  }
}
