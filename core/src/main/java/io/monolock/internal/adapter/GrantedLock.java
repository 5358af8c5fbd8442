// SPDX-License-Identifier: Apache-2.0
package io.monolock.internal.adapter;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockOptions;
import java.time.Duration;
import java.util.Collection;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The engine's handle, as an integration with transactions sees it. No method calls the store. */
public interface GrantedLock extends Lock {

  /** Returns the options of the acquisition. */
  LockOptions options();

  /** Returns why the handle is invalid, or null if it is valid or was released on purpose. */
  @Nullable LockLostException lossUnlessReleased();

  /** Returns the keys that neither the handle, a minimum hold nor an earlier lock still covers. */
  Set<String> freedKeys();

  /** Makes the release keep some keys until this time from now. Returns false if it is too late. */
  boolean holdAtLeastFor(Collection<String> keys, Duration time);

  /** Returns what is left of the minimum hold, or zero. */
  Duration remainingMinimumHold();

  /** Sets the action that {@link #reportReleaseCall} runs. */
  void onReleaseCall(Runnable action);

  /**
   * Reports that the calling thread is ending the lock, as {@link #release} and {@link
   * #releaseAndKeepFor} do.
   */
  void reportReleaseCall();
}
