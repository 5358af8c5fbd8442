// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.simulation.world.Command;
import io.monolock.simulation.world.Server;
import io.monolock.store.LockKeys;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A delivered lock is not freed before its {@code holdAtLeast} has passed. */
final class HoldAtLeast extends Invariant {

  private static final long TOLERANCE = 5_000_000;

  /** Keys that a majority has confirmed to keep until a given time. */
  private record Kept(
      LockKeys keys, String token, long requestedAt, long until, boolean isShared) {}

  private final List<Kept> kept = new ArrayList<>();

  HoldAtLeast(Checker checker) {
    super(checker);
  }

  @Override
  void executed(Server server, Command command, @Nullable Object result) {
    boolean frees =
        command.kind() == Command.Kind.RELEASE
            ? Boolean.TRUE.equals(result)
            : command.kind() == Command.Kind.TRANSFER && result != null;
    TokenHistory history = checker.history(command.token());
    if (!frees || history.isTokenSupplied) {
      return;
    }
    boolean keeps = command.kind() == Command.Kind.RELEASE && !command.time().isZero();
    long until = checker.world.now() + (keeps ? command.time().toNanos() : 0);
    long promised = until;
    for (Handle handle : history.handles) {
      long minHold = handle.call.options.holdAtLeast().toNanos();
      // A quorum member may grant after the handle was delivered.
      boolean isOwnGrant =
          checker.servers.size() > 1 || history.freshlyGrantedAt <= handle.deliveredAt;
      if (minHold > 0 && isOwnGrant) {
        promised = Math.min(promised, handle.takenAt + minHold);
      } else if (minHold == 0 && handle.keepFor > 0 && isOwnGrant) {
        // The time of releaseAndKeepFor counts from its subscription, however late it arrives.
        promised = Math.min(promised, handle.releaseRequestedAt + handle.keepFor);
      }
      if (minHold > 0
          && isOwnGrant
          && checker.servers.size() == 1 // a quorum is checked by majority, below
          && until < handle.takenAt + minHold / 100 * 99 - TOLERANCE) {
        String times = " leaves it until " + until + ", granted at " + handle.takenAt;
        violated(
            "freed too early by " + command.kind(),
            command.token(),
            command + times + " for at least " + minHold);
        kept.removeIf(retained -> retained.token.equals(command.token()));
      }
    }
    if (keeps && history.freedAt.size() >= checker.dataLosses.majority()) {
      long keptUntil = promised - (promised - checker.world.now()) / 50 - TOLERANCE;
      boolean isShared = command.permits() > 1;
      kept.add(new Kept(command.keys(), command.token(), history.firstSentAt, keptUntil, isShared));
    }
  }

  @Override
  void delivered(Handle handle) {
    kept.removeIf(retained -> retained.until <= checker.world.now());
    if (handle.isTokenSupplied || !handle.isValid() || handle.instance().process().wasSuspended()) {
      return; // it may not be stored at all, which another invariant checks
    }
    for (Kept retained : kept) {
      for (String key : retained.keys.asList()) {
        if (handle.keys.asSet().contains(key)
            && !handle.token.equals(retained.token)
            && !(retained.isShared && handle.permits > 1)
            && !checker.history(retained.token).isTokenSupplied
            && !checker.dataLosses.excusesOverlap(
                key, Math.min(retained.requestedAt, handle.since()), checker.world.now())) {
          violated(
              "granted before holdAtLeast has passed" + checker.settings.kind(),
              key,
              retained + " " + handle);
        }
      }
    }
  }
}
