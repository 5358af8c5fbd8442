// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.ssl.SslBundles;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.ConditionContext;
import org.springframework.context.annotation.Conditional;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.ConfigurationCondition;
import org.springframework.core.type.AnnotatedTypeMetadata;

/** Connects to {@code monolock.redis.url}. Does not need Spring Data Redis. */
@Configuration(proxyBeanMethods = false)
@Conditional(OwnRedisConfiguration.OnUrl.class)
class OwnRedisConfiguration {

  @Bean(destroyMethod = "shutdown")
  LockRedisClient monolockRedisClient(
      LockRedisProperties properties,
      ObjectProvider<SslBundles> bundles,
      ReplicaProperties replicas,
      ConfigurableApplicationContext context) {
    return new LockRedisClient(
        new OwnRedis(properties, bundles, context.getEnvironment()), replicas, context);
  }

  /** {@code @ConditionalOnProperty} would quote a URL that has an unresolvable placeholder. */
  static final class OnUrl implements ConfigurationCondition {

    /** In this phase, Spring does not evaluate the condition if there is another store. */
    @Override
    public ConfigurationPhase getConfigurationPhase() {
      return ConfigurationPhase.REGISTER_BEAN;
    }

    @Override
    public boolean matches(ConditionContext context, AnnotatedTypeMetadata metadata) {
      return LockRedisProperties.hasUrl(context.getEnvironment());
    }
  }
}
