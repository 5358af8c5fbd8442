// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import io.monolock.LockOptions;
import io.monolock.store.Grant;

/** A fair exclusive lock: only the head talks to the store, and it parks once it is first there. */
final class FairLockStrategy extends FifoStrategy {

  FairLockStrategy(QueueState state) {
    super(state);
  }

  @Override
  public boolean mayPark(LockOptions options, Grant.Busy refusal) {
    return refusal.ahead() < 1 && !refusal.shared();
  }
}
