// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.support;

import io.monolock.store.StoreFailure;
import org.jspecify.annotations.Nullable;

/**
 * The reply of a script that was sent behind a blocking pop.
 *
 * @param unconfirmed why a grant in the reply does not count, or null
 * @param wasParked false if the server rejected the pop, and so ran the script at once
 */
public record ParkedReply(Object reply, @Nullable StoreFailure unconfirmed, boolean wasParked) {

  /** Omits the reply, which can contain an owner token. */
  @Override
  public String toString() {
    return "ParkedReply[" + wasParked + "]";
  }
}
