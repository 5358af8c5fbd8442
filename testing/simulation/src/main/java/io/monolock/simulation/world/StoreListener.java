// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.world;

import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Receives every event between the stores and the servers. */
public interface StoreListener {

  /** A process has passed a command to its store. The command may still wait for a connection. */
  default void sent(Command command) {}

  /** Reports each command of a script before any of them is reported as {@link #executed}. */
  default void tookEffect(Server server, Command command, @Nullable Object result) {}

  /**
   * A server has executed a command.
   *
   * @param result null if the command did nothing
   */
  default void executed(Server server, Command command, @Nullable Object result) {}

  /** A command reaches a server late, after its sender was notified that it failed. */
  default void late(Command command) {}

  /** A command is sent again because the server has not cached its script. */
  default void sentAgain(Command command) {}

  /** A server has run a parked attempt. */
  default void unparked(boolean granted) {}

  /** A connection has ended with an attempt still parked on it. */
  default void cutWhileParked() {}

  /** A client other than Monolock has taken the key. */
  default void taken(String key) {}

  /** A server has rejected a command for lack of permissions. */
  default void denied(Command command) {}

  /** A server has lost these keys, or their latest writes, before they expired. */
  default void onDataLoss(Server server, Set<String> keys) {}

  /**
   * A fault affects a server, or a link to it, until the given true time.
   *
   * @param process the affected process; null for all
   */
  default void disturbed(Server server, @Nullable SimulatedProcess process, long until) {}
}
