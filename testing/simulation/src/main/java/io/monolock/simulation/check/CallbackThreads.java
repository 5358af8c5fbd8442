// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.simulation.world.World.Role;

/** Application code runs on the {@code publishOn} scheduler or on the caller's own thread. */
final class CallbackThreads extends Invariant {

  CallbackThreads(Checker checker) {
    super(checker);
  }

  @Override
  void onApplicationCode(String what) {
    Role role = checker.world.role();
    if (role == Role.EVENT_LOOP || role == Role.TIMER) {
      violated("application code on " + role, "", what + " at " + checker.world.now());
    }
  }
}
