// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import io.monolock.test.FaultProxy;
import io.monolock.test.KeyScanner;
import io.monolock.test.RedisServer;
import io.monolock.test.ReplicaPair;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * A primary and a replica that must acknowledge each grant, with two proxies per client. Both
 * servers persist every write and failovers are graceful, so no data is lost. Server faults run one
 * at a time.
 */
final class ReplicaPairServers implements ChaosServers {

  private final ReplicaPair pair = ReplicaPair.start(RedisServer.builder().persistent());
  private final List<List<NamedProxy>> proxies = new ArrayList<>();
  private final ServerOperation operation = new ServerOperation();

  ReplicaPairServers(int clients) {
    for (int client = 1; client <= clients; client++) {
      proxies.add(
          List.of(
              new NamedProxy(
                  FaultProxy.before(pair.primary()),
                  String.format(Locale.ROOT, "client %d to server 1", client)),
              new NamedProxy(
                  FaultProxy.before(pair.replica()),
                  String.format(Locale.ROOT, "client %d to server 2", client))));
    }
  }

  @Override
  public String addressFor(int client) {
    return String.join(
        ",", proxies.get(client - 1).stream().map(named -> named.proxy().uri()).toList());
  }

  @Override
  public List<NamedProxy> proxies() {
    return proxies.stream().flatMap(List::stream).toList();
  }

  @Override
  public List<Fault> faults() {
    return List.of(
        this::killPrimary,
        this::pausePrimary,
        this::pauseReplica,
        this::cutReplication,
        this::failOver,
        this::flushScripts);
  }

  private void killPrimary(FaultInjector injector, int number, Duration time) {
    startIfIdle(
        injector,
        "kill the primary, restart it",
        time,
        () -> {
          pair.primary().kill();
          ServerOperation.sleep(time);
          pair.primary().restart();
          pair.awaitInSync();
        });
  }

  private void pausePrimary(FaultInjector injector, int number, Duration time) {
    startIfIdle(injector, "pause the primary", time, () -> pause(pair.primary(), time));
  }

  private void pauseReplica(FaultInjector injector, int number, Duration time) {
    startIfIdle(injector, "pause the replica", time, () -> pause(pair.replica(), time));
  }

  private void pause(RedisServer server, Duration time) {
    server.pause();
    ServerOperation.sleep(time);
    server.resume();
    pair.awaitInSync();
  }

  private void cutReplication(FaultInjector injector, int number, Duration time) {
    startIfIdle(
        injector,
        "cut the replication",
        time,
        () -> {
          pair.cutReplication();
          ServerOperation.sleep(time);
          pair.mendReplication();
        });
  }

  private void failOver(FaultInjector injector, int number, Duration time) {
    if (!operation.isRunning()) {
      injector.report("graceful failover");
      operation.begin(injector, pair::failOver);
    }
  }

  private void flushScripts(FaultInjector injector, int number, Duration time) {
    if (!operation.isRunning()) {
      injector.report("flush scripts");
      var unused = pair.primary().command("SCRIPT", "FLUSH");
    }
  }

  private void startIfIdle(
      FaultInjector injector, String description, Duration time, Runnable steps) {
    if (!operation.isRunning()) {
      injector.reportStart(description, "", time);
      operation.begin(injector, steps);
    }
  }

  @Override
  public void settle() {
    operation.await();
    pair.mendReplication();
  }

  @Override
  public List<String> keys() {
    return KeyScanner.of(pair.primary()).matching("*");
  }

  @Override
  public void close() {
    proxies().forEach(named -> named.proxy().close());
    pair.close();
  }
}
