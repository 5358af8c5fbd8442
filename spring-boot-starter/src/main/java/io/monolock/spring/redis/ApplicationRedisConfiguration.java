// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import org.springframework.aop.framework.Advised;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.env.Environment;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.connection.jedis.JedisConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/**
 * Connects to the same Redis as the application's {@link RedisConnectionFactory}.
 *
 * <p>The factory is the source of the settings, because beans and customizers can override {@code
 * spring.data.redis.*}. It is injected by its interface: a bean declared with that type cannot be
 * found by its class before it is created.
 */
@Configuration(proxyBeanMethods = false)
@ConditionalOnClass(RedisConnectionFactory.class)
@ConditionalOnBean(RedisConnectionFactory.class)
@ConditionalOnMissingBean(LockRedisClient.class)
class ApplicationRedisConfiguration {

  @Bean(destroyMethod = "shutdown")
  LockRedisClient monolockRedisClient(
      ObjectProvider<RedisConnectionFactory> factories, BeanFactory beans, Environment environment)
      throws Exception {
    return new LockRedisClient(access(factories.getObject(), beans), environment);
  }

  private static RedisAccess access(Object factory, BeanFactory beans) throws Exception {
    Object target = factory instanceof Advised proxy ? proxy.getTargetSource().getTarget() : null;
    if (target != null) {
      return access(target, beans);
    }
    if (factory instanceof LettuceConnectionFactory lettuce) {
      return new LettuceSettings(lettuce).access();
    }
    if (factory instanceof JedisConnectionFactory jedis) {
      return new JedisSettings(jedis, BootSslBundle.find(beans)).access();
    }
    throw RedisAccess.unsupported(
        factory.getClass().getName() + " is neither a Lettuce nor a Jedis connection factory");
  }
}
