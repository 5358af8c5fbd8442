// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import static org.springframework.context.ConfigurableApplicationContext.ENVIRONMENT_BEAN_NAME;

import io.monolock.store.LockStore;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.ImportRuntimeHints;
import org.springframework.context.annotation.Role;
import org.springframework.core.env.Environment;

/**
 * Configures a Redis {@link LockStore} unless the application defines a store. It connects to
 * {@code monolock.redis.url} if that is set, and otherwise to the application's Redis.
 */
@Configuration(proxyBeanMethods = false)
@ConditionalOnMissingBean(LockStore.class)
@Import({OwnRedisConfiguration.class, ApplicationRedisConfiguration.class})
@EnableConfigurationProperties({LockRedisProperties.class, ReplicaProperties.class})
@ImportRuntimeHints(RedisHints.class)
public final class RedisStoreConfiguration {

  /** Created by Spring. */
  RedisStoreConfiguration(Environment environment) {
    LockRedisProperties.checkUrl(environment);
  }

  @Bean
  @Role(BeanDefinition.ROLE_INFRASTRUCTURE)
  static RedisVersionProperty monolockRedisVersionProperty() {
    return new RedisVersionProperty();
  }

  /** Runs before the properties are bound. */
  @Bean
  static BeanFactoryPostProcessor monolockRedisSecretsCheck() {
    return beans ->
        LockRedisProperties.checkSecrets(beans.getBean(ENVIRONMENT_BEAN_NAME, Environment.class));
  }

  @Bean
  @ConditionalOnBean(LockRedisClient.class)
  LockStore monolockStore(LockRedisClient client) {
    client.warmUp();
    return client.store();
  }
}
