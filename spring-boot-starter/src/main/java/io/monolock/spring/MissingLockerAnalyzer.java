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
 * Explains what to configure when a locker is needed but no Redis is configured, as when the
 * starter is the only dependency. Spring Boot's own analysis would advise defining the locker.
 */
@Order(0) // before Spring Boot's own analyzer
final class MissingLockerAnalyzer
    extends AbstractInjectionFailureAnalyzer<NoSuchBeanDefinitionException> {

  private final ListableBeanFactory beans;

  /** Created by Spring Boot, which injects the bean factory only as this type. */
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
