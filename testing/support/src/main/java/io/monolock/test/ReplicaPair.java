// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import java.time.Duration;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/**
 * A primary and a replica, for testing replication outages and failover.
 *
 * <p>Replication passes through a {@link FaultProxy}, while clients connect directly. Methods that
 * wait for a state throw {@link IllegalStateException} after 15 seconds.
 */
public final class ReplicaPair implements AutoCloseable {

  private static final Duration TIMEOUT = Duration.ofSeconds(15);
  private static final Duration POLL_INTERVAL = Duration.ofMillis(3);

  private ProxiedServer primary;
  private ProxiedServer replica;

  private record ProxiedServer(RedisServer server, FaultProxy proxy) implements AutoCloseable {

    static ProxiedServer start(RedisServer.Builder builder) {
      RedisServer server = builder.start();
      FaultProxy proxy = FaultProxy.before(server);
      // the address that the other server uses in a failover
      server.command("CONFIG", "SET", "replica-announce-ip", proxy.host());
      server.command("CONFIG", "SET", "replica-announce-port", "" + proxy.port());
      return new ProxiedServer(server, proxy);
    }

    void follow(ProxiedServer other) {
      server.command("REPLICAOF", other.proxy.host(), "" + other.proxy.port());
    }

    /** Returns a field of {@code INFO replication}, or an empty string. */
    String info(String field) {
      return Info.field(server, "INFO replication", field);
    }

    @Override
    public void close() {
      proxy.close();
      server.close();
    }
  }

  private ReplicaPair(ProxiedServer primary, ProxiedServer replica) {
    this.primary = primary;
    this.replica = replica;
  }

  /**
   * Starts a pair with the default settings and waits for the initial synchronization.
   *
   * @return the pair
   */
  public static ReplicaPair start() {
    return start(RedisServer.builder());
  }

  /**
   * Starts a pair with custom settings and waits for the initial synchronization.
   *
   * @param builder the settings for both servers, without a fixed port; modified to speed up
   *     synchronization
   * @return the pair
   */
  public static ReplicaPair start(RedisServer.Builder builder) {
    builder.config("repl-diskless-sync-delay", "0");
    ProxiedServer primary = ProxiedServer.start(builder);
    ReplicaPair pair = new ReplicaPair(primary, ProxiedServer.start(builder));
    pair.replica.follow(primary);
    pair.awaitInSync();
    primary.server().awaitReplicas(1);
    return pair;
  }

  /**
   * Returns the initial primary, or the most recently promoted server.
   *
   * @return the server
   */
  public synchronized RedisServer primary() {
    return primary.server();
  }

  /**
   * Returns the server that is not the {@link #primary()}.
   *
   * @return the server
   */
  public synchronized RedisServer replica() {
    return replica.server();
  }

  /** Waits until the replica has received all writes made before this call. */
  public synchronized void awaitInSync() {
    long offset = Long.parseLong(primary.info("master_repl_offset"));
    ProxiedServer follower = replica;
    await(
        "in sync",
        () ->
            follower.info("master_link_status").equals("up")
                && Long.parseLong(follower.info("slave_repl_offset")) >= offset);
  }

  /**
   * Interrupts replication until {@link #mendReplication()} is called. The replica keeps its data.
   */
  public synchronized void cutReplication() {
    for (ProxiedServer server : new ProxiedServer[] {primary, replica}) {
      server.proxy().refuse();
      server.proxy().cut();
    }
    if (replica.info("role").equals("slave")) {
      await("cut", () -> replica.info("master_link_status").equals("down"));
    }
  }

  /**
   * Restores replication and waits until the replica is in sync. Redis retries the connection once
   * a second.
   */
  public synchronized void mendReplication() {
    primary.proxy().accept();
    replica.proxy().accept();
    if (replica.info("role").equals("slave")) {
      awaitInSync();
    }
  }

  /**
   * Promotes the replica without notifying the primary, and swaps {@link #primary()} and {@link
   * #replica()}. Both servers accept writes until {@link #rejoin()} is called.
   */
  public synchronized void promote() {
    replica.server().command("REPLICAOF", "NO", "ONE");
    swapRoles();
  }

  /**
   * Demotes the former primary and waits until it is in sync, discarding its unreplicated writes.
   * Its clients stay connected and notice the change only through errors.
   */
  public synchronized void rejoin() {
    replica.follow(primary);
    awaitInSync();
  }

  /**
   * Swaps the roles with {@code FAILOVER}, which requires working replication. No data is lost, and
   * clients stay connected to the demoted primary.
   */
  public synchronized void failOver() {
    awaitInSync();
    primary.server().command("FAILOVER");
    await("failed over", () -> replica.info("role").equals("master"));
    swapRoles();
    await("replica", () -> replica.info("role").equals("slave"));
    awaitInSync();
  }

  /** Stops both servers and their proxies. Closing is idempotent. */
  @Override
  public synchronized void close() {
    primary.close();
    replica.close();
  }

  private void swapRoles() {
    ProxiedServer promoted = replica;
    replica = primary;
    primary = promoted;
  }

  private static void await(String state, BooleanSupplier condition) {
    long end = System.nanoTime() + TIMEOUT.toNanos();
    while (!condition.getAsBoolean()) {
      if (System.nanoTime() - end > 0) {
        throw new IllegalStateException("The pair must be " + state + " within " + TIMEOUT);
      }
      LockSupport.parkNanos(POLL_INTERVAL.toNanos());
    }
  }
}
