// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.simulation.world.Command;
import io.monolock.simulation.world.Entry;
import io.monolock.simulation.world.Server;
import io.monolock.store.Grant;
import org.jspecify.annotations.Nullable;

/** Keys are granted together or not at all, and a handle has exactly the requested keys. */
final class AllOrNothing extends Invariant {

  AllOrNothing(Checker checker) {
    super(checker);
  }

  @Override
  void executed(Server server, Command command, @Nullable Object result) {
    if (result instanceof Grant.Granted) {
      String token = command.next().isEmpty() ? command.token() : command.next();
      for (String key : command.keys().asList()) {
        Entry entry = server.data().get(key);
        if (entry == null || !entry.isHeldBy(token, command.permits() > 1)) {
          violated("granted without all keys", key, command.toString());
        }
      }
    }
  }

  @Override
  void delivered(Handle handle) {
    if (!handle.keys.equals(handle.call.keys)) {
      violated(
          "handle has other keys than requested", handle.token, handle + " for " + handle.call);
    }
  }
}
