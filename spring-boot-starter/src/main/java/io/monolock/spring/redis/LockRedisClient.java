// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import io.lettuce.core.AbstractRedisClient;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.cluster.ClusterClientOptions;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.resource.ClientResources;
import io.monolock.internal.Text;
import io.monolock.redis.RedisLockStore;
import io.monolock.redis.connection.MaintenanceNotices;
import io.monolock.spring.properties.BooleanProperties;
import io.monolock.spring.properties.KeyPrefixCheck;
import io.monolock.store.LockStore;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.aop.framework.Advised;
import org.springframework.boot.context.properties.source.InvalidConfigurationPropertyValueException;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.Environment;

/**
 * A Redis client dedicated to locks, and the store that uses it.
 *
 * <p>The application's client cannot be reused: Spring shuts it down whenever the context is
 * paused, while the locker stays open. The two clients share their settings and event loops.
 */
final class LockRedisClient {

  private static final Logger LOG = LoggerFactory.getLogger(LockRedisClient.class);

  private final RedisAccess access;
  private final @Nullable ClientResources ownResources;
  private final AbstractRedisClient client;
  private final RedisLockStore store;
  private final SettingsRenewal renewal;

  LockRedisClient(
      SettingsSource source, ReplicaProperties replicas, ConfigurableApplicationContext context) {
    Environment environment = context.getEnvironment();
    KeyPrefixCheck.run(environment);
    this.access = source.read().access();
    this.renewal = new SettingsRenewal(source, access, this::setOptions, context);
    List<RedisURI> uris = renewal.uris();
    this.ownResources = ownResources(access, source.isReplaceable());
    ClientResources resources = ownResources != null ? ownResources : access.resources();
    RedisLockStore.Builder builder;
    if (access.deployment() == RedisAccess.Deployment.CLUSTER) {
      RedisClusterClient cluster = cluster(uris, resources);
      this.client = cluster;
      builder = RedisLockStore.builder(cluster, uris.get(0));
    } else {
      RedisClient one = resources == null ? RedisClient.create() : RedisClient.create(resources);
      this.client = one;
      builder =
          uris.size() == 1
              ? RedisLockStore.builder(one, uris.get(0))
              : RedisLockStore.builder(one, uris);
    }
    setOptions(access.options());
    replicas.applyTo(builder, environment);
    this.store = store(builder, environment);
    renewal.start();
  }

  /** Threads are not shared if a refresh may shut them down. */
  private static @Nullable ClientResources ownResources(RedisAccess access, boolean replaceable) {
    if (access.resolver() != null) {
      return ClientResources.builder().socketAddressResolver(access.resolver()).build();
    }
    ClientResources shared = access.resources();
    if (shared == null || !(replaceable || shared instanceof Advised)) {
      return null;
    }
    return ClientResources.builder()
        .socketAddressResolver(shared.socketAddressResolver())
        .addressResolverGroup(shared.addressResolverGroup())
        .nettyCustomizer(shared.nettyCustomizer())
        .commandLatencyRecorder(shared.commandLatencyRecorder())
        .tracing(shared.tracing())
        .build();
  }

  private void setOptions(ClientOptions configured) {
    ClientOptions options = MaintenanceNotices.ignoredIn(configured);
    if (client instanceof RedisClusterClient cluster) {
      cluster.setOptions((ClusterClientOptions) options);
    } else {
      ((RedisClient) client).setOptions(options);
    }
  }

  private RedisLockStore store(RedisLockStore.Builder builder, Environment environment) {
    String keyPrefix = renewal.keyPrefix();
    boolean hashTags =
        BooleanProperties.get(environment, "monolock.hash-tag-auxiliary-keys", false);
    boolean parks = BooleanProperties.get(environment, "monolock.park-attempts", true);
    boolean evicts = BooleanProperties.get(environment, "monolock.allow-eviction", false);
    LOG.info("Locks are stored in {}, key prefix '{}'", access, Text.escaped(keyPrefix));
    try {
      return builder
          .keyPrefix(keyPrefix)
          .hashTagAuxiliaryKeys(hashTags)
          .parkAttempts(parks)
          .allowEviction(evicts)
          .build();
    } catch (IllegalArgumentException e) {
      throw new InvalidConfigurationPropertyValueException(
          "monolock.key-prefix", keyPrefix, e.getMessage());
    }
  }

  private static RedisClusterClient cluster(
      List<RedisURI> uris, @Nullable ClientResources resources) {
    return resources == null
        ? RedisClusterClient.create(uris)
        : RedisClusterClient.create(resources, uris);
  }

  RedisAccess access() {
    return access;
  }

  LockStore store() {
    return store;
  }

  /** Opens connections in the background, so the application starts even if Redis is down. */
  void warmUp() {
    store.warmUp().subscribe(nothing -> {}, loggedByStore -> {});
  }

  /** Called by Spring, which waits for it, after the locker was closed. */
  CompletableFuture<Void> shutdown() {
    renewal.stop();
    return client
        .shutdownAsync(0, 2, TimeUnit.SECONDS)
        .whenComplete(
            (nothing, error) -> {
              if (ownResources != null) {
                var unused = ownResources.shutdown(0, 2, TimeUnit.SECONDS);
              }
            });
  }
}
