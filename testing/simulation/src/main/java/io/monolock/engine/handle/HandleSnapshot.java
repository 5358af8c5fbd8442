// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.handle;

import io.monolock.Lock;

/** Reads a handle for the simulation. */
public final class HandleSnapshot {
  private HandleSnapshot() {}

  /** Returns the owner token. Unlike {@link Lock#token}, this does not rule out a local handoff. */
  public static String tokenOf(Lock lock) {
    return ((LockHandle) lock).hold().lease().token();
  }
}
