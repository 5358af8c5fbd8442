// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.primary;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.monolock.redis.connection.ConnectionFactory;
import io.monolock.redis.connection.ConnectionFactory.ConnectAttempt;
import io.monolock.redis.connection.Connector;
import io.monolock.redis.connection.MonitorClient;
import io.monolock.redis.connection.PipelinedConnection;
import io.monolock.redis.primary.policy.Endpoint;
import io.monolock.redis.primary.policy.Observation;
import io.monolock.redis.support.Address;
import io.monolock.redis.support.SharedTimer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.stream.Stream;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * The running monitors of a store: one for each Sentinel, each host name, and each endpoint that
 * the policy asks for. Confined to the thread of {@code SharedTimer}.
 */
final class Monitors {
  /** A silent Sentinel must not hold up the answers of the others. */
  private static final Duration VIEW_TIMEOUT = Duration.ofMillis(500);

  private final Servers servers;
  private final MonitorClient client;
  private final ServerIdentity identities;
  private final Consumer<Observation> observer;
  private final List<Polling> permanent = new ArrayList<>();
  private final List<SentinelMonitor> sentinels = new ArrayList<>();
  private final Map<Endpoint, Polling> byEndpoint = new HashMap<>();

  /** Starts to monitor the Sentinels and host names. */
  Monitors(
      Servers servers,
      RedisClient application,
      Connector connector,
      ServerIdentity identities,
      Consumer<Observation> observer) {
    this.servers = servers;
    this.client = new MonitorClient(application, connector);
    this.identities = identities;
    this.observer = observer;
    for (RedisURI uri : servers.sentinels()) {
      permanent.add(new Polling(onEvent -> addSentinel(uri, onEvent), observer));
    }
    for (RedisURI uri : servers.named()) {
      permanent.add(
          new Polling(any -> new DnsMonitor(application.getResources(), connector, uri), observer));
    }
    permanent.forEach(Polling::request);
  }

  private SentinelMonitor addSentinel(RedisURI uri, Runnable onEvent) {
    SentinelMonitor sentinel =
        new SentinelMonitor(client, uri, sentinels.size(), servers.masterName(), onEvent);
    sentinels.add(sentinel);
    return sentinel;
  }

  /** Returns what each listed Sentinel says about a primary. */
  CompletableFuture<List<SentinelView>> viewsOf(Address primary) {
    Mono<SentinelView> late = SharedTimer.delay(VIEW_TIMEOUT).thenReturn(SentinelView.SILENT);
    return Flux.fromIterable(sentinels)
        .flatMap(sentinel -> sentinel.viewOf(primary).or(late))
        .collectList()
        .toFuture()
        .thenApply(Objects::requireNonNull);
  }

  /** Monitors exactly these endpoints from now on. */
  void watch(Set<Endpoint> endpoints) {
    List.copyOf(byEndpoint.keySet()).stream()
        .filter(endpoint -> !endpoints.contains(endpoint))
        .forEach(this::drop);
    for (Endpoint endpoint : endpoints) {
      if (!byEndpoint.containsKey(endpoint)) {
        ConnectionFactory factory = attempt -> connect(endpoint, attempt);
        Polling polling =
            new Polling(any -> new ServerMonitor(endpoint, factory, identities), observer);
        byEndpoint.put(endpoint, polling);
        polling.request();
      }
    }
  }

  /** Stops monitoring an endpoint. If it is watched again, that is over a new connection. */
  void drop(Endpoint endpoint) {
    Polling polling = byEndpoint.remove(endpoint);
    if (polling != null) {
      CompletableFuture<?> unused = polling.stop();
    }
  }

  /** Connects to exactly this endpoint, whatever its name resolves to now. Any thread may call. */
  CompletionStage<PipelinedConnection> connect(Endpoint endpoint, ConnectAttempt attempt) {
    return client.connect(servers.uriOf(endpoint), endpoint.resolved(), attempt);
  }

  /** Like {@link #check}. Behind a load balancer, only a new connection finds the new primary. */
  CompletableFuture<Void> search() {
    byEndpoint.values().forEach(Polling::reconnectIfReplica);
    return check();
  }

  /** Asks all monitors now; completes when they have reported. */
  CompletableFuture<Void> check() {
    return CompletableFuture.allOf(all().map(Polling::check).toArray(CompletableFuture<?>[]::new));
  }

  CompletableFuture<Void> stop() {
    return CompletableFuture.allOf(all().map(Polling::stop).toArray(CompletableFuture<?>[]::new))
        .thenCompose(stopped -> client.close());
  }

  private Stream<Polling> all() {
    return Stream.concat(permanent.stream(), byEndpoint.values().stream()).toList().stream();
  }
}
