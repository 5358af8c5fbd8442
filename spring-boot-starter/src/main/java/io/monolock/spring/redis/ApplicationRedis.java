// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.aop.framework.Advised;
import org.springframework.data.redis.connection.jedis.JedisConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/**
 * Decides which Redis the application uses.
 *
 * <p>The connection factory's settings come first, because beans and customizers can override
 * {@code spring.data.redis.*}. If they cannot be read with certainty, the starter assumes the first
 * address that the application has set: the factory's, then the one in Spring Boot's connection
 * details. It never assumes the default {@code localhost:6379}, where instances on different hosts
 * would not exclude each other.
 */
final class ApplicationRedis {

  private static final Logger LOG = LoggerFactory.getLogger(ApplicationRedis.class);

  private final BootSettings boot;

  ApplicationRedis(BootSettings boot) {
    this.boot = boot;
  }

  RedisAccess access(@Nullable Object factory) {
    if (factory == null) {
      return assume(null, "there is no RedisConnectionFactory");
    }
    Object target = unwrap(factory);
    FactorySettings settings = settings(target);
    if (settings == null) {
      return assume(
          null,
          target.getClass().getName() + " is neither a Lettuce nor a Jedis connection factory");
    }
    String uncertainty = settings.uncertainty();
    return uncertainty == null ? settings.access() : assume(settings.access(), uncertainty);
  }

  private @Nullable FactorySettings settings(Object factory) {
    if (factory instanceof LettuceConnectionFactory lettuce) {
      boot.checkAddress(lettuce.getHostName(), lettuce.getPort());
      return new LettuceSettings(lettuce);
    }
    if (factory instanceof JedisConnectionFactory jedis) {
      boot.checkAddress(jedis.getHostName(), jedis.getPort());
      return new JedisSettings(jedis, boot.sslBundle());
    }
    return null;
  }

  private static Object unwrap(Object factory) {
    try {
      Object target = factory instanceof Advised proxy ? proxy.getTargetSource().getTarget() : null;
      return target == null ? factory : unwrap(target);
    } catch (Exception e) {
      // A request-scoped factory, for example, has no target at startup.
      return factory;
    }
  }

  private RedisAccess assume(@Nullable RedisAccess ofFactory, String reason) {
    RedisAccess access = firstExplicit(ofFactory, reason);
    LOG.warn(
        "Locks are assumed to belong in {}, because {}. To choose the server yourself, set"
            + " monolock.redis.url or define a LockStore bean.",
        access,
        reason);
    return access;
  }

  private RedisAccess firstExplicit(@Nullable RedisAccess ofFactory, String reason) {
    if (ofFactory != null && !ofFactory.hasDefaultAddress()) {
      return ofFactory;
    }
    if (!boot.hasExplicitAddress()) {
      throw RedisAccess.unsupported(
          reason + ", and Spring Boot has no address from spring.data.redis.*");
    }
    RedisAccess ofBoot = boot.access(ofFactory != null && ofFactory.usesTls());
    // If both name the same server, the factory also knows its database and credentials.
    return ofFactory != null && ofBoot.hasDefaultAddress() ? ofFactory : ofBoot;
  }
}
