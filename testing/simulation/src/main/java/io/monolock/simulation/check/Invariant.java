// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.simulation.world.Command;
import io.monolock.simulation.world.Server;
import org.jspecify.annotations.Nullable;

/** One guarantee of the library, checked on every event that could violate it. */
abstract class Invariant {

  final Checker checker;

  Invariant(Checker checker) {
    this.checker = checker;
  }

  /** Reports a violation of this invariant. */
  final void violated(String description, String subject, String detail) {
    checker.violated(getClass().getSimpleName() + ": " + description, subject, detail);
  }

  /** Called when a caller subscribes. */
  void subscribed(Call call) {}

  /** Called when a caller has received a terminal signal or has cancelled. */
  void ended(Call call) {}

  /** Called when a caller has received a lock. */
  void delivered(Handle handle) {}

  /** Called when a locker has sent a command. */
  void sent(Command command) {}

  /** Called when a server has executed a command. */
  void executed(Server server, Command command, @Nullable Object result) {}

  /** Called when a client other than Monolock has taken the key. */
  void taken(String key) {}

  /** Called when a server has rejected a command for lack of permissions. */
  void denied(Command command) {}

  /** Called when the library calls application code. */
  void onApplicationCode(String what) {}

  /** Called every few milliseconds. */
  void tick() {}

  /** Called some time after all callers have finished. */
  void onQuiet() {}

  /** Called when all TTLs have expired as well. */
  void onSettled() {}

  /** Called when all lockers have closed. */
  void onEnd() {}
}
