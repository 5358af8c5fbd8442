// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import io.lettuce.core.AbstractRedisClient;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.cluster.ClusterClientOptions;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.resource.ClientResources;
import io.monolock.redis.RedisLockStore;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.InvalidConfigurationPropertyValueException;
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

  LockRedisClient(RedisAccess access, ReplicaProperties replicas, Environment environment) {
    this.access = access;
    this.ownResources =
        access.resolver() == null
            ? null
            : ClientResources.builder().socketAddressResolver(access.resolver()).build();
    ClientResources resources = ownResources != null ? ownResources : access.resources();
    RedisLockStore.Builder builder;
    if (access.deployment() == RedisAccess.Deployment.CLUSTER) {
      RedisClusterClient cluster = cluster(access.uris(), resources);
      cluster.setOptions((ClusterClientOptions) access.options());
      this.client = cluster;
      builder = RedisLockStore.builder(cluster, access.uris().get(0));
    } else {
      RedisClient one = resources == null ? RedisClient.create() : RedisClient.create(resources);
      one.setOptions(access.options());
      this.client = one;
      builder =
          access.uris().size() == 1
              ? RedisLockStore.builder(one, access.uris().get(0))
              : RedisLockStore.builder(one, access.uris());
    }
    replicas.applyTo(builder, environment);
    this.store = store(builder, environment);
  }

  private RedisLockStore store(RedisLockStore.Builder builder, Environment environment) {
    String keyPrefix = environment.getProperty("monolock.key-prefix", "");
    boolean hashTags =
        Binder.get(environment)
            .bind("monolock.hash-tag-auxiliary-keys", Boolean.class)
            .orElseGet(() -> false);
    boolean parks =
        Binder.get(environment).bind("monolock.park-attempts", Boolean.class).orElseGet(() -> true);
    LOG.info("Locks are stored in {}, key prefix '{}'", access, LockKeys.escaped(keyPrefix));
    try {
      return builder
          .keyPrefix(keyPrefix)
          .hashTagAuxiliaryKeys(hashTags)
          .parkAttempts(parks)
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
    store.warmUp().subscribe(nothing -> {}, LockRedisClient::notWarm);
  }

  private static void notWarm(Throwable e) {
    boolean isClosed =
        e instanceof StoreFailure failure
            && failure.reason() == StoreProblem.Reason.UNAVAILABLE
            && !failure.isTransient();
    if (!isClosed) {
      LOG.warn(
          "Redis is not available for locks yet; each acquisition will try to connect: {}",
          e.getMessage());
    }
  }

  /** Called by Spring, which waits for it, after the locker was closed. */
  CompletableFuture<Void> shutdown() {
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
