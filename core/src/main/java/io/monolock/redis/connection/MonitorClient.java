// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.metrics.CommandLatencyRecorder;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.SocketAddressResolver;
import io.monolock.redis.connection.ConnectionFactory.ConnectAttempt;
import io.monolock.redis.support.ErrorMapping;
import java.net.SocketAddress;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A private client on the threads and options of the application's client. Its commands produce no
 * traces, metrics or events, it ignores {@link MaintenanceNotices}, and it can connect to one
 * particular address of a host name.
 */
public final class MonitorClient {
  private interface Start {
    CompletionStage<? extends StatefulRedisConnection<String, String>> on(RedisClient client);
  }

  private final RedisClient application;
  private final Connector connector;

  /** The addresses of the connections that are being opened, by their copies of the URI. */
  private final Map<RedisURI, SocketAddress> pinned =
      Collections.synchronizedMap(new IdentityHashMap<>());

  private @Nullable RedisClient client; // guarded by this
  private int starting; // guarded by this
  private boolean closed; // guarded by this

  public MonitorClient(RedisClient application, Connector connector) {
    this.application = application;
    this.connector = connector;
  }

  /**
   * Opens a connection.
   *
   * @param address one address of the URI's host, with that host's name for TLS; null for any
   */
  public CompletionStage<PipelinedConnection> connect(
      RedisURI uri, @Nullable SocketAddress address, ConnectAttempt attempt) {
    if (address == null) {
      return connect(
          uri, monitorClient -> monitorClient.connectAsync(StringCodec.UTF8, uri), attempt);
    }
    RedisURI copy = RedisURI.builder(uri).build();
    return connect(
        copy,
        monitorClient -> {
          pinned.put(copy, address);
          return CompletableFuture.completedFuture(monitorClient)
              .thenCompose(any -> monitorClient.connectAsync(StringCodec.UTF8, copy))
              .whenComplete((opened, e) -> pinned.remove(copy));
        },
        attempt);
  }

  /** Opens a connection for subscriptions. */
  public CompletionStage<PipelinedConnection> connectPubSub(RedisURI uri, ConnectAttempt attempt) {
    return connect(
        uri, monitorClient -> monitorClient.connectPubSubAsync(StringCodec.UTF8, uri), attempt);
  }

  private CompletionStage<PipelinedConnection> connect(
      RedisURI uri, Start start, ConnectAttempt attempt) {
    return connector.runOnNewThread(
        () -> {
          RedisClient monitorClient = client();
          return connector.connect(
              monitorClient, uri, () -> startUnlessClosed(monitorClient, start), attempt);
        });
  }

  /** A client that starts to connect after its shutdown keeps the event loops alive. */
  private CompletionStage<? extends StatefulRedisConnection<String, String>> startUnlessClosed(
      RedisClient monitorClient, Start start) {
    synchronized (this) {
      if (closed) {
        throw ErrorMapping.closed();
      }
      starting++;
    }
    try {
      // The options may have changed since the store was created, or with the credentials.
      monitorClient.setOptions(
          MaintenanceNotices.ignoredIn(
              application.getOptions().mutate().autoReconnect(false).build()));
      return start.on(monitorClient);
    } finally {
      synchronized (this) {
        starting--;
      }
      CompletableFuture<Void> unused = shutDownIfDue();
    }
  }

  private synchronized RedisClient client() {
    if (closed) {
      throw ErrorMapping.closed();
    }
    if (client == null) {
      client = RedisClient.create(resources(application.getResources()));
    }
    return client;
  }

  /** {@code mutate()} would start other event loops, and take ownership of the executor. */
  private ClientResources resources(ClientResources shared) {
    return ClientResources.builder()
        .eventLoopGroupProvider(shared.eventLoopGroupProvider())
        .eventExecutorGroup(shared.eventExecutorGroup())
        .timer(shared.timer())
        .nettyCustomizer(shared.nettyCustomizer())
        .addressResolverGroup(shared.addressResolverGroup())
        .commandLatencyRecorder(CommandLatencyRecorder.disabled())
        .socketAddressResolver(
            new SocketAddressResolver() {
              @Override
              public SocketAddress resolve(RedisURI uri) {
                SocketAddress address = pinned.get(uri);
                return address != null ? address : shared.socketAddressResolver().resolve(uri);
              }
            })
        .build();
  }

  /** Closes all connections, and releases the reference to the application's event loops. */
  public CompletableFuture<Void> close() {
    return connector.runOnNewThread(
        () -> {
          synchronized (this) {
            closed = true;
          }
          return shutDownIfDue();
        });
  }

  private CompletableFuture<Void> shutDownIfDue() {
    RedisClient monitorClient;
    synchronized (this) {
      monitorClient = closed && starting == 0 ? client : null;
    }
    if (monitorClient == null) {
      return CompletableFuture.completedFuture(null);
    }
    var unused = monitorClient.getResources().shutdown(0, 0, TimeUnit.SECONDS);
    return monitorClient.shutdownAsync(0, 2, TimeUnit.SECONDS);
  }
}
