// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import io.monolock.LockActivity;
import io.monolock.LockMode;
import io.monolock.LockOptions;
import io.monolock.store.LockKeys;
import java.time.Duration;
import reactor.util.context.Context;

/**
 * Describes one caller's request for a lock.
 *
 * @param id identifies the acquisition to observers
 * @param context the subscriber's Reactor context, which is propagated to store calls
 */
public record Acquisition(long id, LockKeys keys, LockOptions options, Context context) {

  public LockActivity toActivity(LockActivity.State state, Duration age, Duration remaining) {
    return new LockActivity(id, keys.asSet(), state, age, remaining, LockMode.of(options));
  }
}
