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
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * When all callers have finished, no key or queue entry remains except for a documented reason, and
 * no locker has wait queues, leases or timer tasks.
 */
final class NoLeaks extends Invariant {

  /** When each process last had a caller that waited for a lock. */
  private final Map<SimulatedProcess, Long> waitedAt = new HashMap<>();

  NoLeaks(Checker checker) {
    super(checker);
  }

  @Override
  void delivered(Handle handle) {
    waitedAt.put(handle.instance().process(), checker.world.now());
  }

  /** A queue entry expires within seconds, so it must be checked soon after its waiter left. */
  @Override
  void ended(Call call) {
    if (call.wantsLock() && !call.hasLock() && checker.servers.size() == 1) {
      long leftAt = checker.world.now();
      waitedAt.put(call.instance.process(), leftAt);
      checker.world.inBackground(
          Load.idleBound(call.instance.normalLatency()), () -> checkQueueEntries(call, leftAt));
    }
  }

  private void checkQueueEntries(Call departed, long leftAt) {
    Instance instance = departed.instance;
    if (waitedAt.getOrDefault(instance.process(), leftAt) > leftAt
        || !checker.isResponsiveSince(instance, leftAt)
        || instance.hadLatencySpikeSince(departed.requestedAt)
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
          .filter(token -> checker.history(token).process == instance.process())
          .filter(token -> !checker.history(token).isTokenSupplied)
          .forEach(token -> checkQueueEntry(server, key, token));
    }
  }

  @Override
  void onQuiet() {
    for (Server server : checker.servers) {
      for (String key : server.data().keys()) {
        Entry entry = server.data().get(key);
        if (entry != null) {
          entry.shares().forEach(share -> check(server, key, share));
        }
      }
      for (String key : server.data().queuedKeys()) {
        server.data().waitersFor(key).forEach(token -> checkQueueEntry(server, key, token));
      }
    }
  }

  private void checkQueueEntry(Server server, String key, String token) {
    TokenHistory history = checker.history(token);
    SimulatedProcess process = history.process;
    if (process != null
        && !checker.settings.tightTimeouts()
        && !process.isDead()
        && !checker.isClosing(process)
        && checker.isHealthy(server, process, history.firstSentAt)
        && (!history.isTokenSupplied
            || instances().stream().allMatch(other -> isHealthySince(other, history)))
        && !hasCrashed(token)
        && checker.calls.stream().noneMatch(call -> mayArriveLate(call, process))) {
      violated("a queue entry", token, "for " + key + " at " + server);
    }
  }

  /** A supplied token may also have waited in a process that has crashed. */
  private boolean hasCrashed(String token) {
    return checker.calls.stream()
        .filter(call -> call.options.token().filter(token::equals).isPresent())
        .anyMatch(call -> call.instance.process().isDead());
  }

  /** Several processes may have waited with a supplied token. */
  private boolean isHealthySince(Instance instance, TokenHistory history) {
    return checker.isFullyHealthy(instance, history.firstSentAt);
  }

  private void check(Server server, String key, Entry.Share share) {
    TokenHistory history = checker.history(share.token());
    if (!isExcused(server, key, history)) {
      violated(kind(server, history), share.token(), key + " at " + server + " of " + share);
    }
  }

  /** An abandoned attempt may create a queue entry after the waiter has left. */
  private static boolean mayArriveLate(Call call, SimulatedProcess process) {
    return call.instance.process() == process && call.isTtlTooShort();
  }

  @Override
  void onSettled() {
    for (Instance instance : instances()) {
      if (!instance.isClosing() && !checker.settings.tightTimeouts() && isFullyHealthy(instance)) {
        List<Handle> held = heldIn(instance);
        int parts = held.stream().mapToInt(this::partsOf).sum();
        checkNoneLeft("wait queues", instance.snapshot().waitQueues() - parts, instance);
        checkNoneLeft("leases", instance.snapshot().leases() - held.size(), instance);
      }
    }
  }

  private boolean isFullyHealthy(Instance instance) {
    return checker.isFullyHealthy(instance, checker.world.now());
  }

  private String kind(Server server, TokenHistory history) {
    if (checker.servers.size() == 1) {
      return "a key";
    }
    Command last = history.writtenBy.get(server);
    boolean isPart = last != null && last.keys().size() < history.keys.size();
    return isPart ? "a key on a member after a partial extension" : "a key on a member";
  }

  /** Returns the locks that are still held, and will expire. */
  private List<Handle> heldIn(Instance instance) {
    return checker.open.stream().filter(other -> other.instance().equals(instance)).toList();
  }

  /** A lock across slots can be the local holder of one wait queue per slot. */
  private int partsOf(Handle handle) {
    return checker.spansSlots(handle.call) ? handle.call.keys.size() : 1;
  }

  private void checkNoneLeft(String what, int count, Instance instance) {
    if (count > 0) {
      violated(what, "", count + " " + what + " in " + instance);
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

  /** Returns whether a documented limit leaves this key to expire. */
  private boolean isExcused(Server server, String key, TokenHistory history) {
    SimulatedProcess process = history.process;
    return process == null
        || process.isDead()
        || checker.isClosing(process)
        || history.isTokenSupplied
        || history.denied
        || history.wasNotFreed(server)
        || isReleasedAgain(server, history)
        || isLeftToReceiver(server, process, history)
        || !checker.isHealthy(server, process, checker.world.now())
        || wasLost(key, history)
        || (checker.servers.size() > 1
            && history.keys.stream().anyMatch(other -> wasLost(other, history)))
        || history.handles.stream().anyMatch(handle -> isLeftToExpire(history, handle));
  }

  /**
   * After detaching, nothing undoes a delayed command or makes up for a member's missed release.
   */
  private boolean isLeftToReceiver(Server server, SimulatedProcess process, TokenHistory history) {
    return checker.keptForReceiver(history) > 0
        && !checker.isHealthy(server, process, history.firstSentAt)
        && history.freedAt.getOrDefault(server, -1L) <= history.writtenAt.getOrDefault(server, -1L);
  }

  /** If a command reaches a member after the release, a quorum releases again at half the TTL. */
  private boolean isReleasedAgain(Server server, TokenHistory history) {
    long writtenAt = history.writtenAt.getOrDefault(server, -1L);
    Command last = history.writtenBy.get(server);
    return checker.servers.size() > 1
        && last != null
        && (history.notFreedAt.getOrDefault(server, World.NEVER) < writtenAt
            || history.freedAt.getOrDefault(server, World.NEVER) < writtenAt)
        && checker.world.now() < writtenAt + last.time().toNanos() / 2;
  }

  /**
   * A server that has lost a release has the key again. A quorum then considers the token in use,
   * and leaves the keys in doubt on other members to expire.
   */
  private boolean wasLost(String key, TokenHistory history) {
    return checker.servers.stream()
        .anyMatch(server -> checker.dataLosses.isLost(key, server, history.firstSentAt));
  }

  private boolean isLeftToExpire(TokenHistory history, Handle handle) {
    long minHold = handle.call.options.holdAtLeast().toNanos();
    return !handle.released
        || checker.world.now() < handle.releaseRequestedAt + 2 * handle.keepFor
        || (minHold > 0 && checker.world.now() < history.grantedAt + 2 * minHold + 1_000_000_000);
  }

  @Override
  void onEnd() {
    for (Instance instance : instances()) {
      if (!isFullyHealthy(instance)) {
        continue;
      }
      checkNoneLeft("wait queues after close", instance.snapshot().waitQueues(), instance);
      checkNoneLeft("leases after close", instance.snapshot().leases(), instance);
      checkNoneLeft("timer tasks after close", instance.snapshot().timerTasks(), instance);
      checkNoneLeft("commands after close", instance.commandsInFlight(), instance);
    }
  }
}
