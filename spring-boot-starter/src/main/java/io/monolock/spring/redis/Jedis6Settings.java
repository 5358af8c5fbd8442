// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import java.util.function.Supplier;
import javax.net.ssl.SSLParameters;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.JedisClientConfig;
import redis.clients.jedis.RedisCredentials;
import redis.clients.jedis.SslOptions;

/**
 * The settings that came with Jedis 6. Spring Boot 3.5.0 manages Jedis 5.
 *
 * @param sslParameters those of the SSL options, or else those of the configuration itself
 */
record Jedis6Settings(
    @Nullable Supplier<RedisCredentials> authXManager,
    boolean hasSslOptions,
    @Nullable SSLParameters sslParameters) {

  /** A reflective version check would fail in a native image, and silently turn off TLS. */
  @SuppressWarnings("deprecation") // Jedis 5 has no replacement
  static Jedis6Settings of(JedisClientConfig config) {
    SslOptions options;
    try {
      options = config.getSslOptions();
    } catch (NoSuchMethodError jedis5) {
      return new Jedis6Settings(null, false, config.getSslParameters());
    }
    return new Jedis6Settings(
        config.getAuthXManager(),
        options != null,
        options != null ? options.getSslParameters() : config.getSslParameters());
  }
}
