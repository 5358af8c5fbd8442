// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import static org.springframework.context.ConfigurableApplicationContext.ENVIRONMENT_BEAN_NAME;

import io.monolock.LockObserver;
import io.monolock.ReactiveLocker;
import io.monolock.spring.properties.PropertyUnits;
import io.monolock.spring.properties.PropertyWarnings;
import io.monolock.spring.redis.RedisStoreConfiguration;
import io.monolock.spring.shutdown.DestructionOrder;
import io.monolock.spring.shutdown.LockerDrain;
import io.monolock.spring.shutdown.LockerShutdown;
import io.monolock.store.LockStore;
import java.util.List;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.beans.factory.config.ConfigurableBeanFactory;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.SmartLifecycle;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.ImportRuntimeHints;
import org.springframework.context.annotation.Role;
import org.springframework.context.annotation.Scope;
import org.springframework.core.env.Environment;

/**
 * Auto-configures a {@link ReactiveLocker} named {@code monolockLocker}. An application bean with
 * that name replaces it; lockers with other names coexist with it.
 *
 * <p>The locker uses the first of: the in-memory store if {@code monolock.store=memory}, the
 * application's {@link LockStore} bean, {@code monolock.redis.url}, and the application's {@code
 * RedisConnectionFactory} settings.
 *
 * <p>It is configured by the {@code monolock.*} properties, {@link LockObserver} beans and {@link
 * LockerBuilderCustomizer} beans. Inject the prototype {@link ReactiveLocker.Builder} bean to
 * create more lockers with the same configuration.
 *
 * <p>At shutdown, all lockers in the context are closed after the work that Spring lets finish,
 * followed by all stores.
 */
@AutoConfiguration(
    afterName = {
      "org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration",
      "org.springframework.boot.autoconfigure.data.redis.RedisAutoConfiguration"
    })
@EnableConfigurationProperties(MonolockProperties.class)
@ImportRuntimeHints(SharedStore.Hints.class)
@Import({
  MemoryStoreConfiguration.class,
  ApplicationStoreConfiguration.class,
  RedisStoreConfiguration.class
})
public final class MonolockAutoConfiguration {

  /** Created by Spring. */
  MonolockAutoConfiguration() {}

  @Bean
  @Role(BeanDefinition.ROLE_INFRASTRUCTURE)
  static PropertyUnits monolockPropertyUnits() {
    return new PropertyUnits();
  }

  /** Runs before other beans are created, because a misspelled name may be why they fail. */
  @Bean
  static BeanFactoryPostProcessor monolockPropertyWarnings() {
    return beans ->
        PropertyWarnings.log(
            beans.getBean(ENVIRONMENT_BEAN_NAME, Environment.class),
            environment ->
                MonolockProperties.Store.of(environment) == MonolockProperties.Store.REDIS);
  }

  /** A prototype, because each builder creates one locker. */
  @Bean
  @Scope(ConfigurableBeanFactory.SCOPE_PROTOTYPE)
  @ConditionalOnBean(LockStore.class)
  ReactiveLocker.Builder monolockLockerBuilder(
      LockStore monolockStore,
      MonolockProperties properties,
      Environment environment,
      ObjectProvider<LockObserver> observers,
      ObjectProvider<LockerBuilderCustomizer> customizers) {
    ReactiveLocker.Builder builder = ReactiveLocker.builder(new SharedStore(monolockStore));
    properties.applyTo(builder, environment);
    properties.applyDeprecatedTo(builder, environment);
    List<LockObserver> all = observers.orderedStream().toList();
    if (!all.isEmpty()) {
      builder.observer(new ObserversAsOne(all));
    }
    customizers.orderedStream().forEach(customizer -> customizer.customize(builder));
    return builder;
  }

  @Bean
  @ConditionalOnMissingBean(name = "monolockLocker")
  @ConditionalOnBean(LockStore.class)
  ReactiveLocker monolockLocker(ReactiveLocker.Builder monolockLockerBuilder) {
    return monolockLockerBuilder.build();
  }

  @Bean
  LockerDrain monolockDrain(ConfigurableApplicationContext context) {
    return new LockerDrain(context);
  }

  /** Injecting the drain would make it a dependency, which Spring stops after this bean. */
  @Bean
  SmartLifecycle monolockDrainCheck(ConfigurableApplicationContext context) {
    return context.getBean("monolockDrain", LockerDrain.class).nextPhase();
  }

  @Bean(name = LockerShutdown.BEAN_NAME, destroyMethod = "close")
  LockerShutdown monolockShutdown(ConfigurableApplicationContext context) {
    List<Class<?>> provided = List.of(LockObserver.class, LockerBuilderCustomizer.class);
    return new LockerShutdown(
        context, new DestructionOrder(context.getBeanFactory(), Locked.class, provided));
  }
}
