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
 * In one locker, callers that came later get keys of the oldest waiter eight times at most, once it
 * was refused, and what was under way by then. What they get while it lacks another key, or while
 * others than them have one or wait in front of it, does not count. Nor does what they get beside
 * the rest of a lock that has lost one key, until that is freed, too.
 */
final class Starvation extends Rule {

  private static final int MOST = 8;
  private static final long SLACK = 100_000_000;

  /** One that waits, and how often others went before it. */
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
  void asked(Call call) {
    if (call.isInLine() && !checker.spansSlots(call)) {
      waiting.add(new Waiter(call));
    }
  }

  @Override
  void executed(Server server, Command command, @Nullable Object answer) {
    if (answer instanceof Grant.Busy) {
      for (Waiter waiter : waiting) {
        Call call = waiter.call;
        if (waiter.refusedAt == World.NEVER
            && call.keys.equals(command.keys())
            && call.instance.process().equals(command.process())) {
          waiter.refusedAt = checker.world.now();
        }
      }
    }
  }

  @Override
  void delivered(Handle handle) {
    held.removeIf(one -> one.released ? !isKept(one) : !one.isValid());
    held.add(handle);
    waiting.removeIf(one -> !one.call.isInLine() || one.call.instance.process().isDead());
    noteOldest();
    if (handle.isUsers) {
      return;
    }
    for (int i = 0; i < waiting.size(); i++) {
      Waiter waiter = waiting.get(i);
      if (isBefore(waiter.call, handle.call) && handle.grantedAt >= waiter.oldestSince) {
        if (isOldest(i)
            && !lacksAnother(waiter.call, handle)
            && checker.world.now() - waiter.refusedAt > underWay(waiter.call)) {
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
    return waiter.askedOrder < served.askedOrder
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

  /** Whether its keys stay taken for a while after its release. */
  private boolean isKept(Handle handle) {
    return checker.world.now() - handle.deliveredAt < handle.call.options.holdAtLeast().toNanos();
  }

  private boolean lacksAnother(Call waiter, Handle handle) {
    boolean isHeldByOthers =
        held.stream()
            .anyMatch(
                other ->
                    !Collections.disjoint(other.keys.asSet(), waiter.keys.asSet())
                        && (other.released
                            || !other.call.instance.equals(waiter.instance)
                            || other.call.askedOrder < waiter.askedOrder));
    return isHeldByOthers
        || checker.servers.stream()
            .anyMatch(
                server ->
                    waiter.keys.asList().stream()
                        .anyMatch(key -> isTakenAt(server, key, waiter, handle)));
  }

  private boolean isTakenAt(Server server, String key, Call waiter, Handle handle) {
    Entry entry = server.data().get(key);
    return server.data().isAwaited(key, checker.world.now() - waiter.askedAt)
        || (entry != null
            && (!handle.keys.asSet().contains(key)
                || entry.shares().stream()
                    .anyMatch(share -> isOthers(checker.facts(share.token()), server, waiter))));
  }

  /** Whether it is the token of another process, or of what is left of a lock. */
  private static boolean isOthers(TokenFacts facts, Server server, Call waiter) {
    return facts.wasNotFreed(server)
        || (facts.process != null && !facts.process.equals(waiter.instance.process()));
  }

  /** How long what was asked before may take to come. */
  private long underWay(Call call) {
    return SLACK + 40 * call.instance.usualDelay() + 10 * checker.settings.longestHop();
  }

  private void overtaken(Waiter waiter, Handle handle) {
    Call call = waiter.call;
    long now = checker.world.now();
    if (++waiter.overtaken == MOST) {
      waiter.since = now;
    }
    if (waiter.overtaken > MOST && now - waiter.since > underWay(call)) {
      String detail = call + " by " + handle + ", the " + waiter.overtaken + "th time";
      var unused =
          checker.world.after(4 * checker.settings.longestHop(), () -> suspect(waiter, detail));
    }
  }

  /**
   * It may have ended already, and just not been told; or it misses each turn that it gets, as its
   * ttl is over before it hears of a grant.
   */
  private void suspect(Waiter waiter, String detail) {
    Call call = waiter.call;
    if (call.isInLine()
        && !call.isTooShort()
        && !isTooShortForTroubledQuorum(waiter)
        && checker.isAwakeSince(call.instance, waiter.since)) {
      broken("the oldest waiter is overtaken again and again", call.keys.asList().get(0), detail);
    }
  }

  /** An attempt that waits for a silent member takes up to the member timeout. */
  private boolean isTooShortForTroubledQuorum(Waiter waiter) {
    Call call = waiter.call;
    return checker.servers.size() > 1
        && call.options.ttl().compareTo(call.instance.memberTimeout()) < 0
        && !checker.isUntroubled(call.instance, waiter.since);
  }
}
