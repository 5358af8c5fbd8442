// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.simulation.Instance;
import io.monolock.simulation.world.Command;
import io.monolock.simulation.world.Entry;
import io.monolock.simulation.world.Server;
import io.monolock.simulation.world.SimulatedProcess;
import io.monolock.simulation.world.World;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The head of a wait queue does not keep waiting for free keys. If its own locker freed them, it
 * gets them after yielding to other processes and a few round trips. While notifications work, it
 * gets them within {@link Load#idleBound}, and otherwise after its retry backoff at the latest. A
 * flood makes waiters queue for the servers instead.
 */
final class NoIdleWaiter extends Invariant {

  private static final long LONGEST_YIELD = 20_000_000;
  private static final long SLACK = 100_000_000;

  /** How much a fault can reduce the waiting time that a server has recorded for a waiter. */
  private static final long FAULT_DELAY = 1_000_000_000;

  /** Concurrent attempts on a quorum may split the votes for this long. */
  private static final long SPLIT_VOTE_TIME = 1_000_000_000;

  /** How long a default waiter defers to a waiter that has crashed. */
  private static final long LONGEST_STALL = 250_000_000;

  /** The last release of a set of keys. */
  private record Freed(Command command, long time, boolean wasAttached) {}

  private final List<Call> waiting = new ArrayList<>();
  private final Map<LockKeys, Freed> freed = new LinkedHashMap<>();

  /** From when each process knows which servers reply: its first lock, or a while later. */
  private final Map<SimulatedProcess, Long> membersKnownAt = new HashMap<>();

  /** After a grant that no replica confirmed, or that came too late, the retry spec decides. */
  private final Map<SimulatedProcess, Long> failedAt = new HashMap<>();

  /** When each default waiter without an entry was last refused because others were queued. */
  private final Map<Call, Long> deferredAt = new HashMap<>();

  NoIdleWaiter(Checker checker) {
    super(checker);
  }

  @Override
  void subscribed(Call call) {
    if (call.wantsLock() && !call.options.waitAtMost().isZero()) {
      waiting.add(call);
    }
  }

  @Override
  void ended(Call call) {
    if (call.wantsLock() && call.isTtlTooShort()) {
      failedAt.put(call.instance.process(), checker.world.now());
    }
  }

  @Override
  void executed(Server server, Command command, @Nullable Object result) {
    if (result
        instanceof Grant.Busy) { // refused because of a holder or a waiter in another process
      freed.computeIfPresent(
          command.keys(),
          (any, last) -> last.command.process().equals(command.process()) ? null : last);
    }
    if (result instanceof Grant.Busy busy && busy.ahead() > 0 && !hasQueueEntry(server, command)) {
      waiting.stream()
          .filter(call -> call.instance.process().equals(command.process()))
          .filter(call -> asksFor(call, command.keys()) && isDefault(call))
          .forEach(call -> deferredAt.put(call, checker.world.now()));
    }
    if (command.kind() == Command.Kind.WAIT && Boolean.FALSE.equals(result)) {
      failedAt.put(command.process(), checker.world.now());
      for (Call call : waiting) {
        if (call.instance.process().equals(command.process()) && call.keys.equals(command.keys())) {
          call.freeSeen = World.NEVER; // granted, but not replicated
        }
      }
    }
    if (result instanceof Grant.Granted || command.kind() == Command.Kind.FORCE_RELEASE) {
      freed.keySet().removeIf(keys -> !Collections.disjoint(keys.asSet(), command.keys().asSet()));
    }
    if (command.kind() == Command.Kind.RELEASE && Boolean.TRUE.equals(result)) {
      List<Handle> handles = checker.history(command.token()).handles;
      boolean isFree =
          command.keys().asList().stream().allMatch(key -> server.data().get(key) == null);
      if (handles.isEmpty() || !isFree) {
        return; // still shared, or never delivered, like a grant that was not replicated
      }
      boolean attached = false;
      for (Handle handle : handles) {
        attached |= handle.call.kind == Call.Kind.ATTACH;
      }
      freed.put(command.keys(), new Freed(command, checker.world.now(), attached));
    }
  }

  /** A call across slots asks for one part at a time. */
  private boolean asksFor(Call call, LockKeys keys) {
    return checker.settings.capabilities().partitions()
        ? call.keys.asSet().containsAll(keys.asSet())
        : call.keys.equals(keys);
  }

  private static boolean hasQueueEntry(Server server, Command command) {
    return server.data().waitersFor(command.keys().asList().get(0)).contains(command.token());
  }

  private static boolean isDefault(Call call) {
    return !call.options.fair() && call.options.permits() == 1;
  }

  @Override
  void delivered(Handle handle) {
    Instance instance = handle.instance();
    long now = checker.world.now();
    long discoveryTime =
        checker.isFullyHealthy(instance, 0) ? 0 : 3 * instance.memberTimeout().toNanos();
    membersKnownAt.putIfAbsent(instance.process(), now + discoveryTime);
  }

  @Override
  void taken(String key) {
    freed.keySet().removeIf(keys -> keys.asSet().contains(key));
  }

  @Override
  void tick() {
    waiting.removeIf(call -> call.isOver() || call.hasLock() || call.instance.process().isDead());
    if (checker.settings.tightTimeouts()
        || checker.settings.isFlood()
        || checker.settings.isNew()
        || checker.dataLosses.mayExcludeMembers(checker.world.now())) {
      return;
    }
    for (int i = 0; i < waiting.size(); i++) {
      Call call = waiting.get(i);
      if (!isFirst(i) || call.instance.isClosing() || !knowsMembers(call) || !isFree(call)) {
        call.freeSeen = World.NEVER;
      } else if (call.freeSeen == World.NEVER) {
        call.freeSeen = checker.world.now();
      } else {
        check(call);
      }
    }
  }

  /**
   * Returns whether no older waiter of its locker, to which it may yield, wants any of the keys.
   */
  private boolean isFirst(int index) {
    Call call = waiting.get(index);
    for (int i = 0; i < index; i++) {
      Call older = waiting.get(i);
      if (older.instance.equals(call.instance)
          && !Collections.disjoint(older.keys.asSet(), call.keys.asSet())) {
        return false;
      }
    }
    return true;
  }

  /** Until a process knows the quorum members, it waits for all of them, even unresponsive ones. */
  private boolean knowsMembers(Call call) {
    return checker.servers.size() == 1
        || membersKnownAt.getOrDefault(call.instance.process(), World.NEVER) <= call.requestedAt;
  }

  /** Returns whether the call could get the keys on a majority of healthy servers. */
  private boolean isFree(Call call) {
    int free = 0;
    int permits = call.options.permits();
    long waited = ageOf(call);
    for (Server server : checker.servers) {
      boolean allKeysFree = true;
      for (String key : call.keys.asList()) {
        Entry held = server.data().get(key);
        allKeysFree &=
            held == null
                || (permits > 1 && held.isOpenTo(permits, call.options.weight()))
                || isAttempt(held, server);
        allKeysFree &= !server.data().isAwaited(key, waited, call.options.token().orElse(null));
      }
      free += allKeysFree && checker.isHealthy(server, call.instance, checker.world.now()) ? 1 : 0;
    }
    return free >= checker.dataLosses.majority()
        && deferredAt.getOrDefault(call, Long.MIN_VALUE) < checker.world.now() - LONGEST_STALL;
  }

  /**
   * Returns whether the key is held only by an attempt in flight, whose process can release it. A
   * process that has not had a lock yet may first wait for an unresponsive server.
   */
  private boolean isAttempt(Entry held, Server server) {
    return checker.servers.size() > 1
        && held.shares().stream()
            .map(share -> checker.history(share.token()))
            .allMatch(
                history ->
                    history.handles.isEmpty()
                        && !history
                            .denied // a vote whose release was rejected stays until it expires
                        && history.process != null
                        && membersKnownAt.containsKey(history.process)
                        && !history.process.isDead()
                        && !checker.isClosing(history.process)
                        && checker.isHealthy(server, history.process, checker.world.now()));
  }

  /** Returns a lower bound of the waiting time that the servers have recorded for the call. */
  private long ageOf(Call call) {
    if (isDefault(call)) {
      return 0; // a locker goes to the back of a default lock's queue after each turn
    }
    if (call.options.token().isPresent()
        || !checker.isResponsiveSince(call.instance, call.requestedAt)) {
      return 0; // waiters with one token share an entry, and a suspended clock lags
    }
    boolean isFullyHealthy =
        checker.isFullyHealthy(call.instance, call.requestedAt)
            && !call.instance.hadLatencySpikeSince(call.requestedAt);
    long late = isFullyHealthy ? 2 * call.instance.normalLatency() : FAULT_DELAY;
    return Math.max(0, checker.world.now() - call.requestedAt - late);
  }

  private void check(Call call) {
    if (!isNotified(call)) {
      call.unnotifiedAt = checker.world.now();
    }
    long idle = checker.world.now() - call.freeSeen - quorumDelay(call);
    long roundTrips =
        SLACK + 40 * call.instance.normalLatency() + 10 * checker.settings.maxSchedulingDelay();
    if (call.isTtlTooShort() || !checker.isResponsiveSince(call.instance, call.freeSeen)) {
      return;
    }
    Freed last = freed.get(call.keys);
    long notifiedBound =
        Load.idleBound(call.instance.normalLatency()) + 10 * checker.settings.maxSchedulingDelay();
    long ownBound = roundTrips + LONGEST_YIELD;
    if (last != null
        && isOwn(last, call)
        && idle > ownBound
        && checker.isHealthy(call.instance, last.time)) {
      String circumstance = last.wasAttached ? " after an attached lock ended" : "";
      violated(
          "waits for keys that its own locker freed" + circumstance,
          subject(call),
          call + " for " + idle);
    } else if (Math.min(idle, checker.world.now() - call.unnotifiedAt) > notifiedBound) {
      violated("waits although notifications work", subject(call), call + " for " + idle);
    } else if (idle > roundTrips + 2 * call.longestPause
        && checker.isHealthy(call.instance, call.freeSeen)) {
      violated("waits longer than its retry backoff", subject(call), call + " for " + idle);
    }
  }

  /** Under a load, {@link IdleCapacity} checks this instead. */
  private boolean isNotified(Call call) {
    return checker.settings.capabilities().pushes()
        && checker.settings.load() == null
        && failedAt.getOrDefault(call.instance.process(), Long.MIN_VALUE)
            < call.requestedAt - FAULT_DELAY
        && checker.servers.size() == 1
        && checker.isFullyHealthy(call.instance, Math.max(0, call.requestedAt - FAULT_DELAY))
        && checker.isResponsiveSince(call.instance, call.requestedAt)
        && !call.instance.hadLatencySpikeSince(call.requestedAt)
        && checker.open.stream().noneMatch(handle -> isLocalHolder(handle, call));
  }

  /** A locker ignores hints about a key that one of its callers has lost without noticing yet. */
  private static boolean isLocalHolder(Handle handle, Call call) {
    return handle.permits == 1
        && handle.instance().equals(call.instance)
        && handle.keys.overlaps(call.keys);
  }

  /** Returns how long a quorum may delay an attempt. An unresponsive member may decide the vote. */
  private long quorumDelay(Call call) {
    if (checker.servers.size() == 1) {
      return 0;
    }
    boolean mayBeUnresponsive = !checker.isFullyHealthy(call.instance, call.requestedAt);
    return SPLIT_VOTE_TIME + (mayBeUnresponsive ? call.instance.memberTimeout().toNanos() : 0);
  }

  private static boolean isOwn(Freed last, Call call) {
    return last.command.process().equals(call.instance.process())
        && last.time >= call.requestedAt
        && last.time <= call.freeSeen
        && call.options.token().isEmpty();
  }

  private static String subject(Call call) {
    return call.keys.asList().get(0);
  }
}
