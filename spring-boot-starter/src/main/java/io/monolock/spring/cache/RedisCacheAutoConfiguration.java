// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.cache;

import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.AutoConfigureOrder;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.cache.autoconfigure.RedisCacheManagerBuilderCustomizer;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Fallback;
import org.springframework.context.annotation.ImportRuntimeHints;
import org.springframework.context.annotation.Lazy;
import org.springframework.context.annotation.Role;
import org.springframework.core.Ordered;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.data.redis.connection.RedisConnectionFactory;

/**
 * Makes the Redis cache of Spring Boot 4 wait for its writes where locked code needs that. The
 * cache of Boot 3.5 always waits.
 *
 * <p>This comes last, so that its customizer does not make another one back off.
 */
@AutoConfiguration(
    afterName = "org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration")
@AutoConfigureOrder(Ordered.LOWEST_PRECEDENCE)
@ConditionalOnClass(RedisCacheWriter.RedisCacheWriterConfigurer.class)
@ConditionalOnBean(RedisConnectionFactory.class)
@ImportRuntimeHints(WriterChoice.Hints.class)
class RedisCacheAutoConfiguration {

  private RedisCacheAutoConfiguration() {}

  @Bean(LockedCaching.BEAN_NAME)
  @Role(BeanDefinition.ROLE_INFRASTRUCTURE)
  static LockedCaching monolockLockedCaching() {
    return new LockedCaching();
  }

  @Bean
  @Role(BeanDefinition.ROLE_INFRASTRUCTURE)
  static ImmediateWrites.OfApplication monolockOwnCacheManagerWrites() {
    return new ImmediateWrites.OfApplication();
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(RedisCacheManagerBuilderCustomizer.class)
  static class OfBoot {

    /**
     * Is created only for a Redis cache. The last parameter has the name of Spring Boot's, so that
     * it selects the same of several factories.
     */
    @Bean
    @Lazy
    @Fallback
    ImmediateWrites.OfBoot monolockImmediateCacheWrites(
        ConfigurableListableBeanFactory beans,
        LockedCaching caching,
        RedisConnectionFactory redisConnectionFactory) {
      return new ImmediateWrites.OfBoot(beans, caching, redisConnectionFactory);
    }
  }
}
