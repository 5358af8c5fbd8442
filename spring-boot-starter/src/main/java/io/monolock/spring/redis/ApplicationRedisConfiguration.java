// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import static java.util.Objects.requireNonNull;

import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.condition.AnyNestedCondition;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.ssl.SslBundles;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Condition;
import org.springframework.context.annotation.ConditionContext;
import org.springframework.context.annotation.Conditional;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.env.Environment;
import org.springframework.core.type.AnnotatedTypeMetadata;
import org.springframework.data.redis.connection.RedisConnectionFactory;

/** Connects to the same Redis as the application. See {@link ApplicationRedis}. */
@Configuration(proxyBeanMethods = false)
@ConditionalOnClass(RedisConnectionFactory.class)
@ConditionalOnMissingBean(LockRedisClient.class)
class ApplicationRedisConfiguration {

  /**
   * The factory is injected by its interface: a bean declared with that type cannot be found by its
   * class before it is created. Among several without a primary, Spring selects the bean that has
   * the parameter's name, so do not rename it.
   */
  @Bean(destroyMethod = "shutdown")
  @Conditional(OnFactoryOrAddress.class)
  LockRedisClient monolockRedisClient(
      ObjectProvider<RedisConnectionFactory> factory,
      LockRedisProperties properties,
      ObjectProvider<SslBundles> bundles,
      ReplicaProperties replicas,
      ConfigurableApplicationContext context) {
    Environment environment = context.getEnvironment();
    ApplicationRedis redis =
        new ApplicationRedis(
            new FactoryReference(factory, context.getBeanFactory()),
            new BootSettings(context, environment),
            new OwnRedis(properties, bundles, environment));
    return new LockRedisClient(redis, replicas, context);
  }

  /** An application with neither does not use Redis, and starts without a locker. */
  static final class OnFactoryOrAddress extends AnyNestedCondition {

    OnFactoryOrAddress() {
      super(ConfigurationPhase.REGISTER_BEAN);
    }

    @ConditionalOnBean(RedisConnectionFactory.class)
    static final class Factory {}

    @Conditional(OnAddress.class)
    static final class Address {}
  }

  static final class OnAddress implements Condition {

    @Override
    public boolean matches(ConditionContext context, AnnotatedTypeMetadata metadata) {
      return new BootSettings(requireNonNull(context.getBeanFactory()), context.getEnvironment())
          .definesExplicitAddress();
    }
  }
}
