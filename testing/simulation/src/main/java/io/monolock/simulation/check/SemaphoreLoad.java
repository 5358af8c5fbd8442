// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.simulation.world.Command;
import io.monolock.simulation.world.SimulatedProcess;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The load that a semaphore puts on the server grows with processes, calls and grants, and not with
 * the number of waiters or permits. A process that only waits has two entries in its queue.
 */
final class SemaphoreLoad extends ProgressInvariant {

  private static final long SECOND = 1_000_000_000;

  /** Entries are renewed in waves, about once in this many seconds. */
  private static final int WINDOW_SECONDS = 2;

  private static final int MAX_ENTRIES = 2;

  // The commands that each process may send per second, and those that each event may add.
  // Waiting takes about 6. While drifting clocks reorder the entries, each of the two can be woken
  // ten times per second.
  private static final int PER_PROCESS = 20;
  private static final int PER_GRANT = 25;
  private static final int PER_CALL = 5;

  /** An entry that grants or a supplied token have added leaves with its next periodic attempt. */
  private static final long UNTIL_NEXT_ATTEMPT = SECOND;

  private final Map<SimulatedProcess, Long> activeAt = new HashMap<>();
  private final Map<SimulatedProcess, List<Long>> transferredAt = new HashMap<>();
  private final Set<SimulatedProcess> granted = new HashSet<>();
  private long windowStart;
  private int commands;

  // An event's commands can fall into the window after its own.
  private int allowance;
  private int earlierAllowance;

  private boolean hasSuppliedTokens;
  private boolean hasOtherModes;

  SemaphoreLoad(Checker checker, Load load) {
    super(checker, load);
  }

  @Override
  void onWaiter(Call call) {
    hasOtherModes |= !needsPermit(call);
    hasSuppliedTokens |= call.options.token().isPresent();
    allowance += PER_CALL;
    activeAt.put(call.instance.process(), checker.world.now());
  }

  @Override
  void delivered(Handle handle) {
    commands -= PER_GRANT;
    granted.add(handle.instance().process());
    activeAt.put(handle.instance().process(), checker.world.now());
  }

  @Override
  void sent(Command command) {
    commands++;
    if (command.kind() == Command.Kind.TRANSFER) {
      transferredAt
          .computeIfAbsent(command.process(), first -> new ArrayList<>())
          .add(checker.world.now());
    }
  }

  @Override
  void tick() {
    long now = checker.world.now();
    if (now - windowStart < WINDOW_SECONDS * SECOND) {
      return;
    }
    if (!hasOtherModes && !waiting().isEmpty() && hasRecoveredBy(windowStart)) {
      int forWaiting = WINDOW_SECONDS * PER_PROCESS * load.latencies().size();
      int surplus = commands - forWaiting - allowance - earlierAllowance;
      if (surplus > 0) {
        violated("too many commands", "", surplus + " more than allowed");
      }
      checkEntries(now);
    }
    windowStart = now;
    earlierAllowance = allowance;
    allowance = 0;
    commands = 0;
  }

  private long settledIn(SimulatedProcess process) {
    return load.idleBound()
        + (hasSuppliedTokens || granted.contains(process) ? UNTIL_NEXT_ATTEMPT : 0);
  }

  /** A refused transfer creates an entry, which the locker removes when it gets the reply. */
  private long transfersInFlight(SimulatedProcess process, long now) {
    long since = now - Load.switchTime(load.latencies());
    return transferredAt.getOrDefault(process, List.of()).stream()
        .filter(time -> time > since)
        .count();
  }

  private void checkEntries(long now) {
    String key = waiting().get(0).keys.asList().get(0);
    checker.servers.get(0).data().waitersFor(key).stream()
        .map(token -> checker.history(token).process)
        .filter(Objects::nonNull)
        .collect(Collectors.groupingBy(process -> process, Collectors.counting()))
        .entrySet()
        .stream()
        .filter(
            entries -> entries.getValue() > MAX_ENTRIES + transfersInFlight(entries.getKey(), now))
        .filter(
            entries ->
                now - activeAt.getOrDefault(entries.getKey(), now) > settledIn(entries.getKey()))
        .map(entries -> entries.getKey() + " has " + entries.getValue())
        .sorted()
        .findFirst()
        .ifPresent(detail -> violated("too many entries", key, detail));
  }
}
