// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.codec.StringCodec;
import java.lang.reflect.Field;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Connects to the URI that a {@link RedisClient} was created with. */
final class LettuceInternals {

  private static final Logger LOG = LoggerFactory.getLogger(LettuceInternals.class);

  private LettuceInternals() {}

  static ConnectionFactory connectionFactory(RedisClient client) {
    // Lettuce has only a blocking method for the client's own URI.
    ConnectionFactory direct =
        () -> CompletableFuture.completedFuture(client.connect(StringCodec.UTF8));
    RedisURI uri = read(client);
    if (uri != null && SentinelConnectionFactory.areIn(uri)) {
      return new SentinelConnectionFactory(client, uri);
    }
    return uri != null && (uri.getHost() != null || uri.getSocket() != null)
        ? PrimaryFinder.fixed(client, uri, direct)
        : direct;
  }

  /** Lettuce has no accessor for the URI, and a failover cannot be followed without it. */
  private static @Nullable RedisURI read(RedisClient client) {
    try {
      Field field = RedisClient.class.getDeclaredField("redisURI");
      field.setAccessible(true);
      return (RedisURI) field.get(client);
    } catch (ReflectiveOperationException | RuntimeException e) {
      LOG.warn(
          "Cannot read the RedisURI of the RedisClient, so Sentinel failovers and DNS changes are not followed. Use RedisLockStore.create(client, uri)",
          e);
      return null;
    }
  }
}
