// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import io.monolock.store.LockStore;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.NoSuchBeanDefinitionException;
import org.springframework.boot.diagnostics.FailureAnalysis;
import org.springframework.boot.diagnostics.analyzer.AbstractInjectionFailureAnalyzer;
import org.springframework.core.annotation.Order;

/**
 * Says what to set when a locker is needed, but there is no Redis for it, as with nothing but the
 * starter. Spring Boot would say that the application has to define the locker.
 */
@Order(0) // before the one of Spring Boot
final class MissingLockerAnalyzer
    extends AbstractInjectionFailureAnalyzer<NoSuchBeanDefinitionException> {

  private final ListableBeanFactory beans;

  /** Created by Spring Boot, which hands over the factory as this type only. */
  MissingLockerAnalyzer(BeanFactory beans) {
    this.beans = (ListableBeanFactory) beans;
  }

  @Override
  protected @Nullable FailureAnalysis analyze(
      Throwable failure, NoSuchBeanDefinitionException missing, @Nullable String place) {
    Class<?> type = missing.getBeanType();
    if (type == null
        || !type.getName().startsWith("io.monolock.")
        || beans.getBeanNamesForType(LockStore.class, true, false).length > 0) {
      return null;
    }
    return new FailureAnalysis(
        (place == null
                ? failure.getMessage()
                : place + " needs a " + type.getSimpleName() + ", but there is none")
            + ": no Redis for locks is configured.",
        "Set monolock.redis.url, or add Spring Data Redis with spring-boot-starter-data-redis and"
            + " set spring.data.redis.host, or define a LockStore bean. In a test,"
            + " @AutoConfigureMonolock keeps the locks in memory.",
        missing);
  }
}
