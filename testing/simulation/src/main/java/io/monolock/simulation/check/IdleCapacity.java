// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.simulation.Instance;
import io.monolock.simulation.world.Command;
import io.monolock.simulation.world.Entry;
import io.monolock.simulation.world.Server;
import io.monolock.simulation.world.SimulatedProcess;
import io.monolock.simulation.world.World;
import io.monolock.store.Grant;
import io.monolock.store.Mode;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Capacity that a waiter could use is not idle for longer than {@link Load#idleBound}. A waiter
 * could use it if its rank among all waiters fits, and the waiters ahead of it in its locker could
 * too.
 *
 * <p>The signature names what preceded a violation, so that a known defect does not hide another.
 */
final class IdleCapacity extends ProgressInvariant {
  private static final int MAX_ATTEMPTS_PER_LOCKER = 32;
  private static final int MANY_REFUSALS = 60;
  private static final long RECENT = 1_000_000_000;

  /** A waiter with a supplied token can meet this gap twice: in its store's gate, then in Redis. */
  private static final long WAKE_UP_GAP = 100_000_000;

  private final Map<SimulatedProcess, Integer> refusals = new HashMap<>();
  private final Map<Instance, Long> permitGrantedAt = new HashMap<>();
  private Map<Call, Long> eligibleSince = Map.of();
  private long freeSince = World.NEVER;

  IdleCapacity(Checker checker, Load load) {
    super(checker, load);
  }

  @Override
  void delivered(Handle handle) {
    if (handle.permits > 1 && handle.permits != Mode.UNLIMITED) {
      permitGrantedAt.put(handle.instance(), checker.world.now());
    }
  }

  @Override
  void executed(Server server, Command command, @Nullable Object result) {
    if (result instanceof Grant.Granted) {
      refusals.remove(command.process());
      tick();
    } else if (result instanceof Grant.Busy) {
      refusals.merge(command.process(), 1, Integer::sum);
    }
  }

  @Override
  void tick() {
    List<Call> waiting = waiting();
    long now = checker.world.now();
    Entry held =
        waiting.isEmpty() ? null : checker.servers.get(0).data().get(keyOf(waiting.get(0)));
    eligibleSince = eligible(waiting, held, now);
    // The first waiter changes while waiters time out, so a free key is timed separately.
    freeSince = waiting.isEmpty() || held != null ? World.NEVER : Math.min(freeSince, now);
    if (freeSince != World.NEVER) {
      check(waiting.get(0), freeSince, false);
    }
    boolean isBehindPermit = false;
    for (Map.Entry<Call, Long> waiter : eligibleSince.entrySet()) {
      check(waiter.getKey(), waiter.getValue(), isBehindPermit);
      isBehindPermit |= needsPermit(waiter.getKey());
    }
  }

  private Map<Call, Long> eligible(List<Call> waiting, @Nullable Entry held, long now) {
    Map<Call, Long> eligible = new LinkedHashMap<>();
    if (held != null && !held.isShared()) {
      return eligible;
    }
    Set<Instance> blocked = new HashSet<>();
    Map<Instance, Integer> localRanks = new HashMap<>();
    List<Call> writers = waiting.stream().filter(call -> call.options.permits() == 1).toList();
    int rank = held == null ? 0 : held.shares().size();
    // Of callers that arrive together, the store may rank the heaviest first.
    int heaviest = waiting.stream().mapToInt(call -> call.options.weight()).max().orElse(1);
    for (Call call : waiting) {
      int limit = call.options.permits();
      boolean fits = limit == 1 ? rank == 0 && held == null : rank <= limit - heaviest;
      if (fits
          && (limit == 1 || !isTiedWithWriter(call, writers))
          && !blocked.contains(call.instance)
          && localRanks.merge(call.instance, 1, Integer::sum) <= MAX_ATTEMPTS_PER_LOCKER) {
        eligible.put(call, eligibleSince.getOrDefault(call, now));
      } else {
        blocked.add(call.instance);
      }
      if (limit == 1) {
        break;
      }
      rank += call.options.weight();
    }
    return eligible;
  }

  /** The store orders callers of different processes only to within latency and clock drift. */
  private boolean isTiedWithWriter(Call call, List<Call> writers) {
    long drift = (checker.world.now() - call.requestedAt) / 100;
    long tiedUntil = call.requestedAt + Load.switchTime(load.latencies()) + drift;
    return writers.stream()
        .anyMatch(
            writer -> writer.requestedAt < tiedUntil && !writer.instance.equals(call.instance));
  }

  private void check(Call call, long since, boolean isBehindPermit) {
    long idle = checker.world.now() - since;
    long bound = load.idleBound() + (call.options.token().isPresent() ? WAKE_UP_GAP : 0);
    if (idle > bound && hasRecoveredBy(since)) {
      violated(
          modeOf(call) + circumstance(call, since, isBehindPermit),
          keyOf(call),
          call + " for " + idle / 1_000_000 + " ms");
    }
  }

  private String circumstance(Call call, long since, boolean isBehindPermit) {
    if (departures.hasAnySince(since - RECENT)) {
      return " while waiters time out";
    }
    if (refusals.getOrDefault(call.instance.process(), 0) >= MANY_REFUSALS) {
      return " after many refusals";
    }
    if (needsPermit(call)
        && (isBehindPermit || eligibleSince.size() > 1 || wasGrantedSince(since))) {
      return " while others are granted one at a time";
    }
    return permitGrantedAt.getOrDefault(call.instance, Long.MIN_VALUE) > since - RECENT
        ? " after its locker got a permit"
        : "";
  }

  private boolean wasGrantedSince(long time) {
    return permitGrantedAt.values().stream().filter(at -> at > time).count() > 1;
  }

  private static String keyOf(Call call) {
    return call.keys.asList().get(0);
  }
}
