// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import io.lettuce.core.RedisException;
import io.monolock.test.KeyScanner;
import io.monolock.test.RedisServer;
import io.monolock.test.ServerNode;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Primaries with replicas, each behind a proxy. Killed servers keep their data, so only a failover
 * loses writes. Long-running server faults run one at a time.
 */
abstract class AsyncReplicatedServers implements ChaosServers {

  private final List<ServerNode> nodes;
  private final List<NamedProxy> proxies;
  private final FailoverMonitor failoverMonitor;
  private final ServerOperation operation = new ServerOperation();

  /**
   * Starts monitoring the servers for failovers.
   *
   * @param nodes all primaries and replicas
   * @param replicas the number of replicas of each primary
   * @param proxies the proxies of these nodes and of any other servers
   * @param ownedKeys returns the keys for which a node considers itself the primary
   */
  AsyncReplicatedServers(
      List<ServerNode> nodes,
      int replicas,
      List<NamedProxy> proxies,
      Function<ServerNode, Set<String>> ownedKeys) {
    this.nodes = nodes;
    this.proxies = proxies;
    this.failoverMonitor = FailoverMonitor.start(nodes, replicas, ownedKeys);
  }

  /** The settings of each server. */
  static RedisServer.Builder durable() {
    return RedisServer.builder().config("appendonly", "yes").config("appendfsync", "no");
  }

  static Stream<NamedProxy> proxiesOf(String kind, List<ServerNode> nodes) {
    return IntStream.range(0, nodes.size())
        .mapToObj(i -> new NamedProxy(nodes.get(i).proxy(), kind + " " + (i + 1)));
  }

  /** Returns the current primaries. */
  abstract List<ServerNode> primaries();

  abstract void awaitSettled();

  /** Resumes and starts all servers, and waits until they are settled. */
  abstract void recover();

  final boolean isIdle() {
    return !operation.isRunning();
  }

  /** Starts an operation. No other operation may be running. */
  final void startOperation(FaultInjector injector, Runnable steps) {
    operation.begin(injector, steps);
  }

  final void restartAfter(Duration time, ServerNode killed) {
    ServerOperation.sleep(time);
    killed.server().restart();
    awaitSettled();
  }

  final void pauseFor(Duration time, ServerNode node) {
    node.server().pause();
    ServerOperation.sleep(time);
    node.server().resume();
    awaitSettled();
  }

  /** Runs a change that makes a node the primary of keys without losing writes. */
  final void changeGracefully(ServerNode node, Runnable change) {
    failoverMonitor.runGracefully(node, change);
  }

  /** From now on, the current failover excuses no violation between newly requested locks. */
  final void expectClientsOnNewPrimary() {
    failoverMonitor.endNow();
  }

  final void flushScripts(FaultInjector injector, int number, Duration time) {
    if (isIdle()) {
      injector.report("flush scripts");
      for (ServerNode node : nodes) {
        var unused = node.server().command("SCRIPT", "FLUSH");
      }
    }
  }

  @Override
  public final List<NamedProxy> proxies() {
    return proxies;
  }

  @Override
  public final void settle() {
    operation.await();
    recover();
    failoverMonitor.awaitEnd();
  }

  @Override
  public final List<String> keys() {
    try {
      return primaries().stream()
          .flatMap(primary -> KeyScanner.of(primary.server()).matching("*").stream())
          .toList();
    } catch (RedisException e) {
      throw new IllegalStateException("All primaries must be reachable", e);
    }
  }

  @Override
  public final List<LossyFailover> lossyFailovers() {
    return failoverMonitor.lossy();
  }

  @Override
  public void close() {
    failoverMonitor.close();
  }
}
