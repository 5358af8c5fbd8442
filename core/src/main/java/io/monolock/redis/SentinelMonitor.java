// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.ArrayOutput;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.CommandType;
import io.lettuce.core.pubsub.RedisPubSubAdapter;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;
import io.monolock.store.LockKeys;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.util.List;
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
final class SentinelMonitor {

  /** The primary according to one Sentinel, and the configuration epoch of that answer. */
  record Report(Address primary, long epoch) {}

  private static final Logger LOG = LoggerFactory.getLogger(SentinelMonitor.class);

  private final String masterName;
  private final Address address;
  private final Runnable onEvent;
  private final MonitorConnection queries;
  private final MonitorConnection events;

  /** The connection on which an ACL denied {@code SENTINEL MASTER}. */
  private volatile @Nullable PipelinedConnection epochDenied;

  /**
   * Creates the connections, without opening them.
   *
   * @param onEvent called when the Sentinel's answer may have changed
   * @param onShutdown called when the client shuts down
   */
  SentinelMonitor(
      RedisClient client, RedisURI uri, String masterName, Runnable onEvent, Runnable onShutdown) {
    this.masterName = masterName;
    this.address = Address.of(uri);
    this.onEvent = onEvent;
    this.queries = new MonitorConnection(client, uri, onShutdown);
    this.events =
        new MonitorConnection(
            () -> client.connectPubSubAsync(StringCodec.UTF8, uri).thenApply(open -> open),
            connection -> subscribe((StatefulRedisPubSubConnection<String, String>) connection));
  }

  /** Asks for the primary, and restores the subscription if it was lost. */
  Mono<Report> ask() {
    // The epoch is read first, so that an old address is never paired with a new epoch.
    return queries
        .query(
            connection ->
                epoch(connection)
                    .thenCombine(send(connection, "GET-MASTER-ADDR-BY-NAME"), this::report)
                    .whenComplete((report, e) -> connection.requiredCommandFailed(e)))
        .doOnNext(
            report ->
                events
                    .query(CompletableFuture::completedFuture)
                    .subscribe(open -> {}, this::logNoEvents));
  }

  private Report report(long epoch, List<Object> hostAndPort) {
    if (hostAndPort.size() != 2) {
      throw new StoreFailure(
          Reason.UNAVAILABLE,
          true,
          "Sentinel %s does not monitor a master named %s; check the master name in the RedisURI"
              .formatted(address, LockKeys.escaped(masterName)),
          null);
    }
    return new Report(
        new Address("" + hostAndPort.get(0), Integer.parseInt("" + hostAndPort.get(1))), epoch);
  }

  private CompletableFuture<Long> epoch(PipelinedConnection connection) {
    if (connection.equals(epochDenied)) {
      return CompletableFuture.completedFuture(SentinelVotes.UNKNOWN_EPOCH);
    }
    return send(connection, "MASTER")
        .thenApply(fields -> Long.valueOf("" + fields.get(fields.lastIndexOf("config-epoch") + 1)))
        .exceptionally(
            e -> {
              if (ErrorReply.isDenial(e)) {
                epochDenied = connection;
              }
              return SentinelVotes.UNKNOWN_EPOCH;
            });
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

  /** Makes the next query use new connections. */
  void reconnect() {
    queries.reconnect();
    events.reconnect();
  }

  Mono<Void> close() {
    return Mono.whenDelayError(queries.close(), events.close());
  }
}
