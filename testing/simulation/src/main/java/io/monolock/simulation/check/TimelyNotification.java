// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import java.util.ArrayList;
import java.util.List;

/**
 * The end of a lock promptly cancels its body and notifies the subscribers that depend on it. The
 * release delays a result by at most one second.
 */
final class TimelyNotification extends Invariant {

  private static final long MAX_NOTIFICATION_DELAY = 100_000_000;
  private static final long LONGEST_RELEASE = 1_000_000_000;

  private final List<Call> dependents = new ArrayList<>();

  TimelyNotification(Checker checker) {
    super(checker);
  }

  @Override
  void subscribed(Call call) {
    switch (call.kind) {
      case SCOPE, KEEP_ALIVE, WHILE_HELD -> dependents.add(call);
      default -> {}
    }
  }

  @Override
  void tick() {
    dependents.removeIf(call -> call.isOver() || isDead(call));
    for (Call call : dependents) {
      BodyRun body = call.body;
      Handle handle = body != null ? body.handle : call.handle;
      boolean dependsOnLock = body == null || !body.isOver();
      if (handle != null && dependsOnLock && isLate(handle, call)) {
        violated("a loss is not signalled to " + call.kind, handle.token, handle + " of " + call);
      }
    }
  }

  private static boolean isDead(Call call) {
    return call.instance.process().isDead();
  }

  private boolean isLate(Handle handle, Call call) {
    long since = Math.max(handle.invalidSince, call.requestedAt);
    return handle.invalidSince > 0
        // The history of a token is reset if a later holder passes it to another process.
        && !handle.released
        && !checker.history(handle.token).releaseRequested
        && checker.world.now() - since
            > MAX_NOTIFICATION_DELAY + 4 * checker.settings.maxSchedulingDelay()
        && checker.isResponsiveSince(call.instance, since);
  }

  @Override
  void ended(Call call) {
    BodyRun body = call.body;
    if (call.kind == Call.Kind.SCOPE && body != null && body.endedAt > 0 && !call.cancelled) {
      long late = checker.world.now() - body.endedAt;
      long allowed =
          LONGEST_RELEASE + MAX_NOTIFICATION_DELAY + 8 * checker.settings.maxSchedulingDelay();
      if (late > allowed && checker.isResponsiveSince(call.instance, body.endedAt)) {
        violated("a result is late", body.handle.token, call + " by " + late / 1_000_000 + " ms");
      }
    }
  }
}
