// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.cluster.RedisClusterClient;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.util.List;
import java.util.stream.StreamSupport;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reads the URIs that a Lettuce client was created with, for which there is no public method. */
public final class LettuceInternals {
  private static final Logger LOG = LoggerFactory.getLogger(LettuceInternals.class);

  private LettuceInternals() {}

  /** Returns the client's URI, or null if it has none or it cannot be read. */
  public static @Nullable RedisURI uriOf(RedisClient client) {
    try {
      Field field = RedisClient.class.getDeclaredField("redisURI");
      field.setAccessible(true);
      RedisURI uri = (RedisURI) field.get(client);
      boolean namesServer =
          uri.getHost() != null || uri.getSocket() != null || RedisUris.namesSentinels(uri);
      return namesServer ? uri : null;
    } catch (ReflectiveOperationException | RuntimeException e) {
      LOG.warn(
          "Cannot read the RedisURI of the RedisClient, so Sentinel failovers and DNS changes are not followed. Use RedisLockStore.create(client, uri)",
          e);
      return null;
    }
  }

  /** Returns the client's seed nodes, or none if they cannot be read. */
  public static List<RedisURI> seedsOf(RedisClusterClient client) {
    try {
      Method method = RedisClusterClient.class.getDeclaredMethod("getInitialUris");
      method.setAccessible(true);
      return StreamSupport.stream(((Iterable<?>) method.invoke(client)).spliterator(), false)
          .map(RedisURI.class::cast)
          .toList();
    } catch (ReflectiveOperationException | RuntimeException e) {
      LOG.warn(
          "Cannot read the seed nodes of the RedisClusterClient, so an unresponsive node delays topology refreshes. With a password or TLS, use RedisLockStore.builder(client, uri)",
          e);
      return List.of();
    }
  }
}
