// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * Watches for a failover without Sentinels: a host name that resolves to another address, or
 * another listed server that claims to be the primary.
 *
 * <p>Neither proves a change, because one server can have several addresses. So the watch opens a
 * trial connection and lets {@link PrimaryTracker} compare the servers. If that fails, the store
 * leaves its server, since other processes may already use the new one.
 */
final class PrimaryWatch {

  private final ConnectionFactory factory;
  private final PrimaryTracker primary;
  private final DnsMonitor names;
  private final Polling polling;
  private final Map<Address, MonitorConnection> monitors = new HashMap<>();
  private volatile Set<Address> knownPrimaries = Set.of();

  PrimaryWatch(
      RedisClient client,
      List<RedisURI> servers,
      ConnectionFactory factory,
      PrimaryTracker primary) {
    this.factory = factory;
    this.primary = primary;
    this.polling = new Polling(client);
    this.names = new DnsMonitor(client, servers, this::onAddressChange);
    servers.forEach(
        uri -> monitors.put(Address.of(uri), new MonitorConnection(client, uri, polling::stop)));
  }

  /** Resolves the host names, so that the next connection is compared with the open ones. */
  Mono<Void> checkNames() {
    return names.check();
  }

  /** Records the addresses under which the primary was found, and starts watching. */
  void found(Set<Address> addresses) {
    knownPrimaries = addresses;
    if (names.isEmpty() && addresses.containsAll(monitors.keySet())) {
      return; // nothing to watch, unless this server later turns out to be a replica
    }
    List<Mono<Void>> checks = new ArrayList<>();
    monitors.forEach((address, monitor) -> checks.add(checkRole(address, monitor)));
    checks.add(names.check().then(verifyIf(primary::isInDoubt)));
    polling.start(checks);
  }

  private void onAddressChange() {
    primary.doubt();
    monitors.values().forEach(MonitorConnection::reconnect);
  }

  private Mono<Void> checkRole(Address address, MonitorConnection monitor) {
    Mono<Void> check =
        monitor
            .query(
                connection ->
                    connection
                        .send(redis -> redis.role())
                        .whenComplete((role, e) -> connection.requiredCommandFailed(e)))
            .flatMap(role -> verifyIf(() -> role.indexOf("master") == 0 && !primary.isInDoubt()));
    return Mono.defer(() -> knownPrimaries.contains(address) ? Mono.empty() : check);
  }

  private Mono<Void> verifyIf(BooleanSupplier condition) {
    Mono<Void> verify =
        Mono.usingWhen(
            Mono.fromSupplier(() -> new MonitorConnection(factory, factory::verify)),
            trial ->
                trial
                    .query(CompletableFuture::completedFuture)
                    .doOnError(primary::leave)
                    .onErrorComplete()
                    .then(),
            MonitorConnection::close);
    return Mono.defer(() -> condition.getAsBoolean() ? verify : Mono.empty());
  }

  Mono<Void> close() {
    return Mono.fromRunnable(polling::stop)
        .thenMany(Flux.fromIterable(monitors.values()).flatMap(MonitorConnection::close))
        .then(names.close());
  }
}
