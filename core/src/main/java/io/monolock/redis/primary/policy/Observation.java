// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.primary.policy;

import io.monolock.redis.support.Address;
import io.monolock.store.StoreFailure;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A fact that a monitor or a data connection reports. Servers are given by their identity. */
public sealed interface Observation {

  /** The current addresses of a configured host name; none if the lookup failed. */
  record Lookup(Address name, List<Endpoint> endpoints) implements Observation {}

  /** What was found at an endpoint. It replaces the previous report for that endpoint. */
  sealed interface Report extends Observation {
    Endpoint endpoint();
  }

  /** A server that says it is a primary, or that hides its role and accepts a write. */
  record Primary(Endpoint endpoint, String server) implements Report {}

  /**
   * A server that says it is a replica.
   *
   * @param server its identity, if the same connection knew it as a primary
   * @param upstream the server that it replicates from, if it reveals that
   */
  record Replica(Endpoint endpoint, @Nullable String server, @Nullable Address upstream)
      implements Report {}

  /** An endpoint that refuses or does not answer. */
  record Unreachable(Endpoint endpoint, StoreFailure failure) implements Report {}

  /** A new data connection. It stays open only if its server is then the chosen one. */
  record Connected(Primary primary) implements Observation {}

  /** A data connection to the chosen server could not be opened. */
  record ConnectFailed() implements Observation {}

  /** The last data connection has ended. */
  record Disconnected() implements Observation {}

  /**
   * The primary according to one Sentinel.
   *
   * @param epoch the configuration epoch, or {@link #HIDDEN_EPOCH}
   * @param isDown whether that Sentinel cannot reach that address
   */
  record Vote(int sentinel, Address primary, long epoch, boolean isDown) implements Observation {
    /** Lower than any real epoch. */
    public static final long HIDDEN_EPOCH = -1;
  }

  /** A Sentinel that refuses, does not answer or does not know the primary. */
  record NoVote(int sentinel, StoreFailure failure) implements Observation {}

  /** Only time has passed. */
  record Tick() implements Observation {}
}
