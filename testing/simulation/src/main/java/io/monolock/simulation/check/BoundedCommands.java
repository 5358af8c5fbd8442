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
 * Waiters that give up while the keys are held cause no commands, however many they are. This
 * excludes readers and permit waiters, and callers with a supplied token, which are never queued.
 */
final class BoundedCommands extends Invariant {

  private static final long WINDOW = 1_000_000;
  private static final int MAX_ATTEMPTS = 5;
  private static final int SPINS = 3;
  private static final int BUSY_LOOP = 5_000;

  /** The events of one wait queue within a short time window. */
  private static final class Window {
    long startedAt;
    int attempts;
    int left;
    int joined;
    int singleAttempts;
    int sent;

    /** The single attempts that have not ended, each of which may still be repeated once. */
    final Set<Call> repeatable = new HashSet<>();

    void restart() {
      attempts = 0;
      left = 0;
    }
  }

  private record QueueId(SimulatedProcess process, LockKeys keys) {}

  private final Map<QueueId, Window> windows = new LinkedHashMap<>();

  /** By token, the commands that a single attempt has left for its one resend. */
  private final Map<String, Integer> resends = new LinkedHashMap<>();

  /** The tokens whose last refusal had waiters ahead. */
  private final Set<String> behindOthers = new HashSet<>();

  BoundedCommands(Checker checker) {
    super(checker);
  }

  private Window window(SimulatedProcess process, LockKeys keys) {
    Window window = windows.computeIfAbsent(new QueueId(process, keys), any -> new Window());
    if (checker.world.now() - window.startedAt > WINDOW) {
      window.startedAt = checker.world.now();
      window.attempts = 0;
      window.left = 0;
      window.joined = window.repeatable.size();
      window.sent = 0;
      window.singleAttempts = 0;
    }
    return window;
  }

  @Override
  void subscribed(Call call) {
    if (call.wantsLock() || call.kind == Call.Kind.TRY_ACQUIRE) {
      boolean single = call.isSingleAttempt();
      for (LockKeys part : parts(call)) {
        Window window = window(call.instance.process(), part);
        // A single attempt is repeated if its locker was still giving up the keys.
        window.joined += single ? 2 : 1;
        window.singleAttempts += single ? 1 : 0;
        if (single) {
          window.repeatable.add(call);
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
      Window current = windows.get(new QueueId(call.instance.process(), part));
      if (current != null) {
        current.repeatable.remove(call);
      }
    }
    boolean wasQueued = call.options.token().isEmpty() && !call.options.waitAtMost().isZero();
    if (call.wantsLock() && !call.hasLock() && wasQueued) {
      window(call.instance.process(), call.keys).left++;
    }
  }

  /** The keys may have a new holder, or their holder found them lost, which justifies attempts. */
  @Override
  void executed(Server server, Command command, @Nullable Object result) {
    boolean isChange =
        switch (command.kind()) {
          case ACQUIRE -> result instanceof Grant.Granted;
          case FORCE_RELEASE -> Boolean.TRUE.equals(result);
          case RELEASE, TRANSFER -> true;
          default -> false;
        };
    if (isChange) {
      windows.values().forEach(Window::restart);
    }
    if (result instanceof Grant.Busy busy) {
      if (busy.ahead() > 0) {
        behindOthers.add(command.token());
      } else if (behindOthers.remove(command.token())) {
        // A waiter that has moved up to the front sends a few attempts back to back.
        window(command.process(), command.keys()).attempts -= SPINS;
      }
    }
  }

  /** Each waiter receives its own permission error. */
  @Override
  void denied(Command command) {
    windows.remove(new QueueId(command.process(), command.keys()));
  }

  @Override
  void sent(Command command) {
    if (++window(command.process(), command.keys()).sent == BUSY_LOOP) {
      violated("a busy loop", command.keys().asList().get(0), "ending with " + command);
    }
    boolean isExclusive = command.permits() == 1; // shared locks make one attempt per waiter
    if (command.kind() == Command.Kind.ACQUIRE
        && isExclusive
        && !checker.history(command.token()).isTokenSupplied) {
      Window window = window(command.process(), command.keys());
      if (isResend(command.token(), window)) {
        return;
      }
      window.attempts++;
      int servers = checker.servers.size();
      if (window.attempts > servers * (MAX_ATTEMPTS + window.joined)
          && window.left >= MAX_ATTEMPTS) {
        violated(
            "too many attempts while waiters give up",
            command.keys().asList().get(0),
            window.attempts + " attempts while " + window.left + " left " + command);
      }
    }
  }

  /** A resend follows a timeout, so it can coincide with the departure of unrelated waiters. */
  private boolean isResend(String token, Window window) {
    if (!resends.containsKey(token)) {
      boolean single = window.singleAttempts > 0;
      window.singleAttempts -= single ? 1 : 0;
      resends.put(token, single ? checker.servers.size() : 0);
      return false;
    }
    return resends.merge(token, -1, Integer::sum) >= 0;
  }
}
