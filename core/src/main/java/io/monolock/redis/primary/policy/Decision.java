// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.primary.policy;

import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Where a store may send lock calls. */
public sealed interface Decision {

  /**
   * To this server only.
   *
   * @param server its identity; null until it has been reached at an address that Sentinels named
   */
  record Use(Endpoint endpoint, @Nullable String server) implements Decision {}

  /** Nothing is known or monitored: connect to the only configured URI, and report the result. */
  record Try(Endpoint endpoint) implements Decision {}

  /** Nowhere, because several servers could grant the same lock. */
  record Conflict(List<Endpoint> primaries) implements Decision {

    public StoreFailure failure() {
      return new StoreFailure(
          Reason.SERVER_STATE,
          true,
          primaries
              + " all claim to be the primary; make one a replica of the other, or use a"
              + " RedisClusterClient if they are a cluster",
          null);
    }
  }

  /**
   * Nowhere, because no primary is known.
   *
   * @param reason why there is none; null while a server or Sentinel may still answer
   */
  record None(@Nullable StoreFailure reason) implements Decision {}
}
