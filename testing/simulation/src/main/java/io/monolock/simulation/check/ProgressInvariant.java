// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.simulation.Instance;
import io.monolock.store.Mode;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/** A progress invariant under a {@link Load}, on one server with notifications. */
abstract class ProgressInvariant extends Invariant {
  /** After a fault, a queue entry can last for 3 s and a retry can take another second. */
  private static final long RECOVERY = 4_000_000_000L;

  final Load load;
  final Departures departures = new Departures(checker);
  private final List<Call> waiting = new ArrayList<>();
  private final Set<Instance> instances = new LinkedHashSet<>();

  ProgressInvariant(Checker checker, Load load) {
    super(checker);
    this.load = load;
  }

  @Override
  final void subscribed(Call call) {
    if (call.isWaiting()) {
      waiting.add(call);
      instances.add(call.instance);
      onWaiter(call);
    }
  }

  /** Called when a caller that is willing to wait subscribes. */
  void onWaiter(Call call) {}

  @Override
  final void ended(Call call) {
    if (call.wantsLock() && !call.hasLock()) {
      departures.add(call);
    }
  }

  /** Returns the waiting callers, oldest first. */
  final List<Call> waiting() {
    waiting.removeIf(call -> !call.isWaiting());
    return waiting;
  }

  final boolean hasRecoveredBy(long time) {
    return instances.stream()
        .allMatch(instance -> checker.isFullyHealthy(instance, Math.max(0, time - RECOVERY)));
  }

  static boolean needsPermit(Call call) {
    return call.options.permits() > 1 && call.options.permits() != Mode.UNLIMITED;
  }

  static String modeOf(Call call) {
    if (call.options.permits() > 1) {
      return call.options.permits() == Mode.UNLIMITED ? "a read lock" : "a permit";
    }
    return call.options.fair() ? "a fair lock" : "a default lock";
  }
}
