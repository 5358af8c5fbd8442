// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.simulation.world.Command;
import io.monolock.simulation.world.Server;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * {@code releaseAndKeepFor} emits true only if a majority of the servers has set each key to last
 * for the requested time, and false only if the keys were not kept.
 */
final class KeepResult extends Invariant {

  /** Times are rounded to milliseconds. */
  private static final long TOLERANCE = 2_000_000;

  private record StoredKey(Server server, String key, String token) {}

  private final Map<StoredKey, Long> keptUntil = new HashMap<>();

  KeepResult(Checker checker) {
    super(checker);
  }

  @Override
  void executed(Server server, Command command, @Nullable Object result) {
    if (command.kind() == Command.Kind.RELEASE && Boolean.TRUE.equals(result)) {
      long until = checker.world.now() + command.time().toNanos();
      for (String key : command.keys().asList()) {
        keptUntil.merge(new StoredKey(server, key, command.token()), until, Math::max);
      }
    }
  }

  @Override
  void ended(Call call) {
    Handle handle = call.handle;
    if (call.kind != Call.Kind.RELEASE_AND_KEEP || handle == null) {
      return;
    }
    long until =
        handle.releaseRequestedAt + call.options.holdAtLeast().toNanos() / 100 * 99 - TOLERANCE;
    boolean wasKept =
        checker.isTrueOnMajority(
            handle.keys,
            (server, key) ->
                keptUntil.getOrDefault(new StoredKey(server, key, handle.token), -1L) >= until);
    if (call.values.contains(true) && !wasKept) {
      violated(
          "true although the keys were not kept" + checker.settings.kind(),
          handle.token,
          call + " of " + handle);
    } else if (call.values.contains(false)
        && handle.keepFor > 0
        && checker.world.now() < until
        && checker.isStillHeld(handle)) {
      violated(
          "false although the keys are held" + checker.settings.kind(),
          handle.token,
          call + " of " + handle);
    }
  }
}
