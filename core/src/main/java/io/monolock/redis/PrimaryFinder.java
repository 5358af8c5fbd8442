// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.StatefulRedisConnection;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * Opens connections to the primary among some servers, which it asks for their role.
 *
 * <p>A lone server is not asked until it has turned out to be a replica. From then on it is asked,
 * and its upstream is used instead. One that does not tell its role is used as it is, so that its
 * answers say what is wrong. An upstream that the user has not named gets no password.
 */
final class PrimaryFinder implements ConnectionFactory {

  private static final Logger LOG = LoggerFactory.getLogger(PrimaryFinder.class);

  private final RedisClient client;
  private final List<RedisURI> servers;
  private final boolean trustsReplicas;
  private final AtomicBoolean warned = new AtomicBoolean();
  private final PrimaryTracker primary = new PrimaryTracker();
  private final PrimaryWatch watch;

  /** Connects to the first server without asking for its role. */
  private final ConnectionFactory direct;

  private volatile Search search;

  /** When servers are asked for their roles. */
  private enum Search {
    NEVER,
    AFTER_READONLY,
    ALWAYS
  }

  /**
   * @param servers one or more, checked
   * @param asksRoles whether they are asked from the beginning
   * @param trustsReplicas whether credentials are sent to an upstream that is none of the servers
   */
  PrimaryFinder(
      RedisClient client, List<RedisURI> servers, boolean asksRoles, boolean trustsReplicas) {
    this(
        client,
        servers,
        ConnectionFactory.of(client, servers.get(0)),
        asksRoles ? Search.ALWAYS : Search.AFTER_READONLY,
        trustsReplicas);
  }

  private PrimaryFinder(
      RedisClient client,
      List<RedisURI> servers,
      ConnectionFactory direct,
      Search search,
      boolean trustsReplicas) {
    this.client = client;
    this.servers = servers;
    this.direct = direct;
    this.search = search;
    this.trustsReplicas = trustsReplicas;
    this.watch = new PrimaryWatch(client, servers, this, primary);
  }

  /** Uses whichever server is behind one address, even if that is a replica. */
  static PrimaryFinder fixed(RedisClient client, RedisURI uri, ConnectionFactory direct) {
    return new PrimaryFinder(client, List.of(uri), direct, Search.NEVER, false);
  }

  static void check(List<RedisURI> servers) {
    if (servers.isEmpty()) {
      throw new IllegalArgumentException("uris must name at least one server, but was empty");
    }
    for (RedisURI uri : servers) {
      if (SentinelConnectionFactory.areIn(uri)) {
        throw new IllegalArgumentException(
            "uris must name servers, but one names the Sentinels of "
                + uri.getSentinelMasterId()
                + "; pass a Sentinel URI to RedisLockStore.create(client, uri)");
      }
    }
  }

  @Override
  public CompletionStage<StatefulRedisConnection<String, String>> open() {
    CompletableFuture<?> checked = watch.checkNames().toFuture();
    return checked.isDone()
        ? connect()
        : checked.thenCompose(done -> ConnectionFactory.apart(this::connect));
  }

  private CompletionStage<StatefulRedisConnection<String, String>> connect() {
    long generation = primary.generation();
    CompletionStage<PrimarySearch.Result> result =
        search == Search.ALWAYS
            ? new PrimarySearch(client, servers, this::mayFollow).begin()
            : direct
                .open()
                .thenApply(
                    connection ->
                        new PrimarySearch.Result(connection, List.of(Address.of(servers.get(0)))));
    return result.thenApply(
        found -> {
          primary.opened(found.connection(), found.addresses().get(0), generation);
          watch.found(Set.copyOf(found.addresses()));
          return found.connection();
        });
  }

  @Override
  public void admit(StatefulRedisConnection<String, String> connection, @Nullable String runId) {
    primary.admit(connection, runId);
  }

  @Override
  public Flux<String> primaryChanges() {
    return primary.changes();
  }

  @Override
  public boolean credentialsMayChange() {
    return servers.stream().anyMatch(RedisUris::mayChange);
  }

  @Override
  public Mono<Void> close() {
    return watch.close();
  }

  @Override
  public Duration timeout() {
    return servers.stream().map(ConnectionFactory::timeout).max(Duration::compareTo).orElseThrow();
  }

  @Override
  public void ledToReplica() {
    if (search == Search.AFTER_READONLY) {
      search = Search.ALWAYS;
    }
  }

  @Override
  public String topology() {
    return search == Search.ALWAYS ? "primary and replicas" : "standalone";
  }

  /** A replica can name any address, so credentials are sent there only if the user allows it. */
  private boolean mayFollow(RedisURI replica, RedisURI upstream) {
    if (trustsReplicas || !RedisUris.secretIsIn(replica)) {
      return true;
    }
    if (!warned.getAndSet(true)) {
      LOG.warn(
          "{} is a replica of {}, which is not a configured server, so credentials are not sent there. List it in RedisLockStore.create(client, uris), or enable followWithCredentials",
          Address.of(replica),
          Address.of(upstream));
    }
    return false;
  }
}
