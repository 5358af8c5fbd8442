// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.monolock.store.StoreHealth;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** The servers of a store, and the connections to the one that has a key. */
public interface Topology {

  /** What a call is for, which decides on its connection. */
  enum Purpose {
    ANY,
    /** A waiter's attempt, which goes over the tracked connection if that is open. */
    ATTEMPT,
    /** A call whose grant waits for replicas. */
    GRANT
  }

  /**
   * The route of a call.
   *
   * @param key one of the keys, which are all on one server
   */
  Route route(String key, Purpose purpose);

  /** Whether the tracked connection to the server of a key is open; starts to open it if not. */
  boolean openWait(String key);

  /** Returns the connections for parked attempts to a key's server, or null if it is unknown. */
  @Nullable ParkingConnections parking(String key);

  /**
   * Opens the connections that calls need first.
   *
   * @param replicated whether grants wait for replicas
   */
  Mono<Void> warmUp(boolean replicated);

  /** The main connection to each primary, for commands without a key; see {@link Commands#send}. */
  Flux<ReconnectingConnection> primaries();

  /** Emits after calls have moved to another primary. Never fails. */
  Flux<String> primaryChanges();

  /** Describes the unsafe settings that the primaries reveal. Never fails. */
  default Flux<String> warnings() {
    return primaries().flatMap(EvictionCheck::warning).distinct().onErrorComplete();
  }

  /** That all servers answer, or a failure. */
  Mono<StoreHealth> health();

  /**
   * Gives up connections that may be dead, as a call got no answer for that long; gives for how
   * much of that time there was none.
   */
  Duration overdue(Duration timeout);

  Mono<Void> close();
}
