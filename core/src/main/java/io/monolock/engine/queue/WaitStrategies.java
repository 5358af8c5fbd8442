// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import io.monolock.LockOptions;
import org.jspecify.annotations.Nullable;

/** The strategies of one queue. Lock types share a queue, so each waiter has its own. */
final class WaitStrategies {

  private final QueueState state;
  private final DefaultLockStrategy defaultLock;
  private @Nullable FairLockStrategy fairLock;
  private @Nullable PermitStrategy permit;
  private @Nullable ReaderStrategy reader;

  WaitStrategies(QueueState state, TimeSlice timeSlice) {
    this.state = state;
    this.defaultLock = new DefaultLockStrategy(state, timeSlice);
  }

  WaitStrategy of(Waiter waiter) {
    LockOptions options = waiter.options();
    if (options.shared()) {
      reader = reader == null ? new ReaderStrategy(state) : reader;
      return reader;
    }
    if (options.permits() > 1) {
      permit = permit == null ? new PermitStrategy(state) : permit;
      return permit;
    }
    if (options.fair()) {
      fairLock = fairLock == null ? new FairLockStrategy(state) : fairLock;
      return fairLock;
    }
    return defaultLock;
  }

  // A default lock's position belongs to the locker, so these count for a waiter of any type.

  /** Records a wake-up that was caused by a change of the keys. */
  void onChangeNotified() {
    defaultLock.onChangeNotified();
  }

  /** Records that the locker has had the keys. */
  void onTurnTaken() {
    defaultLock.forgetPosition();
  }
}
