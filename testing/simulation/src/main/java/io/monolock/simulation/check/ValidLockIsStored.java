// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.simulation.world.Command;
import io.monolock.simulation.world.Server;
import io.monolock.store.Grant;
import org.jspecify.annotations.Nullable;

/**
 * While a handle is valid, its keys hold its token on a majority of the servers, unless those have
 * lost data or a caller has released the token explicitly. A release before detaching does not
 * count.
 */
final class ValidLockIsStored extends Invariant {

  ValidLockIsStored(Checker checker) {
    super(checker);
  }

  @Override
  void executed(Server server, Command command, @Nullable Object result) {
    switch (command.kind()) {
      case RELEASE, TRANSFER, FORCE_RELEASE -> tick();
      case ACQUIRE -> {
        if (result instanceof Grant.Granted) {
          tick();
        }
      }
      default -> {}
    }
  }

  @Override
  void tick() {
    for (Handle handle : checker.open) {
      TokenHistory history = handle.history;
      if (!history.releaseRequested
          && !handle.instance().process().wasSuspended()
          && handle.isValid()
          && !handle.wasReleasedElsewhere()) {
        for (String key : handle.keys.asList()) {
          if (!isStored(handle, key)) {
            violated(
                description(handle),
                key,
                key + " no longer holds the token of the valid " + handle);
          }
        }
      }
    }
  }

  private String description(Handle handle) {
    boolean isFreed = !handle.history.freedAt.isEmpty();
    if (handle.history.isTokenSupplied) {
      return "a valid lock with a supplied token " + (isFreed ? "was released" : "has ended");
    }
    return (isFreed ? "a valid lock was released" : "a valid lock has ended")
        + checker.settings.kind();
  }

  private boolean isStored(Handle handle, String key) {
    int confirming = 0;
    for (Server server : checker.servers) {
      if (handle.isStoredOn(server, key)
          || checker.dataLosses.isLost(key, server, handle.since())) {
        confirming++;
      }
    }
    return confirming >= checker.dataLosses.majority();
  }
}
