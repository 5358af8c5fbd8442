// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.primary;

import io.lettuce.core.RedisURI;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.ArrayOutput;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.CommandType;
import io.lettuce.core.pubsub.RedisPubSubAdapter;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;
import io.monolock.internal.Text;
import io.monolock.redis.connection.MonitorClient;
import io.monolock.redis.connection.MonitorConnection;
import io.monolock.redis.connection.PipelinedConnection;
import io.monolock.redis.connection.RedisUris;
import io.monolock.redis.primary.policy.Observation;
import io.monolock.redis.primary.policy.Observation.NoVote;
import io.monolock.redis.primary.policy.Observation.Vote;
import io.monolock.redis.support.Address;
import io.monolock.redis.support.ErrorMapping;
import io.monolock.redis.support.ErrorReply;
import io.monolock.redis.support.RedactedError;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.publisher.Mono;

/**
 * One Sentinel, with a connection for queries and another for failover events (RESP2 allows no
 * queries on a subscribed connection). Only {@code SENTINEL GET-MASTER-ADDR-BY-NAME} is required.
 */
public final class SentinelMonitor implements Monitor {
  private static final Logger LOG = LoggerFactory.getLogger(SentinelMonitor.class);

  private final int index;
  private final String masterName;
  private final Address address;
  private final Runnable onEvent;
  private final MonitorConnection queries;
  private final MonitorConnection events;

  /** The connection on which an ACL denied {@code SENTINEL MASTER}. */
  private volatile @Nullable PipelinedConnection detailsDenied;

  /**
   * Creates the connections, without opening them.
   *
   * @param index the Sentinel's position in the configured list
   * @param onEvent called when the Sentinel's answer may have changed
   */
  public SentinelMonitor(
      MonitorClient client, RedisURI uri, int index, String masterName, Runnable onEvent) {
    this.index = index;
    this.masterName = masterName;
    this.address = RedisUris.addressOf(uri);
    this.onEvent = onEvent;
    this.queries = new MonitorConnection(attempt -> client.connect(uri, null, attempt));
    this.events =
        new MonitorConnection(
            attempt -> client.connectPubSub(uri, attempt),
            connection ->
                subscribe((StatefulRedisPubSubConnection<String, String>) connection.lettuce));
  }

  /** Asks for the primary, and restores the subscription if it was lost. */
  @Override
  public Mono<Observation> observe() {
    // The epoch is read first, so that an old address is never paired with a new epoch.
    return queries
        .query(
            connection ->
                details(connection)
                    .thenCombine(send(connection, "GET-MASTER-ADDR-BY-NAME"), this::vote)
                    .whenComplete((vote, e) -> connection.onRequiredCommandFailed(e)))
        .doOnNext(
            vote ->
                events
                    .query(CompletableFuture::completedFuture)
                    .subscribe(open -> {}, this::logNoEvents))
        .onErrorResume(e -> Mono.just(noVote(ErrorMapping.ofCall(e))));
  }

  private Observation noVote(StoreFailure failure) {
    if (failure.isInDoubt()) {
      events.reconnect(); // whatever silenced one connection has probably silenced both
    }
    return new NoVote(index, failure);
  }

  private Observation vote(Map<String, String> details, List<Object> hostAndPort) {
    if (hostAndPort.size() != 2) {
      throw new StoreFailure(
          Reason.UNAVAILABLE,
          true,
          "Sentinel %s does not monitor a master named %s; check the master name in the RedisURI"
              .formatted(address, Text.escaped(masterName)),
          null);
    }
    String host = "" + hostAndPort.get(0);
    String port = "" + hostAndPort.get(1);
    String epoch = details.get("config-epoch");
    // The details of a failover's leader still describe the former primary.
    boolean isDown =
        host.equals(details.get("ip"))
            && port.equals(details.get("port"))
            && details.getOrDefault("flags", "").contains("s_down");
    return new Vote(
        index,
        new Address(host, Integer.parseInt(port)),
        epoch == null ? Vote.HIDDEN_EPOCH : Long.parseLong(epoch),
        isDown);
  }

  /** Asks whether the Sentinel still reaches and names a primary, and flags its replicas. */
  Mono<SentinelView> viewOf(Address primary) {
    return queries
        .query(
            connection ->
                details(connection)
                    .thenCombine(
                        send(connection, "REPLICAS").handle((all, e) -> e == null && areDown(all)),
                        (details, areDown) -> SentinelView.of(primary, details, areDown)))
        .onErrorReturn(SentinelView.SILENT);
  }

  private static boolean areDown(List<Object> replicas) {
    return replicas.stream()
        .allMatch(
            replica ->
                replica instanceof List<?> fields
                    && toMap(fields).getOrDefault("flags", "").contains("s_down"));
  }

  /** Returns the reply to {@code SENTINEL MASTER}, or nothing if it is not available. */
  private CompletableFuture<Map<String, String>> details(PipelinedConnection connection) {
    if (connection.equals(detailsDenied)) {
      return CompletableFuture.completedFuture(Map.of());
    }
    return send(connection, "MASTER")
        .thenApply(SentinelMonitor::toMap)
        .exceptionally(
            e -> {
              if (ErrorReply.isDenial(e)) {
                detailsDenied = connection;
              }
              return Map.of();
            });
  }

  private static Map<String, String> toMap(List<?> fields) {
    Map<String, String> map = new HashMap<>();
    for (int i = 0; i + 1 < fields.size(); i += 2) {
      map.put("" + fields.get(i), "" + fields.get(i + 1));
    }
    return map;
  }

  private CompletableFuture<List<Object>> send(PipelinedConnection connection, String subcommand) {
    return connection.send(
        redis ->
            redis.dispatch(
                CommandType.SENTINEL,
                new ArrayOutput<>(StringCodec.UTF8),
                new CommandArgs<>(StringCodec.UTF8).add(subcommand).addValue(masterName)));
  }

  /** The Sentinel that leads a failover publishes {@code +switch-master} only when it has ended. */
  private CompletionStage<?> subscribe(StatefulRedisPubSubConnection<String, String> connection) {
    connection.addListener(
        new RedisPubSubAdapter<String, String>() {
          @Override
          public void message(String channel, String message) {
            if (message.contains(masterName)) {
              onEvent.run();
            }
          }
        });
    return connection
        .async()
        .subscribe("+switch-master")
        .thenCompose(subscribed -> connection.async().subscribe("+promoted-slave"))
        .exceptionally(
            e -> {
              logNoEvents(e);
              return null;
            });
  }

  private void logNoEvents(Throwable e) {
    LOG.debug(
        "Could not subscribe to Sentinel {}; relying on polling", address, RedactedError.of(e));
  }

  @Override
  public Mono<Void> close() {
    return Mono.whenDelayError(queries.close(), events.close());
  }
}
