// SPDX-License-Identifier: Apache-2.0
package io.monolock.internal.adapter;

import io.monolock.LockOptions;
import reactor.util.context.Context;
import reactor.util.context.ContextView;

/**
 * The time between a job's trigger and its single attempt. An attempt that comes too late could
 * miss the key of an instance that has run the job. Times are in nanoseconds.
 */
public final class TriggerDelay {

  private TriggerDelay() {}

  /** Returns the longest safe delay, or zero without a minimum hold. */
  public static long limit(LockOptions options) {
    // Another instance's key lasts this long. The other half allows for clock skew.
    return Math.min(options.holdAtLeast().toNanos(), options.initialTtl().toNanos()) / 2;
  }

  /** Tells an acquisition how long before its subscription the trigger came. */
  public static Context put(Context context, long delay) {
    return context.put(TriggerDelay.class, delay);
  }

  /** Returns the delay of an acquisition at its subscription. */
  public static long of(ContextView context) {
    return context.<Long>getOrEmpty(TriggerDelay.class).orElse(0L);
  }
}
