// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.ReactiveLocker;
import io.monolock.blocking.BlockingLocker;
import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.spring.SkipObserver;
import io.monolock.spring.transaction.TransactionPostProcessor;
import io.monolock.spring.transaction.Transactions;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.config.AopConfigUtils;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.config.ConfigurableBeanFactory;
import org.springframework.beans.factory.support.BeanDefinitionRegistry;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnSingleCandidate;
import org.springframework.boot.context.properties.bind.BindResult;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.ImportBeanDefinitionRegistrar;
import org.springframework.context.annotation.ImportRuntimeHints;
import org.springframework.context.annotation.Role;
import org.springframework.core.env.Environment;
import org.springframework.core.type.AnnotationMetadata;

/**
 * Enables {@link io.monolock.spring.Locked} and provides a {@link BlockingLocker} for the only or
 * primary locker.
 *
 * <p>The advice is unconditional so that the annotation is never silently ignored: an application
 * with an annotated method and no locker fails at startup.
 */
@AutoConfiguration(after = MonolockAutoConfiguration.class)
@Import({
  LockedAutoConfiguration.AutoProxies.class,
  ContextPropagationConfiguration.class,
  ProxyBypassConfiguration.class
})
@ImportRuntimeHints(KeyRootHints.class)
@Role(BeanDefinition.ROLE_INFRASTRUCTURE)
public final class LockedAutoConfiguration {

  private static final String SPRING_TX =
      "org.springframework.transaction.TransactionExecutionListener";

  /** Created by Spring. */
  LockedAutoConfiguration() {}

  /** Made before all other beans, so it must not ask for any of them yet. */
  @Bean
  @Role(BeanDefinition.ROLE_INFRASTRUCTURE)
  static LockedAdvisor monolockLockedAdvisor(
      ConfigurableBeanFactory beans, Environment environment) {
    return new LockedAdvisor(
        new LockedMethods(
            new LockedMethod.Reader(beans, new AttributeResolver(beans, environment))),
        new Lockers(beans),
        beans.getBeanProvider(SkipObserver.class),
        transactionsOf(beans));
  }

  @Bean
  static CallbackCheck monolockCallbackCheck() {
    return new CallbackCheck();
  }

  @Bean
  static RetryPlacement monolockRetryPlacement() {
    return new RetryPlacement();
  }

  @Bean
  @ConditionalOnMissingBean
  @ConditionalOnSingleCandidate(ReactiveLocker.class)
  BlockingLocker monolockBlockingLocker(ReactiveLocker locker, ConfigurableBeanFactory beans) {
    Transactions transactions = transactionsOf(beans);
    return transactions == null
        ? BlockingLocker.of(locker)
        : BlockingLocker.of(locker, transactions);
  }

  private static @Nullable Transactions transactionsOf(ConfigurableBeanFactory beans) {
    return beans.getBeanProvider(Transactions.class).getIfAvailable();
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(name = SPRING_TX)
  static final class TransactionConfiguration {
    @Bean
    @Role(BeanDefinition.ROLE_INFRASTRUCTURE)
    static Transactions monolockTransactions(
        ConfigurableBeanFactory beans, Environment environment) {
      BindResult<Boolean> holdUntilCommit =
          Binder.get(environment).bind("monolock.hold-until-commit", Boolean.class);
      return new Transactions(
          beans, LockedAdvisor.ORDER, holdUntilCommit.isBound() ? holdUntilCommit.get() : null);
    }

    @Bean
    static TransactionPostProcessor monolockTransactionPostProcessor(Transactions transactions) {
      return new TransactionPostProcessor(transactions);
    }
  }

  /** Asks Spring for proxies without AspectJ; of which kind they are is left to Spring Boot. */
  static final class AutoProxies implements ImportBeanDefinitionRegistrar {

    @Override
    public void registerBeanDefinitions(
        AnnotationMetadata importing, BeanDefinitionRegistry registry) {
      AopConfigUtils.registerAutoProxyCreatorIfNecessary(registry);
    }
  }
}
