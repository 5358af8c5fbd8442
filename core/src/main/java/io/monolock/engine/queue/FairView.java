// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static java.util.Objects.requireNonNull;
import static java.util.concurrent.TimeUnit.MINUTES;

import io.monolock.engine.runtime.Nanos;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import org.jspecify.annotations.Nullable;

/**
 * The store's view for fair exclusive locks, through which default locks use its queue.
 *
 * <p>An ACL user or a proxy may reject that view's commands. If the store has never accepted one, a
 * rejection suspends its use for all keys, so that not every wait starts with an error.
 */
final class FairView {

  private static final long SUSPENSION = MINUTES.toNanos(1);

  private final @Nullable LockStore view;
  private boolean accepted;
  private boolean notifies;
  private long suspendedUntil = Nanos.PAST;

  /** Must be called without the engine lock. */
  FairView(LockStore store) {
    this.view = viewOf(store);
  }

  private static @Nullable LockStore viewOf(LockStore store) {
    try {
      return store.in(new Mode(1, true));
    } catch (IllegalArgumentException unsupported) {
      return null;
    }
  }

  LockStore store() {
    return requireNonNull(view);
  }

  boolean exists() {
    return view != null;
  }

  boolean isUsable(long now) {
    return exists() && (accepted || now >= suspendedUntil);
  }

  /**
   * Returns whether the store has ever reported a change. Some proxies accept tracking but never
   * do.
   */
  boolean notifies() {
    return notifies;
  }

  void onChangeNotified() {
    notifies = true;
  }

  void onAccepted() {
    accepted = true;
  }

  void onRejected(long now) {
    suspendedUntil = now + SUSPENSION;
  }
}
