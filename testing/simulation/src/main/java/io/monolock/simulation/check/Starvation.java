// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.simulation.world.Command;
import io.monolock.simulation.world.Entry;
import io.monolock.simulation.world.Server;
import io.monolock.simulation.world.World;
import io.monolock.store.Grant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Within a locker, once the oldest waiter has been refused, later callers get its keys at most
 * eight times, plus the grants that were in flight by then. Grants do not count while it lacks
 * another key, or while other callers hold one of its keys or are queued ahead of it. Nor do they
 * count while the rest of a lock that has lost one key is not freed yet. A refusal because of
 * another process restarts the count, as holding back local callers would not help.
 */
final class Starvation extends Invariant {

  private static final int MAX_OVERTAKES = 8;
  private static final long SLACK = 100_000_000;

  /** A waiting call, and how often it was overtaken. */
  private static final class Waiter {
    final Call call;
    int overtaken;
    long refusedAt = World.NEVER;
    long oldestSince = World.NEVER;
    long since;

    Waiter(Call call) {
      this.call = call;
    }
  }

  private final List<Waiter> waiting = new ArrayList<>();
  private final List<Handle> held = new ArrayList<>();

  Starvation(Checker checker) {
    super(checker);
  }

  @Override
  void subscribed(Call call) {
    if (call.isQueued() && !checker.spansSlots(call)) {
      waiting.add(new Waiter(call));
    }
  }

  @Override
  void executed(Server server, Command command, @Nullable Object result) {
    if (result instanceof Grant.Busy) {
      for (Waiter waiter : waiting) {
        Call call = waiter.call;
        if (call.keys.equals(command.keys()) && call.instance.process().equals(command.process())) {
          waiter.refusedAt = Math.min(waiter.refusedAt, checker.world.now());
          if (call.keys.asList().stream().anyMatch(key -> isHeldElsewhere(server, key, call))) {
            waiter.overtaken = 0;
          }
        }
      }
    }
  }

  @Override
  void delivered(Handle handle) {
    held.removeIf(other -> other.released ? !isKept(other) : !other.isValid());
    held.add(handle);
    waiting.removeIf(other -> !other.call.isQueued() || other.call.instance.process().isDead());
    noteOldest();
    if (handle.isTokenSupplied) {
      return;
    }
    for (int i = 0; i < waiting.size(); i++) {
      Waiter waiter = waiting.get(i);
      if (isBefore(waiter.call, handle.call) && handle.grantedAt >= waiter.oldestSince) {
        if (isOldest(i)
            && !lacksAnotherKey(waiter.call, handle)
            && checker.world.now() - waiter.refusedAt > inFlightTime(waiter.call)) {
          overtaken(waiter, handle);
        } else {
          waiter.overtaken = 0;
        }
      }
    }
  }

  private void noteOldest() {
    for (int i = 0; i < waiting.size(); i++) {
      Waiter waiter = waiting.get(i);
      if (waiter.oldestSince == World.NEVER && isOldest(i)) {
        waiter.oldestSince = checker.world.now();
      }
    }
  }

  private static boolean isBefore(Call waiter, Call served) {
    return waiter.requestOrder < served.requestOrder
        && overlap(waiter, served)
        && !(waiter.options.shared() && served.options.shared());
  }

  private static boolean overlap(Call some, Call other) {
    return some.instance.equals(other.instance)
        && !Collections.disjoint(some.keys.asSet(), other.keys.asSet());
  }

  private boolean isOldest(int index) {
    for (int i = 0; i < index; i++) {
      if (overlap(waiting.get(i).call, waiting.get(index).call)) {
        return false;
      }
    }
    return true;
  }

  /** Returns whether {@code holdAtLeast} keeps its keys after the release. */
  private boolean isKept(Handle handle) {
    return checker.world.now() - handle.deliveredAt < handle.call.options.holdAtLeast().toNanos();
  }

  private boolean lacksAnotherKey(Call waiter, Handle handle) {
    boolean isHeldByOthers =
        held.stream()
            .anyMatch(
                other ->
                    !Collections.disjoint(other.keys.asSet(), waiter.keys.asSet())
                        && (other.released
                            || !other.call.instance.equals(waiter.instance)
                            || other.call.requestOrder < waiter.requestOrder));
    return isHeldByOthers
        || checker.servers.stream()
            .anyMatch(
                server ->
                    waiter.keys.asList().stream()
                        .anyMatch(key -> isTakenAt(server, key, waiter, handle)));
  }

  private boolean isTakenAt(Server server, String key, Call waiter, Handle handle) {
    Entry entry = server.data().get(key);
    return server.data().isAwaited(key, checker.world.now() - waiter.requestedAt, null)
        || (entry != null && !handle.keys.asSet().contains(key))
        || isHeldElsewhere(server, key, waiter);
  }

  private boolean isHeldElsewhere(Server server, String key, Call waiter) {
    Entry entry = server.data().get(key);
    return entry != null
        && entry.shares().stream()
            .anyMatch(share -> isForeign(checker.history(share.token()), server, waiter));
  }

  /** Returns whether the token belongs to another process, or to the rest of a lost lock. */
  private static boolean isForeign(TokenHistory history, Server server, Call waiter) {
    return history.wasNotFreed(server)
        || (history.process != null && !history.process.equals(waiter.instance.process()));
  }

  /** Returns how long a grant that is already in flight may take to arrive. */
  private long inFlightTime(Call call) {
    return SLACK + 40 * call.instance.normalLatency() + 10 * checker.settings.maxSchedulingDelay();
  }

  private void overtaken(Waiter waiter, Handle handle) {
    Call call = waiter.call;
    long now = checker.world.now();
    if (++waiter.overtaken == MAX_OVERTAKES) {
      waiter.since = now;
    }
    if (waiter.overtaken > MAX_OVERTAKES && now - waiter.since > inFlightTime(call)) {
      String detail = call + " by " + handle + ", the " + waiter.overtaken + "th time";
      var unused =
          checker.world.after(
              4 * checker.settings.maxSchedulingDelay(),
              () -> reportIfStillWaiting(waiter, detail));
    }
  }

  /**
   * The waiter may have ended without being notified yet. It may also miss every turn because its
   * TTL expires before a grant reaches it.
   */
  private void reportIfStillWaiting(Waiter waiter, String detail) {
    Call call = waiter.call;
    if (call.isQueued()
        && !call.isTtlTooShort()
        && !isTtlTooShortForDegradedQuorum(waiter)
        && checker.isResponsiveSince(call.instance, waiter.since)) {
      violated("the oldest waiter is overtaken repeatedly", call.keys.asList().get(0), detail);
    }
  }

  /** An attempt that waits for an unresponsive member takes up to the member timeout. */
  private boolean isTtlTooShortForDegradedQuorum(Waiter waiter) {
    Call call = waiter.call;
    return checker.servers.size() > 1
        && call.options.initialTtl().compareTo(call.instance.memberTimeout()) < 0
        && !checker.isFullyHealthy(call.instance, waiter.since);
  }
}
