// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.simulation.world.Command;
import io.monolock.store.Grant;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Counts the rare states that a batch must reach for its result to be meaningful. */
public final class Coverage {

  /** A state that is rare enough for a batch to miss it. */
  public enum State {
    HANDOFF,
    HANDOFF_FAILED,
    BUSY,
    GRANTED_AGAIN,
    FENCED,
    KEPT_AFTER_RELEASE,
    REFRESHED,
    REFRESH_FAILED,
    HAD_TO_WAIT,
    LOST_BY_EXPIRY,
    LOST_TAKEN,
    LOST_UNREACHABLE,
    LOST_REFUSED,
    LOST_BY_MAX_HOLD,
    GRANT_ABANDONED,
    STORE_FAILED,
    ATTACHED,
    DETACHED,
    FORCE_RELEASED,
    CLOSED_WITH_WAITERS,
    DATA_LOST,
    PAUSED,
    CRASHED,
    SCHEDULER_FULL,
    SUSPENDED,
    THREAD_BLOCKED,
    PERMANENT_FAULT,
    SENT_AGAIN,
    NOT_REPLICATED,
    EXECUTED_LATE,
    QUORUM,

    /** Two handles hold a key at the same time. */
    SHARED,

    /** An exclusive caller has to wait for readers or permit holders. */
    BUSY_WITH_SHARED_HOLDERS,

    NO_PERMIT_LEFT,
    PERMIT_HANDOFF,
    LOCAL_HANDOFF,
    QUEUE_OVERFLOWED,
    PARKED_ATTEMPT_GRANTED,
    PARKED_ATTEMPT_REFUSED,

    /** By a crash, a failover, a network fault or closing the store. */
    CUT_WHILE_PARKED,

    /** A token has requested a key that it holds in another mode. */
    OTHER_MODE
  }

  private final Map<State, Long> counts = new EnumMap<>(State.class);

  /** Counts one occurrence of a state. */
  public void reached(State state) {
    counts.merge(state, 1L, Long::sum);
  }

  void executed(Command command, @Nullable Object result) {
    if (command.kind() == Command.Kind.TRANSFER) {
      boolean isGranted = result instanceof Grant.Granted;
      reached(isGranted ? State.HANDOFF : State.HANDOFF_FAILED);
      if (isGranted && command.permits() > 1) {
        reached(State.PERMIT_HANDOFF);
      }
    } else if (result instanceof Grant.Busy busy) {
      reached(State.BUSY);
      if (busy.shared()) {
        reached(command.permits() > 1 ? State.NO_PERMIT_LEFT : State.BUSY_WITH_SHARED_HOLDERS);
      }
    } else if (result instanceof Grant.Granted granted) {
      if (!granted.fresh()) {
        reached(State.GRANTED_AGAIN);
      }
      if (granted.fencingToken().isPresent()) {
        reached(State.FENCED);
      }
    } else if (command.kind() == Command.Kind.RELEASE && !command.time().isZero()) {
      reached(State.KEPT_AFTER_RELEASE);
    }
  }

  /** Adds the counts of another run. */
  public void add(Coverage other) {
    other.counts.forEach((state, count) -> counts.merge(state, count, Long::sum));
  }

  /** Returns the states that were never reached. */
  public List<State> missed() {
    return Stream.of(State.values()).filter(state -> !counts.containsKey(state)).toList();
  }

  @Override
  public String toString() {
    return counts.toString();
  }
}
