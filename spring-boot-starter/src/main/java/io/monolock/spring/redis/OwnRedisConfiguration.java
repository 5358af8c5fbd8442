// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.ssl.SslBundles;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.env.Environment;

/** Connects to {@code monolock.redis.url}. Does not need Spring Data Redis. */
@Configuration(proxyBeanMethods = false)
@ConditionalOnProperty("monolock.redis.url")
class OwnRedisConfiguration {

  @Bean(destroyMethod = "shutdown")
  LockRedisClient monolockRedisClient(
      LockRedisProperties properties,
      ObjectProvider<SslBundles> bundles,
      ReplicaProperties replicas,
      Environment environment) {
    return new LockRedisClient(properties.access(bundles), replicas, environment);
  }
}
