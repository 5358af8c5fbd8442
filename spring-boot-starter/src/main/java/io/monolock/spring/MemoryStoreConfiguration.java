// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import io.monolock.memory.InMemoryLockStore;
import io.monolock.store.LockStore;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Condition;
import org.springframework.context.annotation.ConditionContext;
import org.springframework.context.annotation.Conditional;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.type.AnnotatedTypeMetadata;

/** An in-memory store for tests, which takes precedence over any other store. */
@Configuration(proxyBeanMethods = false)
@Conditional(MemoryStoreConfiguration.Selected.class)
class MemoryStoreConfiguration {

  private static final Logger LOG = LoggerFactory.getLogger(MemoryStoreConfiguration.class);

  @Bean
  InMemoryLockStore monolockMemoryStore() {
    LOG.warn("monolock.store=memory: locks do not exclude other processes; use it only in tests");
    return InMemoryLockStore.create();
  }

  /**
   * Makes this store the only primary one, because the application may have marked its own as
   * primary.
   */
  @Bean
  static BeanFactoryPostProcessor monolockMemoryStoreFirst() {
    return beans -> {
      for (String name : beans.getBeanNamesForType(LockStore.class, true, false)) {
        if (beans.containsBeanDefinition(name)) {
          beans.getBeanDefinition(name).setPrimary(name.equals("monolockMemoryStore"));
        }
      }
    };
  }

  /** Matches {@code monolock.store=memory}. */
  static final class Selected implements Condition {
    @Override
    public boolean matches(ConditionContext context, AnnotatedTypeMetadata metadata) {
      return MonolockProperties.Store.of(context.getEnvironment())
          == MonolockProperties.Store.MEMORY;
    }
  }
}
