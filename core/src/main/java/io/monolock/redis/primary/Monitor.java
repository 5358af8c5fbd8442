// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.primary;

import io.monolock.redis.primary.policy.Observation;
import reactor.core.publisher.Mono;

/** A source of observations. A monitor only reports; it decides nothing. */
interface Monitor {

  /** Makes one observation within a few seconds. A failure is an observation too. */
  Mono<Observation> observe();

  /** Makes the next observation use a new connection if the last one found a replica. */
  default void reconnectIfReplica() {}

  Mono<Void> close();
}
