// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.cache;

import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.AutoConfigureOrder;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.cache.autoconfigure.RedisCacheManagerBuilderCustomizer;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Fallback;
import org.springframework.context.annotation.ImportRuntimeHints;
import org.springframework.context.annotation.Lazy;
import org.springframework.core.Ordered;
import org.springframework.data.redis.connection.RedisConnectionFactory;

/**
 * Customizes the Redis cache manager of Spring Boot 4. Boot 3.5 has its customizer in another
 * package, and its cache already waits for each write.
 *
 * <p>This comes last, so that its bean does not make another customizer back off.
 */
@AutoConfiguration(
    afterName = "org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration")
@AutoConfigureOrder(Ordered.LOWEST_PRECEDENCE)
@ConditionalOnClass({RedisCacheManagerBuilderCustomizer.class, RedisConnectionFactory.class})
@ConditionalOnBean(RedisConnectionFactory.class)
@ImportRuntimeHints(EventLoopGuard.Hints.class)
class RedisCacheAutoConfiguration {

  /**
   * Is created only for a Redis cache. The parameter has the name of Spring Boot's, so that it
   * selects the same of several factories.
   */
  @Bean
  @Lazy
  @Fallback
  ImmediateWrites monolockImmediateCacheWrites(
      ConfigurableListableBeanFactory beans, RedisConnectionFactory redisConnectionFactory) {
    return new ImmediateWrites(beans, redisConnectionFactory);
  }
}
