// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.simulation.world.Command;
import io.monolock.simulation.world.Server;
import io.monolock.simulation.world.SimulatedProcess;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Waiters that leave while the keys are held cost no commands, however many they are; those that
 * share the keys, and those with a token of the user's, who never stand in line, aside.
 */
final class FewCommands extends Rule {

  private static final long MOMENT = 1_000_000;
  private static final int MOST = 5;
  private static final int BUSY_LOOP = 5_000;

  /** What happened to one line within a moment. */
  private static final class Moment {
    long begunAt;
    int asked;
    int left;
    int joined;
    int singleAttempts;
    int sent;

    /** The single attempts that have not ended, each of which may still be repeated once. */
    final Set<Call> repeatable = new HashSet<>();

    void restart() {
      asked = 0;
      left = 0;
    }
  }

  private record Line(SimulatedProcess process, LockKeys keys) {}

  private final Map<Line, Moment> lines = new LinkedHashMap<>();

  /** By token, the commands that a single attempt has left for its one resend. */
  private final Map<String, Integer> resends = new LinkedHashMap<>();

  FewCommands(Checker checker) {
    super(checker);
  }

  private Moment moment(SimulatedProcess process, LockKeys keys) {
    Moment moment = lines.computeIfAbsent(new Line(process, keys), any -> new Moment());
    if (checker.world.now() - moment.begunAt > MOMENT) {
      moment.begunAt = checker.world.now();
      moment.asked = 0;
      moment.left = 0;
      moment.joined = moment.repeatable.size();
      moment.sent = 0;
      moment.singleAttempts = 0;
    }
    return moment;
  }

  @Override
  void asked(Call call) {
    if (call.wantsLock() || call.kind == Call.Kind.TRY_ACQUIRE) {

      boolean single = call.kind == Call.Kind.TRY_ACQUIRE || call.options.waitAtMost().isZero();
      for (LockKeys part : parts(call)) {
        Moment moment = moment(call.instance.process(), part);
        // A single attempt is repeated if its locker was still giving up the keys.
        moment.joined += single ? 2 : 1;
        moment.singleAttempts += single ? 1 : 0;
        if (single) {
          moment.repeatable.add(call);
        }
      }
    }
  }

  /** A call across slots sends its commands for one key at a time. */
  private List<LockKeys> parts(Call call) {
    return checker.spansSlots(call)
        ? call.keys.asList().stream().map(LockKeys::of).toList()
        : List.of(call.keys);
  }

  @Override
  void ended(Call call) {
    for (LockKeys part : parts(call)) {
      Moment current = lines.get(new Line(call.instance.process(), part));
      if (current != null) {
        current.repeatable.remove(call);
      }
    }
    boolean wasInLine = call.options.token().isEmpty() && !call.options.waitAtMost().isZero();
    if (call.wantsLock() && !call.hasLock() && wasInLine) {
      moment(call.instance.process(), call.keys).left++;
    }
  }

  /** The keys may have changed hands, or their holder has found them lost: that is worth asking. */
  @Override
  void executed(Server server, Command command, @Nullable Object answer) {
    boolean isChange =
        switch (command.kind()) {
          case ACQUIRE -> answer instanceof Grant.Granted;
          case FORCE_RELEASE -> Boolean.TRUE.equals(answer);
          case RELEASE, TRANSFER -> true;
          default -> false;
        };
    if (isChange) {
      lines.values().forEach(Moment::restart);
    }
  }

  /** Each waiter hears by itself that it may never have the keys. */
  @Override
  void denied(Command command) {
    lines.remove(new Line(command.process(), command.keys()));
  }

  @Override
  void sent(Command command) {
    if (++moment(command.process(), command.keys()).sent == BUSY_LOOP) {
      broken("a busy loop", command.keys().asList().get(0), "ending with " + command);
    }
    boolean asksForAll = command.permits() == 1; // those that share ask each for itself
    if (command.kind() == Command.Kind.ACQUIRE
        && asksForAll
        && !checker.facts(command.token()).isUsers) {
      Moment moment = moment(command.process(), command.keys());
      if (isResend(command.token(), moment)) {
        return;
      }
      moment.asked++;
      int servers = checker.servers.size();
      if (moment.asked > servers * (MOST + moment.joined) && moment.left >= MOST) {
        broken(
            "a herd of attempts of waiters that leave",
            command.keys().asList().get(0),
            moment.asked + " attempts while " + moment.left + " left " + command);
      }
    }
  }

  /** A resend follows a timeout, so it can coincide with the departure of unrelated waiters. */
  private boolean isResend(String token, Moment moment) {
    if (!resends.containsKey(token)) {
      boolean single = moment.singleAttempts > 0;
      moment.singleAttempts -= single ? 1 : 0;
      resends.put(token, single ? checker.servers.size() : 0);
      return false;
    }
    return resends.merge(token, -1, Integer::sum) >= 0;
  }
}
