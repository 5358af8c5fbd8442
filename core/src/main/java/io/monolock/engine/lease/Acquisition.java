// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import io.monolock.LockActivity;
import io.monolock.LockMode;
import io.monolock.LockOptions;
import io.monolock.store.LockKeys;
import java.time.Duration;
import java.util.List;
import reactor.util.context.Context;

/**
 * Describes one caller's request for a lock.
 *
 * @param id identifies the acquisition to observers
 * @param parts the keys as the store partitions them, in the order in which to acquire them
 * @param context the subscriber's Reactor context, which is propagated to store calls
 */
public record Acquisition(
    long id, LockKeys keys, List<LockKeys> parts, LockOptions options, Context context) {

  public boolean hasSeveralParts() {
    return parts.size() > 1;
  }

  /** Returns the request for one of the parts. */
  public Acquisition part(int index, LockOptions partOptions) {
    return new Acquisition(id, parts.get(index), List.of(parts.get(index)), partOptions, context);
  }

  public LockActivity toActivity(LockActivity.State state, Duration age, Duration remaining) {
    return new LockActivity(id, keys.asSet(), state, age, remaining, LockMode.of(options));
  }
}
