// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.cluster.RedisClusterClient;
import io.monolock.store.StoreHealth;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * The masters of a cluster, each with its connections.
 *
 * <p>The connections of Lettuce's cluster client send a command again whose caller has given up:
 * after a reconnect, to another server, or after a redirection. An acquisition would take effect
 * long after its caller had gone. So there is a {@link RedisNode} for each master, which treats a
 * lost connection as it does for a lone server, and only redirections are followed, by {@link
 * SlotRoute}. Lettuce's client provides the {@linkplain ClusterMonitor view of the cluster}, its
 * options and its threads.
 */
final class ClusterTopology implements Topology {

  private final RedisClusterClient cluster;
  private final @Nullable RedisURI settings;
  private final RedisClient client;
  private final ClusterMonitor view;
  private volatile @Nullable RedisURI seen;

  /**
   * @param settings how to connect to each server; null to use what the view shows of that
   */
  ClusterTopology(
      RedisClusterClient cluster, @Nullable RedisURI settings, InvalidationListener listener) {
    this.cluster = cluster;
    this.settings = settings;
    this.client = RedisClient.create(cluster.getResources());
    this.view =
        new ClusterMonitor(
            cluster, this::seen, address -> new RedisNode(new NodeConnections(address), listener));
  }

  private void seen(RedisURI uri) {
    if (seen == null || RedisUris.areIn(uri)) {
      seen = uri;
    }
  }

  @Override
  public Route route(String key, Purpose purpose) {
    return new SlotRoute(view, HashSlots.of(key), purpose);
  }

  @Override
  public boolean openWait(String key) {
    ClusterMonitor.Master master = view.owner(HashSlots.of(key));
    return master != null && master.node().openWait();
  }

  @Override
  public Flux<ReconnectingConnection> primaries() {
    return owners().concatMap(RedisNode::primaries);
  }

  @Override
  public Flux<String> primaryChanges() {
    return view.primaryChanges();
  }

  @Override
  public Mono<StoreHealth> health() {
    return owners().flatMap(node -> node.health("cluster")).reduce(ClusterTopology::both);
  }

  private static StoreHealth both(StoreHealth one, StoreHealth other) {
    return one.wakeUps().orElse(true) && other.wakeUps().isPresent() ? other : one;
  }

  @Override
  public Mono<Void> warmUp(boolean replicated) {
    return owners().flatMap(node -> node.warmUp(replicated)).then();
  }

  /**
   * The masters that have slots. The view is loaded only if there is none, as that takes long while
   * any server hangs, be it a replica.
   */
  private Flux<RedisNode> owners() {
    Flux<RedisNode> known = Flux.fromStream(() -> view.owners().map(ClusterMonitor.Master::node));
    return known.switchIfEmpty(Commands.result(view::renew).thenMany(known));
  }

  @Override
  public Duration overdue(Duration timeout) {
    return view.overdue(timeout);
  }

  @Override
  public Mono<Void> close() {
    return Mono.defer(view::close)
        .then(Mono.fromFuture(() -> client.shutdownAsync(0, 0, TimeUnit.SECONDS)));
  }

  /** Opens connections to one of the servers. */
  private final class NodeConnections implements ConnectionFactory {

    private final Address address;

    NodeConnections(Address address) {
      this.address = address;
    }

    private RedisURI uri() {
      RedisURI known = settings == null ? seen : settings;
      RedisURI.Builder uri = known == null ? RedisURI.builder() : RedisURI.builder(known);
      return uri.withHost(address.host()).withPort(address.port()).build();
    }

    @Override
    public CompletionStage<StatefulRedisConnection<String, String>> open() {
      RedisURI uri = uri();
      // they may have been set after the store was made
      client.setOptions(cluster.getOptions());
      return ConnectionFactory.connect(client, uri)
          .exceptionallyCompose(
              e -> {
                // another server may have taken its place, which waiters learn from the view only
                view.renew();
                return CompletableFuture.failedFuture(
                    settings != null || RedisUris.areIn(uri) ? e : RedisUris.maybeMissing(e));
              });
    }

    @Override
    public boolean leadsTo(String name) {
      ClusterMonitor.Master owner = view.owner(HashSlots.of(name));
      return owner != null && owner.address().equals(address);
    }

    @Override
    public boolean credentialsMayChange() {
      return RedisUris.mayChange(uri());
    }

    @Override
    public Duration timeout() {
      return ConnectionFactory.timeout(uri());
    }
  }
}
