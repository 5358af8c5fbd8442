// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.world;

import io.monolock.simulation.redis.Keyspace;
import io.monolock.simulation.redis.Value;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;

/** The connections of one server that wait in {@code BLPOP}, oldest first. */
final class BlockedClients {

  /** The store's timeout. Redis notices it up to as long again later. */
  private static final long TIMEOUT = 100_000_000;

  private record Client(long number, List<String> lists, Runnable resume) {}

  private final World world;
  private final Keyspace keyspace;
  private final SplittableRandom random;
  private final List<Client> clients = new ArrayList<>();
  private long arrivals;

  BlockedClients(World world, Keyspace keyspace, SplittableRandom random) {
    this.world = world;
    this.keyspace = keyspace;
    this.random = random;
  }

  /** Resumes a connection once it has popped an element from one of the lists, or has timed out. */
  void pop(List<String> lists, Runnable resume) {
    Client client = new Client(++arrivals, lists, resume);
    clients.add(client);
    var unused = world.after(TIMEOUT + random.nextLong(TIMEOUT), () -> resume(client));
    serve();
  }

  void serve() {
    for (Client client : List.copyOf(clients)) {
      if (clients.contains(client) && client.lists.stream().anyMatch(this::tryPop)) {
        resume(client);
      }
    }
  }

  /** Drops all connections, as a server that goes down does. */
  void clear() {
    clients.clear();
  }

  private boolean tryPop(String key) {
    Value list = keyspace.get(key);
    if (list != null) {
      keyspace.put(key, list.popped());
    }
    return list != null;
  }

  private void resume(Client client) {
    if (clients.remove(client)) {
      client.resume.run();
    }
  }
}
