// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import java.util.List;

/**
 * The servers of a topology: how clients connect to them, how they fail, and which writes they may
 * lose.
 */
interface ChaosServers extends AutoCloseable {

  /**
   * Starts the servers.
   *
   * @param settings the topology and the number of clients
   */
  static ChaosServers start(ChaosSettings settings) {
    return switch (settings.topology()) {
      case STANDALONE -> new StandaloneServer(settings.clients());
      case REPLICATED -> new ReplicaPairServers(settings.clients());
      case SENTINEL -> SentinelServers.start();
      case CLUSTER -> ClusterServers.start();
      case QUORUM -> new QuorumServers(settings.clients(), settings.wipedVotes());
    };
  }

  /**
   * Returns the address to pass to {@link ClientStore}.
   *
   * @param client the number of the client, starting at 1
   */
  String addressFor(int client);

  /** Returns the proxies through which all traffic passes. */
  List<NamedProxy> proxies();

  /** Returns the faults of the servers themselves. */
  List<Fault> faults();

  /** Waits until all servers are healthy. The injector must have stopped and reset the proxies. */
  default void settle() {}

  /** Returns the keys that currently exist. */
  List<String> keys();

  /** Returns the failovers so far that may have lost writes. */
  default List<LossyFailover> lossyFailovers() {
    return List.of();
  }

  @Override
  void close();
}
